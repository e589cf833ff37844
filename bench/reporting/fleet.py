"""Runs the fleet workloads with bench/fleet/client.lua. bench/README.md describes the method.

The sources of the figures:

    items     handlers started
    requests  the increase of `Received` in `srvr`, or of Redis's `total_commands_processed`
    bytes     `ss`, for the server's open connections, so other loopback traffic does not count
    CPU       the workers' user and system time, from `schedstat`
    memory    the median resident memory of a process at the end of the round, including shared pages
"""
import collections
import contextlib
import dataclasses
import itertools
import math
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, NamedTuple, Optional, Sequence

import machine
from contention import REPLY_TIMEOUT_S, Worker
from peers import ROOT, Apache, Redis, Zklua, die_with_parent, run
from releases import CURRENT
from results import Figures, Part

CLIENT = ROOT / "bench" / "fleet" / "client.lua"
HEADER_BYTES = 52  # IPv4, and TCP with timestamps
DAY_S = 86400
PLAIN = "plain"  # the client that sends an item's four requests as plain calls


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    label: str
    rate: float  # of the producer, per second
    backlog: int = 0
    job_s: float = 0
    delayed: int = 0
    recipe: str = "queue"
    tasks: int = 1  # the most workers in one zklua process

    def tasks_by_process(self, count: int) -> list[int]:
        """Spreads `count` workers evenly over as few processes as possible."""
        processes = math.ceil(count / self.tasks)
        return [len(range(number, count, processes)) for number in range(processes)]

    def applies_to(self, client: str) -> bool:
        if client == PLAIN:
            return self.backlog > 0 and self.tasks == 1
        return client != "redis" or (self.recipe == "queue" and not self.delayed)


ROWS = [
    Row("idle", "idle", 20),
    Row("backlog", "backlog", 0, backlog=20000, job_s=0.1),
    Row("backlog-producer", "backlog and producer", 20, backlog=20000, job_s=0.1),
    Row("ten-per-process", "backlog and producer, 10 per process", 20, backlog=20000, job_s=0.1, tasks=10),
    Row("delayed", "idle, delayed items", 20, delayed=10000),
    Row("tasks", "idle, `c:tasks`", 1, recipe="tasks"),
]


@dataclasses.dataclass(frozen=True)
class Settings:
    rounds: int = 1
    seconds: float = 10  # the interval of an idle client's pings
    workers: Sequence[int] = (1, 10, 100)

    @property
    def warm_up_s(self) -> float:
        return min(self.seconds, 2)


class Item(NamedTuple):
    number: int
    put: float
    handled: float


class Counters(NamedTuple):
    time: float
    items: int
    requests: int
    traffic: dict[str, int]  # bytes by client address
    cpu_s: float  # of the workers


def wait_until(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + REPLY_TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


def requests_of(server: Any) -> Optional[int]:
    """None while the server does not serve."""
    if server.protocol == "redis":
        stats = subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(server.port), "info", "stats"],
                               capture_output=True, text=True).stdout
        count = "".join(re.findall(r"total_commands_processed:(\d+)", stats))
    else:
        count = server.status(r"Received: (\d+)")
    return int(count) if count else None


def traffic_of(sockets: str) -> dict[str, int]:
    """The bytes of each connection in the output of `ss`, in both directions and with packet headers."""
    weights = {"bytes_sent": 1, "bytes_received": 1, "segs_out": HEADER_BYTES, "segs_in": HEADER_BYTES}
    return {line.split()[3]: sum(weights.get(name, 0) * int(value) for name, value in re.findall(r"(\w+):(\d+)", line))
            for line in sockets.splitlines()}


def cpu_of(pid: int) -> float:
    """The seconds for which the threads of a process have run, in user and system mode."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path("/proc/%d/task" % pid).glob("*/schedstat")) / 1e9


def fault(row: Row, numbers: list[int], put: int, stored: int) -> Optional[str]:
    """What is wrong with a round, if anything. `numbers` were handled, and `stored` is the queue's size afterwards."""
    for number, count in collections.Counter(numbers).items():
        if count > 1:
            return "item %d was handled %d times" % (number, count)
        if number <= row.delayed:
            return "item %d was handled before it was due" % number
    if len(numbers) + stored != put or (not row.backlog and stored != row.delayed):
        return "of %d items, %d were handled and %d are left" % (put, len(numbers), stored)
    return None


def figures(row: Row, items: list[Item], before: Counters, after: Counters) -> Figures:
    delays = sorted(1000 * (item.handled - item.put) for item in items[before.items:after.items])
    if not delays:
        sys.exit("no item was handled in the row " + row.name)
    if before.traffic.keys() - after.traffic.keys():
        sys.exit("a client was disconnected in the row %s, so its bytes are unknown" % row.name)
    result = {"rate": len(delays) / (after.time - before.time),
              "requests": (after.requests - before.requests - 1) / len(delays),  # one request read the count
              "traffic_kb": (sum(after.traffic.values()) - sum(before.traffic.values())) / 1000 / len(delays),
              "cpu_us": 1e6 * (after.cpu_s - before.cpu_s) / len(delays)}
    if not row.backlog:
        result.update(p50_ms=statistics.median(delays), p99_ms=delays[math.ceil(0.99 * len(delays)) - 1])
    return result


