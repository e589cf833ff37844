"""A minimal ZooKeeper client. It shares no code with zklua, and never retries or moves to another server."""
import asyncio
import re
import struct

from network import host

PORT = 2181
CREATE, GET, SET, CHILDREN, SYNC, MULTI, RECONFIG, AUTH, CLOSE = 1, 4, 5, 8, 9, 14, 16, 100, -11
BAD_VERSION, NODE_EXISTS = -103, -110
SEQUENTIAL = 2
SESSION_TIMEOUT_MS = 10000


class Lost(Exception):
    """The connection ended or timed out, so the outcome of the request is unknown."""


class Refused(Exception):
    def __init__(self, code):
        super().__init__(f"error {code}")
        self.code = code


def string(text):
    return struct.pack(">i", -1) if text is None else struct.pack(">i", len(text.encode())) + text.encode()


def create_record(path, flags):
    return string(path) + string("") + struct.pack(">ii", 1, 31) + string("world") + string("anyone") \
        + struct.pack(">i", flags)


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, layout):
        values = struct.unpack_from(layout, self.data, self.at)
        self.at += struct.calcsize(layout)
        return values

    def string(self):
        return self.take(f"{max(0, self.take('>i')[0])}s")[0].decode()

    def stat(self):
        """Returns mzxid and version."""
        fields = self.take(">qqqqiiiqiiq")
        return fields[1], fields[4]


class Client:
    """One session on one connection. `zxid` is that of the last reply."""

    def __init__(self, timeout):
        self.timeout, self.xid, self.zxid = timeout, 0, 0
        self.reader = self.writer = None

    async def connect(self, number):
        try:
            self.reader, self.writer = await asyncio.wait_for(asyncio.open_connection(host(number), PORT), 1)
        except (OSError, asyncio.TimeoutError) as error:
            raise Lost() from error
        reply = await self.exchange(struct.pack(">iqiqi16s?", 0, 0, SESSION_TIMEOUT_MS, 0, 16, b"", False))
        if reply.take(">ii")[1] <= 0:
            raise Lost()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.writer:
            self.writer.transport.abort()

    async def receive(self):
        size, = struct.unpack(">i", await self.reader.readexactly(4))
        return Reader(await self.reader.readexactly(size))

    async def exchange(self, frame):
        try:
            self.writer.write(struct.pack(">i", len(frame)) + frame)
            return await asyncio.wait_for(self.receive(), self.timeout)
        except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError) as error:
            raise Lost() from error

    async def call(self, op, record):
        self.xid += 1
        xid = -4 if op == AUTH else self.xid
        reply = await self.exchange(struct.pack(">ii", xid, op) + record)
        answered, self.zxid, code = reply.take(">iqi")
        assert answered == xid, f"the reply to request {xid} has xid {answered}"
        if code:
            raise Refused(code)
        return reply

    async def close(self):
        await self.call(CLOSE, b"")

    async def log_in(self, credentials):
        await self.call(AUTH, struct.pack(">i", 0) + string("digest") + string(credentials))

    async def create(self, path):
        await self.call(CREATE, create_record(path, 0))

    async def sync(self):
        await self.call(SYNC, string("/"))

    async def get(self, path):
        """Returns the data and its version."""
        reply = await self.call(GET, string(path) + b"\0")
        return reply.string(), reply.stat()[1]

    async def children(self, path):
        reply = await self.call(CHILDREN, string(path) + b"\0")
        return [reply.string() for _ in range(reply.take(">i")[0])]

    async def set_and_append(self, path, value, version):
        """Atomically sets a node and creates its sequential child "VALUE-". Returns the new mzxid and version."""
        reply = await self.call(MULTI, b"".join([
            struct.pack(">i?i", SET, False, -1), string(path), string(value), struct.pack(">i", version),
            struct.pack(">i?i", CREATE, False, -1), create_record(f"{path}/{value}-", SEQUENTIAL),
            struct.pack(">i?i", -1, True, -1)]))
        if reply.take(">i?i")[0] != SET:
            raise Refused(reply.take(">i")[0])
        return reply.stat()

    async def reconfig(self, joining, leaving, members, version):
        """Returns the new configuration."""
        reply = await self.call(RECONFIG, string(joining) + string(leaving) + string(members)
                                + struct.pack(">q", version))
        return reply.string()


async def status(number):
    """Returns a server's mode and epoch from `srvr`. The mode may also be "not serving" or "unreachable"."""
    async def ask():
        reader, writer = await asyncio.open_connection(host(number), PORT)
        try:
            writer.write(b"srvr")
            return (await reader.read()).decode()
        finally:
            writer.transport.abort()
    try:
        text = await asyncio.wait_for(ask(), 1)
    except (OSError, asyncio.TimeoutError):
        return "unreachable", 0
    mode, zxid = re.search(r"Mode: (\S+)", text), re.search(r"Zxid: 0x(\w+)", text)
    return (mode[1], int(zxid[1], 16) >> 32) if mode and zxid else ("not serving", 0)
