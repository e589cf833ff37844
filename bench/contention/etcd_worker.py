"""etcd's lock worker; bench/reporting/contention.py describes its input and output.

Each task has its own connection and lease, and calls the Lock service. That service runs the mutex of etcd's Go client
inside the server, so the client only has to send Unlock when it gets the reply to Lock.
"""
import asyncio
import pathlib
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(ROOT / "bench" / "availability"), str(ROOT / "tests" / "interop" / "membership")]
sys.dont_write_bytecode = True
from clients import EtcdClient  # noqa: E402

LEASE_S = 40


class Contender:
    """In the messages, every number and length must be below 128, so that it takes one byte."""

    def __init__(self, port: int, lease: int) -> None:
        self.client, self.lease = EtcdClient("127.0.0.1", port, writes=False), lease

    async def call(self, path: str, message: bytes) -> None:
        stream = self.client.request(path, message)
        while (reply := await self.client.receive())[0] != stream:
            pass
        if not reply[1]:
            sys.exit("etcd refused " + path)

    async def open(self) -> None:
        self.client.reader, self.client.writer = await asyncio.open_connection(self.client.host, self.client.port)
        await self.client.handshake()
        await self.call("/etcdserverpb.Lease/LeaseGrant", b"\x08%c\x10%c" % (LEASE_S, self.lease))

    async def contend(self, deadline: float) -> list[float]:
        """Returns the begin, end and value of each call."""
        key = b"/lock/%x" % self.lease  # as in the reply to Lock
        calls: list[float] = []
        while not calls or time.monotonic() < deadline:
            begin = time.monotonic()
            await self.call("/v3lockpb.Lock/Lock", b"\x0a\x05/lock\x10%c" % self.lease)
            await self.call("/v3lockpb.Lock/Unlock", b"\x0a%c%s" % (len(key), key))
            calls += [begin, time.monotonic(), 1]
        return calls

    async def close(self) -> None:
        await self.call("/etcdserverpb.Lease/LeaseRevoke", b"\x08%c" % self.lease)
        self.client.writer.close()


async def main() -> None:
    for line in sys.stdin:
        port, _, tasks = line.split()[:3]
        contenders = [Contender(int(port), lease) for lease in range(1, int(tasks) + 1)]
        await asyncio.gather(*(contender.open() for contender in contenders))
        print("ready", flush=True)
        deadline = float(sys.stdin.readline().split()[0])
        all_calls = await asyncio.gather(*(contender.contend(deadline) for contender in contenders))
        await asyncio.gather(*(contender.close() for contender in contenders))
        print(*(number for calls in all_calls for number in calls), flush=True)


asyncio.run(main())
