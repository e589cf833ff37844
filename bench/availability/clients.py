"""Minimal clients for ZooKeeper and etcd that behave alike: one connection to one member, with pipelined requests.

They share no code with a client library, so the results do not depend on a library's timeouts or choice of server.
"""
import abc
import asyncio
import itertools
import struct
import time
from typing import Optional

from client import GET, SET, string

SESSION_TIMEOUT_S = 10
SILENCE_S = SESSION_TIMEOUT_S * 2 / 3  # as ZooKeeper's clients wait before they leave a server
CONNECT_TIMEOUT_S = 1
RETRY_S = 0.02
WRITE_INTERVAL_S = 0.02
READ_INTERVAL_S = 1
VALUE = "x" * 100


class Client(abc.ABC):
    """Reads once a second, and writes at a fixed rate if `writes`. It reconnects to the same member."""
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter

    def __init__(self, host: str, port: int, writes: bool) -> None:
        self.host, self.port, self.writes = host, port, writes
        self.has_reply = False
        self.acknowledged: list[tuple[float, float]] = []  # when each write was sent and acknowledged
        self.disconnections: list[float] = []

    @abc.abstractmethod
    async def handshake(self) -> None:
        """Raises OSError or EOFError if the server does not accept the client."""

    @abc.abstractmethod
    def send(self, is_write: bool) -> int:
        """Returns the id of the request."""

    @abc.abstractmethod
    async def receive(self) -> tuple[int, bool]:
        """Returns the id of the next request that is answered, and whether it succeeded."""

    async def repeat(self, interval_s: float, sent: Optional[dict[int, float]]) -> None:
        """Does not wait for replies: etcd reports a write that was lost with the leader only after 7 s."""
        while not self.writer.is_closing():
            now = time.monotonic()
            request = self.send(is_write=sent is not None)
            if sent is not None:
                sent[request] = now
            await asyncio.sleep(interval_s)

    async def converse(self) -> None:
        sent: dict[int, float] = {}
        senders = [asyncio.create_task(self.repeat(READ_INTERVAL_S, None))]
        if self.writes:
            senders.append(asyncio.create_task(self.repeat(WRITE_INTERVAL_S, sent)))
        try:
            while True:
                request, succeeded = await asyncio.wait_for(self.receive(), SILENCE_S)
                self.has_reply = True
                if (moment := sent.pop(request, None)) and succeeded:
                    self.acknowledged.append((moment, time.monotonic()))
        finally:
            self.disconnections.append(time.monotonic())
            for sender in senders:
                sender.cancel()

    async def run(self) -> None:
        while True:
            try:
                self.reader, self.writer = await asyncio.wait_for(asyncio.open_connection(self.host, self.port),
                                                                  CONNECT_TIMEOUT_S)
                try:
                    await asyncio.wait_for(self.handshake(), CONNECT_TIMEOUT_S)
                    await self.converse()
                finally:
                    self.writer.transport.abort()
            except (OSError, EOFError, asyncio.TimeoutError):
                await asyncio.sleep(RETRY_S)


class ZooKeeperClient(Client):
    """Sets and gets the root node. It resumes its session after a disconnection."""

    def __init__(self, host: str, port: int, writes: bool) -> None:
        super().__init__(host, port, writes)
        self.session, self.password, self.xids = 0, bytes(16), itertools.count(1)

    def send_frame(self, frame: bytes) -> None:
        self.writer.write(struct.pack(">i", len(frame)) + frame)

    async def receive_frame(self) -> bytes:
        return await self.reader.readexactly(int.from_bytes(await self.reader.readexactly(4), "big"))

    async def handshake(self) -> None:
        self.send_frame(
            struct.pack(">iqiqi16s?", 0, 0, SESSION_TIMEOUT_S * 1000, self.session, 16, self.password, False))
        timeout, self.session, self.password = struct.unpack_from(">4xiq4x16s", await self.receive_frame())
        if timeout <= 0:
            self.session = 0
            raise ConnectionError("the session has expired")

    def send(self, is_write: bool) -> int:
        xid = next(self.xids)
        self.send_frame(struct.pack(">ii", xid, SET if is_write else GET) + string("/")
                        + (string(VALUE) + struct.pack(">i", -1) if is_write else b"\0"))
        return xid

    async def receive(self) -> tuple[int, bool]:
        xid, code = struct.unpack_from(">i8xi", await self.receive_frame())
        return xid, code == 0


class EtcdClient(Client):
    """Puts and gets one key with gRPC over HTTP/2 (RFC 9113). Its reads are local to the member, as in ZooKeeper."""
    DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
    ACK, END_STREAM, END_HEADERS = 1, 1, 4
    PUT = b"\x0a\x01k\x12" + bytes([len(VALUE)]) + VALUE.encode()  # key = "k", value = VALUE
    RANGE = b"\x0a\x01k\x38\x01"  # key = "k", serializable = true

    @staticmethod
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload

    def send_frame(self, kind: int, flags: int, stream: int, payload: bytes = b"") -> None:
        self.writer.write(self.frame(kind, flags, stream, payload))

    async def receive_frame(self) -> tuple[int, int, int]:
        """Returns the type, flags and stream."""
        size, kind, flags, stream = struct.unpack(">3sBBI", await self.reader.readexactly(9))
        payload = await self.reader.readexactly(int.from_bytes(size, "big"))
        if kind == self.GOAWAY:
            raise ConnectionError("the server is closing the connection")
        if kind in (self.SETTINGS, self.PING) and not flags & self.ACK:
            self.send_frame(kind, self.ACK, 0, payload if kind == self.PING else b"")
        return kind, flags, stream

    async def handshake(self) -> None:
        self.streams = itertools.count(1, 2)
        self.writer.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send_frame(self.SETTINGS, 0, 0)
        self.send_frame(self.WINDOW_UPDATE, 0, 0, struct.pack(">I", 2 ** 31 - 2 ** 16))  # enough for days
        await self.receive_frame()

    def send(self, is_write: bool) -> int:
        method, message = ("Put", self.PUT) if is_write else ("Range", self.RANGE)
        return self.request("/etcdserverpb.KV/" + method, message)

    def request(self, path: str, message: bytes) -> int:
        """Starts a gRPC call, and returns its stream."""
        stream = next(self.streams)
        headers = {":method": "POST", ":scheme": "http", ":authority": self.host, ":path": path,
                   "content-type": "application/grpc", "te": "trailers"}
        block = b"".join(
            b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in headers.items())
        data = struct.pack(">?I", False, len(message)) + message
        self.writer.write(self.frame(self.HEADERS, self.END_HEADERS, stream, block)  # one packet for both frames
                          + self.frame(self.DATA, self.END_STREAM, stream, data))
        return stream

    async def receive(self) -> tuple[int, bool]:
        """Only a call that succeeds has a message. Its trailers then count as a reply to no request."""
        while True:
            kind, flags, stream = await self.receive_frame()
            if kind in (self.DATA, self.RST_STREAM) or (kind == self.HEADERS and flags & self.END_STREAM):
                return stream, kind == self.DATA
