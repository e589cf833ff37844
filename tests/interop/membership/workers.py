"""zklua processes that work under a hold, and the times at which their work really ran.

A process or its child prints these lines:
    start|stop PATH SECONDS     a Lua function's work, on the clock of zk.now()
    child PATH PID              the work is this process, until it exits
"""
import math
import os
import select
import subprocess
import threading
import time
from collections import defaultdict

from client import PORT
from network import host

KINDS = ("with", "campaign", "grace", "child", "command", "blocked_child", "blocked_valid")
HOLDER, STUBBORN = "tests/interop/membership/holder.lua", "tests/interop/membership/stubborn.sh"
GRACE_SHARE = 1 / 6  # of the session timeout


def in_thread(function, *arguments):
    """Times are taken in threads, because the event loop is blocked while a fault is injected."""
    threading.Thread(target=function, args=arguments, daemon=True).start()


def record_exit(pid, period):
    try:
        descriptor = os.pidfd_open(pid)
    except ProcessLookupError:
        pass
    else:
        poll = select.poll()
        poll.register(descriptor, select.POLLIN)
        poll.poll()
        os.close(descriptor)
    period[1] = time.monotonic()


class Worker:
    """One process with one session. `periods` has the start and end of its work, by path."""

    def __init__(self, command, log):
        self.periods = defaultdict(list)
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                        text=True)
        in_thread(self.listen)

    def listen(self):
        suspended = time.clock_gettime(time.CLOCK_BOOTTIME) - time.monotonic()
        with self.process.stdout as lines:
            for event, path, value in map(str.split, lines):
                if event == "child":
                    self.periods[path].append([time.monotonic(), math.inf])
                    in_thread(record_exit, int(value), self.periods[path][-1])
                elif event == "start":
                    self.periods[path].append([float(value) - suspended, math.inf])
                else:
                    self.periods[path][-1][1] = float(value) - suspended

    def runs(self):
        return self.process.poll() is None

    def kill(self):
        self.process.kill()
        self.process.wait()


class Workers:
    """Starts workers. `stalls` has the periods in which a sleeping thread waited for a CPU, as theirs may have."""

    def __init__(self, zklua, log):
        self.zklua, self.log, self.stalls = zklua, open(log, "ab"), []
        in_thread(self.record_stalls)

    def record_stalls(self):
        while True:
            due = time.monotonic() + 0.05
            time.sleep(0.05)
            if time.monotonic() > due + 0.02:
                self.stalls.append((due, time.monotonic()))

    def start(self, servers, timeout_ms, *arguments):
        addresses = ",".join(f"{host(server)}:{PORT}" for server in servers)
        return Worker([self.zklua, "-s", addresses, "-timeout", str(timeout_ms), *arguments], self.log)

    def work(self, kind, path, server, timeout_ms):
        if kind == "command":
            return self.start([server], timeout_ms, "lock", path, "--", "sh", STUBBORN, path)
        grace = [str(GRACE_SHARE * timeout_ms / 1000)] if kind == "grace" else []
        return self.start([server], timeout_ms, HOLDER, kind, path, *grace)

    def acquire(self, paths, servers, timeout_ms):
        return self.start(servers, timeout_ms, HOLDER, "acquire", *paths)
