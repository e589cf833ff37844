"""Many ZooKeeper clients in one thread. They pipeline their requests, and decode only the headers of replies."""
import select
import socket
import struct
import time
from typing import Callable, Iterable, Optional, Sequence

EPHEMERAL = 1
EVENT_XID, PING_XID = -1, -2
RETRY_S = 0.1
POLL_S = 0.01
NEW_SESSION = struct.pack(">qi16s", 0, 16, b"")
HEADER = struct.Struct(">ii8xi")  # length, xid, error code
HANDSHAKE = struct.Struct(">i4xi28s")  # length, timeout, session id with password
int32 = struct.Struct(">i").pack


def sized(value: bytes) -> bytes:
    return int32(len(value)) + value


def request(opcode: int, path: Optional[str] = None, rest: bytes = b"", xid: int = 1) -> bytes:
    return sized(int32(xid) + int32(opcode) + (b"" if path is None else sized(path.encode())) + rest)


def create(path: str, data: bytes = b"", flags: int = 0) -> bytes:
    return request(1, path, sized(data) + int32(1) + int32(31) + sized(b"world") + sized(b"anyone") + int32(flags))


def get(path: str, watch: bool = False) -> bytes:
    return request(4, path, bytes([watch]))


def put(path: str, data: bytes) -> bytes:
    return request(5, path, sized(data) + int32(-1))


def children(path: str, watch: bool = False) -> bytes:
    return request(8, path, bytes([watch]))


def watch_recursively(path: str) -> bytes:
    return request(106, path, int32(1))


def multi(requests: Iterable[bytes]) -> bytes:
    operations = b"".join(one[8:12] + b"\0" + int32(-1) + one[12:] for one in requests)
    return request(14, None, operations + int32(-1) + b"\1" + int32(-1))


SYNC, PING, CLOSE = request(9, "/"), request(11, xid=PING_XID), request(-11)


class Client:
    """After a disconnection it resumes its session at the same server, and repeats the unanswered requests."""

    def __init__(self, crowd: "Crowd", port: int, timeout_s: float, on_event: Sequence[bytes]) -> None:
        self.crowd, self.port, self.timeout_s, self.on_event = crowd, port, timeout_s, on_event
        self.session = NEW_SESSION
        self.requests: list[bytes] = []
        self.answered = 0  # of `requests`
        self.connect()

    def connect(self) -> None:
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect_ex(("127.0.0.1", self.port))
        self.is_connected, self.is_blocked = False, True
        self.partial, self.skip = b"", 0  # the start of a header, or the unread bytes of a reply
        self.received_at = self.sent_at = time.monotonic()
        self.output = bytearray(sized(struct.pack(">iqi", 0, 0, int(self.timeout_s * 1000)) + self.session + b"\0"))
        self.crowd.by_descriptor[self.socket.fileno()] = self
        self.crowd.poll.register(self.socket, select.EPOLLIN | select.EPOLLOUT)

    def disconnect(self) -> None:
        del self.crowd.by_descriptor[self.socket.fileno()]
        self.crowd.poll.unregister(self.socket)
        self.socket.close()
        self.crowd.disconnects += self.is_connected
        self.is_connected = False

    def send(self, requests: Sequence[bytes]) -> None:
        if self.is_idle():
            self.requests, self.answered = [], 0
        self.requests += requests
        if self.is_connected:
            self.write(b"".join(requests))

    def is_idle(self) -> bool:
        return self.is_connected and self.answered == len(self.requests) and not self.skip

    def write(self, data: bytes = b"") -> None:
        self.output += data
        try:
            del self.output[:self.socket.send(self.output)]
            self.sent_at = time.monotonic()
        except OSError:
            pass  # the buffer is full, or `read` will find the connection closed
        if self.is_blocked != bool(self.output):
            self.is_blocked = bool(self.output)
            self.crowd.poll.modify(self.socket, select.EPOLLIN | select.EPOLLOUT * self.is_blocked)

    def read(self) -> None:
        crowd, buffer, kept = self.crowd, self.crowd.buffer, len(self.partial)
        buffer[:kept] = self.partial
        try:
            size = kept + self.socket.recv_into(buffer[kept:])
        except BlockingIOError:
            return
        except OSError:
            size = kept
        if size == kept:
            return self.disconnect()
        at, self.received_at = self.skip, time.monotonic()
        if not self.is_connected and size >= HANDSHAKE.size:
            length, timeout, self.session = HANDSHAKE.unpack_from(buffer)
            if timeout <= 0:  # expired
                self.session = NEW_SESSION
                return self.disconnect()
            self.is_connected, at = True, 4 + length
            self.write(b"".join(self.requests[self.answered:]))
        events, last = 0, size - HEADER.size if self.is_connected else -1
        while at <= last:
            length, xid, error = HEADER.unpack_from(buffer, at)
            at += 4 + length
            if xid == EVENT_XID:
                events += 1
            elif xid != PING_XID:
                self.answered += 1
                crowd.errors += error != 0
        self.partial, self.skip = bytes(buffer[at:size]), max(0, at - size)
        crowd.events += events
        if events and self.on_event:
            self.send(list(self.on_event) * events)

    def keep_alive(self, now: float) -> None:
        """Pings and gives up on a silent server at the same times as Apache's Java client."""
        if self.socket.fileno() < 0:
            self.connect()
        elif now - self.received_at > self.timeout_s * 2 / 3:
            self.disconnect()
        elif self.is_connected and not self.output and now - self.sent_at > self.timeout_s / 3:
            self.write(PING)


class Crowd:
    def __init__(self) -> None:
        self.poll = select.epoll()
        self.buffer = memoryview(bytearray(2 ** 18))
        self.clients: list[Client] = []
        self.abandoned: list[Client] = []
        self.by_descriptor: dict[int, Client] = {}
        self.disconnects = self.errors = self.events = 0
        self.checked_at = 0.0

    def add(self, port: int, timeout_s: float = 30, on_event: Sequence[bytes] = ()) -> Client:
        """The client sends `on_event` for each watch event."""
        self.clients.append(Client(self, port, timeout_s, on_event))
        return self.clients[-1]

    def abandon(self) -> None:
        """All clients become silent without closing their connections, as when their network fails."""
        for descriptor in self.by_descriptor:
            self.poll.unregister(descriptor)
        self.abandoned += self.clients
        self.clients, self.by_descriptor = [], {}

    def is_idle(self) -> bool:
        return all(client.is_idle() for client in self.clients)

    def run(self, deadline: float, is_done: Callable[[], object]) -> bool:
        """Returns False if the deadline, a time of the monotonic clock, comes first."""
        while not is_done():
            if time.monotonic() > deadline:
                return False
            for descriptor, events in self.poll.poll(POLL_S, len(self.clients) + 1):
                if events & select.EPOLLOUT:
                    self.by_descriptor[descriptor].write()
                if events & ~select.EPOLLOUT:
                    self.by_descriptor[descriptor].read()
            if (now := time.monotonic()) > self.checked_at + RETRY_S:
                self.checked_at = now
                for client in self.clients:
                    client.keep_alive(now)
        return True

    def close(self) -> None:
        for client in self.clients + self.abandoned:
            client.socket.close()
        self.poll.close()
