"""zklua processes that work under a hold, and the times at which their work really ran.

A process or its child prints these lines:
    start|stop PATH SECONDS     a Lua function's work, on the clock of zk.now()
    start PATH SECONDS PID      the work is this process, until it exits
"""
import contextlib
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
CHILD_STEP = 0.06    # seconds between the times that stubborn.sh records, and their rounding
SUSPENDED = time.clock_gettime(time.CLOCK_BOOTTIME) - time.monotonic()


def in_thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def monotonic(uptime):
    """Converts a time of zk.now() or /proc/uptime."""
    return float(uptime) - SUSPENDED


def record_exit(pid, times, period):
    """The child's own record counts if it ends earlier: this process may notice the exit late."""
    with contextlib.suppress(ProcessLookupError), open(os.pidfd_open(pid), "rb", buffering=0) as process:
        poll = select.poll()
        poll.register(process, select.POLLIN)
        poll.poll()
    period[1] = min([time.monotonic(), *(monotonic(last) + CHILD_STEP for last in times.read_text().split()[-1:])])


class Worker:
    """One process with one session. `periods` has the start and end of its work, by path."""

    def __init__(self, command, log, times):
        self.periods, self.times = defaultdict(list), times
        # Linux shares the CPUs among sessions first, so a process in its own stalls less on a busy machine.
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                        env={**os.environ, "WORK_TIMES": str(times)}, text=True, start_new_session=True)
        in_thread(self.listen)

    def listen(self):
        with self.process.stdout as lines:
            for event, path, uptime, *pid in map(str.split, lines):
                if event == "stop":
                    self.periods[path][-1][1] = monotonic(uptime)
                else:
                    self.periods[path].append([monotonic(uptime), math.inf])
                if pid:
                    in_thread(record_exit, int(pid[0]), self.times / path[1:], self.periods[path][-1])

    def runs(self):
        return self.process.poll() is None

    def kill(self):
        self.process.kill()
        self.process.wait()


class Workers:
    """Starts workers. `stalls` has the periods in which a sleeping thread waited for a CPU, as theirs may have."""

    def __init__(self, zklua, folder):
        self.zklua, self.log, self.times, self.stalls = zklua, open(folder / "holders.log", "ab"), folder / "times", []
        self.times.mkdir()
        in_thread(self.record_stalls)

    def record_stalls(self):
        while True:
            due = time.monotonic() + 0.05
            time.sleep(0.05)
            if time.monotonic() > due + 0.02:
                self.stalls.append((due, time.monotonic()))

    def start(self, servers, timeout_ms, *arguments):
        addresses = ",".join(f"{host(server)}:{PORT}" for server in servers)
        return Worker([self.zklua, "-s", addresses, "-timeout", str(timeout_ms), *arguments], self.log, self.times)

    def work(self, kind, path, server, timeout_ms):
        if kind == "command":
            return self.start([server], timeout_ms, "lock", path, "--", "bash", STUBBORN, path)
        grace = [str(GRACE_SHARE * timeout_ms / 1000)] if kind == "grace" else []
        return self.start([server], timeout_ms, HOLDER, kind, path, *grace)

    def acquire(self, paths, servers, timeout_ms):
        return self.start(servers, timeout_ms, HOLDER, "acquire", *paths)
