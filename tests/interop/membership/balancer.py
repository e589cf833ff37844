"""A TCP load balancer without health checks. Each client has its own, so that the order of its servers is known."""
import asyncio
import contextlib
import time

from client import PORT
from network import host


async def copy(reader, writer):
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(65536):
            writer.write(data)


class Balancer:
    """Forwards each connection to the next of `servers`, an iterator. Closes it if that server refuses."""

    def __init__(self, servers):
        self.servers, self.listener, self.connections, self.attempts = servers, None, [], []

    async def start(self):
        """Returns the address."""
        def accept(reader, writer):
            self.connections.append(asyncio.create_task(self.forward(reader, writer, next(self.servers))))
        self.listener = await asyncio.start_server(accept, "127.0.0.1", 0)
        return "%s:%d" % self.listener.sockets[0].getsockname()

    async def forward(self, reader, writer, server):
        self.attempts.append((time.monotonic(), server))
        with contextlib.suppress(OSError), contextlib.closing(writer):
            replies, requests = await asyncio.open_connection(host(server), PORT)
            await asyncio.gather(copy(reader, requests), copy(replies, writer))