class Round:
    """A new server, a producer, and a worker process for each entry of `tasks`. Closing `stack` stops them."""

    def __init__(self, stack: contextlib.ExitStack, row: Row, server: Any, command: list[object],
                 tasks: list[int]) -> None:
        self.row, self.server, self.tasks, self.put = row, server, tasks, 0
        stack.callback(server.stop)
        with open(server.directory + "/log", "wb") as log:  # server.start would need a build with the benchmarks
            server.process = subprocess.Popen(server.command(), stdout=log, stderr=log, preexec_fn=die_with_parent)
        wait_until(lambda: server.process.poll() is not None or requests_of(server) is not None)
        self.requests()  # fails if the server has not started
        # In memory, so that a handler does not wait for the server's fsync.
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="zklua-bench-", dir="/dev/shm"))
        self.log = stack.enter_context(open(directory + "/handled", "w+"))
        clients = []
        for _ in range(1 + len(tasks)):
            clients.append(Worker([*command, server.port, self.log.name]))
            stack.callback(clients[-1].stop)
            clients[-1].receive()
        self.producer, *self.workers = clients

    def ask(self, *words: object) -> int:
        self.producer.send(*words)
        return int(self.producer.receive())

    def handled(self) -> list[Item]:
        self.log.seek(0)
        return [Item(int(number), float(put), float(handled))
                for number, put, handled in re.findall(r"(\S+) (\S+) (\S+)\n", self.log.read())]

    def requests(self) -> int:
        count = requests_of(self.server)
        if count is None:
            sys.exit("the server did not report its request count:\n" + self.server.log()[-2000:])
        return count

    def counters(self) -> Counters:
        sockets = run(["ss", "-tinHO", "state", "established", "src", "127.0.0.1:%d" % self.server.port])
        requests = self.requests()
        return Counters(time.monotonic(), len(self.handled()), requests, traffic_of(sockets),
                        sum(cpu_of(worker.process.pid) for worker in self.workers))

    def is_quiet(self, seconds: float) -> bool:
        before = self.requests()
        time.sleep(seconds)
        return self.requests() - before <= 1 + len(self.workers) // 10

    def load(self, seconds: float) -> Counters:
        """Lasts until all items have been handled, or with a backlog, at least one more."""
        size = os.path.getsize(self.log.name)
        self.producer.send("produce", self.row.rate, seconds)
        time.sleep(seconds)
        self.put = int(self.producer.receive())
        if self.row.backlog:
            wait_until(lambda: os.path.getsize(self.log.name) > size or len(self.handled()) >= self.put)
        elif not wait_until(lambda: len(self.handled()) >= self.put - self.row.delayed):
            self.check()
        return self.counters()

    def check(self) -> None:
        wrong = fault(self.row, [item.number for item in self.handled()], self.put, self.ask("size"))
        if wrong:
            sys.exit("wrong result in the row %s: %s" % (self.row.name, wrong))

    def measure(self, settings: Settings) -> Figures:
        row = self.row
        self.ask("fill", row.delayed, DAY_S)
        self.ask("fill", row.backlog)
        for number, worker in enumerate(self.workers):
            worker.send("work", row.job_s, number, len(self.workers), self.tasks[number])
        for worker in self.workers:
            worker.receive()
        if not row.backlog:
            wait_until(lambda: self.is_quiet(settings.warm_up_s / 4))
        before, after = self.load(settings.warm_up_s), self.load(settings.seconds)
        if any(worker.process.poll() is not None for worker in self.workers):
            sys.exit("a worker exited in the row " + row.name)
        rss_kb = statistics.median(int(machine.field("/proc/%d/status" % worker.process.pid, "VmRSS").split()[0])
                                   for worker in self.workers)
        if row.backlog:
            os.unlink(self.log.name)  # stops the workers
            if self.put - len(self.handled()) < 2 * sum(self.tasks):
                sys.exit("the backlog of %d items ran out: lower --seconds or --workers" % row.backlog)
            for worker in self.workers:
                worker.receive()
        else:
            wait_until(lambda: self.ask("size") <= row.delayed)  # for the last acknowledgements
        self.check()
        return {**figures(row, self.handled(), before, after), "rss_mib": rss_kb / 1024}


def measure(part: Part, executables: dict[str, pathlib.Path], with_redis: bool, settings: Settings,
            rows: Sequence[Row] = ROWS, server: Optional[pathlib.Path] = CURRENT.executable) -> None:
    """Adds the rounds to `part`. `server` is a zklua executable, or None for Apache ZooKeeper. The executable
    named PLAIN makes plain calls."""
    for program in ["ss", *(["redis-server"] if with_redis else [])]:
        if not shutil.which(program):
            sys.exit("%s is not installed: run tools/setup utilities redis" % program)
    if with_redis:
        part.versions["redis"] = machine.version_of("redis-server", "--version")
    part.settings.update(dataclasses.asdict(settings), rows=[dataclasses.asdict(row) for row in rows])
    clients = [*executables, *(["redis"] if with_redis else [])]
    for _, row, count, client in itertools.product(range(settings.rounds), rows, settings.workers, clients):
        if not row.applies_to(client) or count == 1 < row.tasks:  # a single worker shares no process
            continue
        print("fleet: %s, %d workers, %s" % (row.name, count, client), file=sys.stderr)
        with contextlib.ExitStack() as stack:
            if client == "redis":
                one = Round(stack, row, Redis(CURRENT.build), ["lua5.4", CLIENT, "redis"], [1] * count)
            else:
                one = Round(stack, row, Zklua(CURRENT.build, executable=server) if server else Apache(CURRENT.build),
                            [executables[client], CLIENT, PLAIN if client == PLAIN else row.recipe],
                            row.tasks_by_process(count))
            part.add("%s %d" % (row.name, count), client, one.measure(settings))
