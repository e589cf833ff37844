"""Many kazoo sessions that contend for locks. membership/contenders.py describes the input and the output."""
import contextlib
import logging
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException

STEP = 0.02
mutex, sessions = threading.RLock(), {}


def report(*words):
    with mutex:
        print(time.monotonic_ns(), *words, flush=True)


def spawn(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Session:
    """Holds a lock from acquire() until LOST, except while it is SUSPENDED."""

    def __init__(self, name, address, timeout_ms):
        self.name, self.locks, self.held, self.state, self.losses = name, [], [], None, 0
        self.closed = threading.Event()
        self.zk = KazooClient(address, timeout=int(timeout_ms) / 1000,
                              connection_retry={"max_tries": -1, "max_delay": 0.5})
        self.zk.add_listener(self.changed)
        self.connected = self.zk.start_async()

    def changed(self, state):
        with mutex:
            self.state = state
            for path in self.held:
                report("holds" if state == KazooState.CONNECTED else "lost", self.name, path)
            if state == KazooState.LOST:
                self.held, self.losses = [], self.losses + 1
                report("expired", self.name)

    def acquire(self, path):
        self.connected.wait(60)
        lock, losses = self.zk.Lock(path), self.losses
        self.locks.append(lock)
        try:
            acquired = lock.acquire()
        except KazooException:
            return
        with mutex:
            if acquired and losses == self.losses:
                self.held.append(path)
                if self.state == KazooState.CONNECTED:
                    report("holds", self.name, path)

    def read(self, delay_ms, interval_ms, mode):
        reply, pause = None, int(delay_ms)
        while not self.closed.wait(pause / 1000):
            if self.zk.connected and (mode == "pipelined" or reply is None or reply.ready()):
                reply = self.zk.exists_async("/")
            pause = int(interval_ms)

    def write(self, interval_ms):
        while not self.closed.is_set():
            with contextlib.suppress(KazooException):
                self.zk.set("/", b"")
                report("wrote", self.name)
            self.closed.wait(int(interval_ms) / 1000)

    def close(self):
        del sessions[self.name]
        self.closed.set()
        for lock in self.locks:
            lock.cancel()
        self.zk.stop()
        self.zk.close()


def report_stalls():
    last = time.monotonic()
    while True:
        time.sleep(STEP)
        before, last = last, time.monotonic()
        if last - before > 2 * STEP:
            report("stalled", int((last - before - STEP) * 1e9))


logging.disable()
spawn(report_stalls)
for line in sys.stdin:
    command, name, *arguments = line.split()
    if command == "open":
        sessions[name] = Session(name, *arguments)
    elif command == "echo":
        report("echo", name)
    else:
        spawn(getattr(sessions[name], command), *arguments)
