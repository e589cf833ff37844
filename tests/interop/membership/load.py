"""A writer and a reader at each server. They stay with it, also when it is partitioned or removed."""
import asyncio
import itertools

from client import BAD_VERSION, Client, Lost, Refused, status
from history import Operation

REGISTER = "/register"
BUSY, IDLE = 0.004, 0.05  # seconds between a client's requests: around a change, and otherwise
RETRY = 0.01
TIMEOUT = 5


class Load:
    def __init__(self, history, clock, random, syncs):
        self.history, self.clock, self.random, self.syncs = history, clock, random, syncs
        self.pause, self.version, self.values, self.tasks = IDLE, 0, itertools.count(1), []
        self.stopping = False

    def begin(self, kind, server, **fields):
        operation = Operation(kind, server, self.clock(), **fields)
        self.history.operations.append(operation)
        return operation

    async def write(self, client, server):
        expected = self.version if self.random.random() < 0.3 else -1
        write = self.begin("write", server, value=str(next(self.values)), expected=expected)
        try:
            write.zxid, write.version = await client.set_and_append(REGISTER, write.value, expected)
            self.version = write.version
        except Refused as refusal:
            if refusal.code != BAD_VERSION:
                raise
        write.end = self.clock()

    async def read(self, client, server):
        read = self.begin("read", server)
        if self.syncs:
            await client.sync()
        read.value, read.version = await client.get(REGISTER)
        read.end, read.zxid = self.clock(), client.zxid

    async def note_leader(self, server):
        mode, epoch = await status(server)
        if mode == "leader":
            self.history.leaders[epoch].add(server)

    async def work(self, server, operate):
        while not self.stopping:
            try:
                with Client(TIMEOUT) as client:
                    await client.connect(server.number)
                    if operate == self.read:
                        await self.note_leader(server.number)
                    while not self.stopping:
                        await operate(client, server.number)
                        await asyncio.sleep(self.random.uniform(0, 2 * self.pause))
            except (Lost, Refused):
                await asyncio.sleep(RETRY if server.runs() and self.pause == BUSY else IDLE)

    def start(self, servers):
        self.tasks = [asyncio.create_task(self.work(server, operate))
                      for server in servers for operate in (self.write, self.read)]

    async def stop(self):
        self.stopping = True
        await asyncio.gather(*self.tasks)
