"""The servers, and what an operator does with them."""
import asyncio
import signal
from collections import Counter

import members
from client import Client, Lost, Refused, status
from server import SUPERUSER

PATIENCE = 900        # ticks without faults until all members must serve
APACHE_PATIENCE = 50  # ticks until an Apache server that does not serve is restarted


class Failure(Exception):
    """The run cannot continue."""


class Ensemble:
    def __init__(self, servers, network, random, clock):
        self.servers, self.network, self.random, self.clock = servers, network, random, clock
        self.members, self.version = {number: members.Member() for number in list(servers)[:3]}, 0
        self.counts = Counter()

    def start(self, number):
        """Starts a server. One that is not in its own list is configured to join."""
        server = self.servers[number]
        if not server.lists_itself():
            server.configure({number: members.Member(), **self.members})
        server.start()

    def repair(self, numbers):
        """Ends all faults, and starts those of the servers that were killed."""
        self.network.heal()
        for server in self.servers.values():
            server.signal(signal.SIGCONT)
            server.disk.heal()
        for number in numbers:
            if not self.servers[number].runs():
                self.start(number)

    async def erase(self, number):
        """Erases a removed server, and those that may have an old list: together they could form its quorum."""
        for other, server in self.servers.items():
            if other == number or other not in self.members and (await status(other))[0] != "follower":
                server.kill()
                server.erase()
        self.counts["removed servers erased"] += 1

    def check_processes(self):
        for number, server in self.servers.items():
            if server.process and not server.runs():
                if not server.is_apache:
                    raise Failure(f"server {number} exited with status {server.process.returncode}")
                what = "epoch files repaired" if server.repair_epoch() else "servers that exited"
                self.counts["Apache " + what] += 1
                self.start(number)

    async def read_members(self, leader):
        with Client(5) as client:
            await client.connect(leader)  # a write, so this leader has a quorum
            await client.sync()
            listed, version = members.parse((await client.get("/zookeeper/config"))[0])
        if version < self.version or version == self.version and listed != self.members:
            raise Failure(f"server {leader} has the list {version:x}, {listed}, after {self.version:x}, {self.members}")
        self.members, self.version = listed, version

    async def look(self, joiners):
        """Returns the leader, or None; and the mode of each member or joiner that does not serve in its role."""
        answers = await asyncio.gather(*map(status, self.servers))
        modes = {number: mode for number, (mode, _) in zip(self.servers, answers)}
        leaders = [number for number, mode in modes.items() if mode == "leader"]
        try:
            if len(leaders) == 1:
                await self.read_members(leaders[0])
        except (Lost, Refused):
            leaders = []
        expected = {**{number: members.Member() for number in joiners}, **self.members}
        missing = {number: modes[number] for number, member in expected.items()
                   if modes[number] not in (("leader", "follower") if member.votes else ("observer",))}
        return leaders[0] if len(leaders) == 1 else None, missing

    def revive_apache(self, leader, missing, everyone):
        """Restarts Apache servers that are stuck. After an interrupted reconfig, one can wait forever for a quorum of
        a list that the ensemble has dropped, and a leader can stop committing without stepping down."""
        for number in self.servers if everyone else missing if leader else ():
            server = self.servers[number]
            if server.is_apache and server.runs():
                self.counts["stuck Apache servers restarted"] += 1
                server.kill()
                is_joiner = not leader and number not in self.members  # a proposed list may need it
                if is_joiner or leader and number in missing:
                    server.configure({number: members.Member(), **self.members})
                if is_joiner:
                    self.start(number)

    async def settle(self, joiners=()):
        """Waits until all members and the joiners serve. Returns the leader."""
        began = revived = self.clock()
        attempt, tick = 0, self.servers[min(self.servers)].tick_ms / 1000
        while True:
            self.check_processes()
            self.repair({*self.members, *joiners})
            leader, missing = await self.look(joiners)
            if leader and not missing:
                return leader
            now = self.clock()
            if now > began + PATIENCE * tick:
                raise Failure(f"after {now - began:.0f} s without faults, the leader is {leader}, and these servers "
                              f"do not serve in their role: {missing}")
            if "unreachable" in missing.values() and now < began + PATIENCE * tick / 2:
                revived = now  # it is starting
            elif now > revived + APACHE_PATIENCE * tick:
                revived, attempt = now, attempt + 1
                self.revive_apache(leader, missing, everyone=attempt % 3 == 0)
            await asyncio.sleep(max(0.05, tick / 4))

    async def prepare(self, joiners):
        """Makes the joiners follow the leader, as a reconfig requires. Returns the leader."""
        for number in joiners:
            server = self.servers[number]
            # A removed server may still follow. Otherwise its list may name no current member, or it may observe.
            if (await status(number))[0] != "follower":
                server.kill()
                server.configure({number: members.Member(), **self.members})
        return await self.settle(joiners)

    async def reconfig(self, new, sending):
        """Sends the request to a random member. Returns "acknowledged", "interrupted" or "refused (CODE)"."""
        fields = members.request(self.members, new, bulk=self.random.random() < 0.4)
        with Client(5) as client:
            try:
                await client.connect(self.random.choice(list(self.members)))
                await client.log_in(SUPERUSER)
                sending.set()
                text = await client.reconfig(*fields, self.random.choice([-1, self.version]))
            except Lost:
                return "interrupted"
            except Refused as refusal:
                return f"refused ({refusal.code})"
        listed, version = members.parse(text)
        if listed != new or version <= self.version:
            raise Failure(f"the change of list {self.version:x} to {new} returned {text!r}")
        self.members, self.version = listed, version
        return "acknowledged"


class StaticEnsemble(Ensemble):
    """An ensemble of StaticServers. It leaves no session to expire: that write would keep a partitioned leader from
    answering `sync`, and so warn its clients."""

    async def read_members(self, leader):
        with Client(5) as client:
            await client.connect(leader)  # a write, so this leader has a quorum
            await client.close()
