"""Measures one queue worker, and a contended lock, on zklua and on the systems that a user would run instead.

It uses the workers of contention.py. Servers and workers serve all rounds, so that the JVMs stay warm.
"""
import collections
import contextlib
import dataclasses
import functools
import pathlib
import shutil
import sys
import time
from typing import Any, Callable, Sequence

import contention
import machine
from contention import WORKERS, Call, Worker
from fleet import requests_of
from peers import Apache, Etcd, Redis, Zklua, alternate, cpu_s_of, run
from releases import CURRENT
from results import Figures, Part

# The client and the server of each peer. Any other subject is a zklua client on this checkout's server.
PEERS = {"curator": ("curator", "zklua"), "curator-apache": ("curator", "apache"), "kazoo": ("kazoo", "zklua"),
         "redis": ("redis", "redis"), "etcd": ("etcd", "etcd")}
QUEUE_PEERS = ("curator", "curator-apache", "kazoo", "redis")
LOCK_PEERS = ("curator", "curator-apache", "etcd")

Totals = collections.defaultdict[str, float]


@dataclasses.dataclass(frozen=True)
class Settings:
    rounds: int = 5
    warm_up_s: float = 30
    seconds: float = 1  # of a lock's round, and the most for one filling of a large backlog
    backlogs: Sequence[int] = (200, 20000)
    jobs: int = 1000  # of a round; a smaller backlog is filled several times
    contenders: int = 10


def new_server(kind: str) -> Any:
    if kind == "etcd":
        return Etcd(CURRENT.build, None, shutil.which("etcd") or sys.exit("etcd is missing: run tools/setup --bench"))
    return {"zklua": Zklua, "apache": Apache, "redis": Redis}[kind](CURRENT.build)


@dataclasses.dataclass(frozen=True)
class System:
    client: str
    worker: Worker
    server: Any

    def counters(self) -> Figures:
        """Redis does not count its fsyncs, and etcd's lock makes its requests inside the server."""
        found = {"cpu_us": 1e6 * cpu_s_of(self.worker.process.pid), "server_us": 1e6 * self.server.cpu_s()}
        if self.server.protocol != "etcd":
            found["requests"] = requests_of(self.server)
        if self.server.protocol == "zookeeper":
            found["fsyncs"] = int(self.server.status(r"zk_cnt_fsynctime\s+(\d+)", b"mntr"))
        return found

    def work(self, totals: Totals, style: str, tasks: int, seconds: float, last_item: int = 0) -> list[Call]:
        """Returns the completed calls, and adds their costs to `totals`."""
        self.worker.send(self.server.port, style, tasks, "")
        self.worker.receive()
        before = self.counters()
        self.worker.send(time.monotonic() + seconds, last_item)
        calls = [call for call in self.worker.calls() if call.value]
        for name, value in self.counters().items():
            totals[name] += value - before[name]
        return calls

    def fixture(self, backlog: int, action: str) -> str:
        if self.client != "redis":
            return str(contention.fixture(self.server.port, backlog, action, "queue", self.client))
        if action == "prepare":
            run(["redis-cli", "-h", "127.0.0.1", "-p", self.server.port, "del", "queue"])
        return str(run(["lua5.4", WORKERS / "redis_worker.lua", self.server.port, backlog, action]))


Round = Callable[[Settings, System], Figures]


def figures(totals: Totals, batches: list[list[Call]]) -> Figures:
    """The rate counts the time from the end of a batch's first call to the end of its last."""
    ends = [[call.end for call in batch] for batch in batches]
    calls, seconds = sum(map(len, ends)), sum(max(one) - min(one) for one in ends if one)
    return {"calls": calls, "rate": (calls - sum(map(bool, ends))) / seconds if seconds else 0,
            **{name: total / max(calls, 1) for name, total in totals.items()}}


def queue_round(backlog: int, settings: Settings, system: System) -> Figures:
    totals: Totals = collections.defaultdict(float)
    jobs, batches = min(backlog, settings.jobs), []
    seconds = settings.seconds * (1 if backlog > jobs else 10)  # a slow client must get through a small backlog too
    for _ in range(settings.jobs // jobs):
        system.fixture(backlog, "prepare")
        # Curator's worker needs one more item to stop. Its default executor belongs to the style handle-per-task.
        calls = system.work(totals, "handle-per-task" if system.client in PEERS else "each", 1, seconds, jobs - 2)
        wrong = contention.fault(contention.ROWS[0], [call.value for call in calls],
                                 int(system.fixture(backlog, "read")), backlog)
        if wrong:
            sys.exit("wrong result of %s with a backlog of %d: %s" % (system.client, backlog, wrong))
        batches.append(calls)
    return figures(totals, batches)


def lock_round(settings: Settings, system: System) -> Figures:
    totals: Totals = collections.defaultdict(float)
    return figures(totals, [system.work(totals, "lock", settings.contenders, settings.seconds)])


def start(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path],
          peers: Sequence[str]) -> dict[str, System]:
    """Returns the system of each subject. Subjects with the same client or server share its process."""
    @functools.cache
    def server(kind: str) -> Any:
        one = new_server(kind)
        stack.callback(one.stop)
        one.start()
        if kind != "zklua":
            part.versions[kind] = machine.version_of("redis-server", "--version") if kind == "redis" else one.version()
        return one

    @functools.cache
    def worker(client: str) -> Worker:
        one = Worker([executables[client], WORKERS / "zklua_worker.lua"] if client in executables else
                     ["lua5.4", WORKERS / "redis_worker.lua", server("redis").port] if client == "redis" else
                     contention.peer_command(client, stack))
        stack.callback(one.stop)
        return one

    subjects = {**{name: (name, "zklua") for name in executables}, **{name: PEERS[name] for name in peers}}
    return {name: System(client, worker(client), server(kind)) for name, (client, kind) in subjects.items()}


def compare(part: Part, systems: dict[str, System], settings: Settings, warm_up: Round,
            cases: dict[str, Round]) -> None:
    """Adds the rounds of all cases to `part`, and the settings with the number of calls that warmed up the JVMs."""
    calls, end = 0.0, time.monotonic() + settings.warm_up_s
    while (left := end - time.monotonic()) > 0:  # long rounds, because Curator takes long to close its sessions
        calls += warm_up(dataclasses.replace(settings, seconds=min(left + settings.seconds, 5)),
                         systems["curator-apache"])["calls"]
    part.settings["systems"] = {**dataclasses.asdict(settings), "warm_up_calls": calls}
    for system in systems.values():
        warm_up(settings, system)
    for case, one_round in cases.items():
        alternate(list(systems), settings.rounds,
                  lambda subject: part.add(case, subject, one_round(settings, systems[subject])))


def measure_queue(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path],
                  settings: Settings) -> None:
    compare(part, start(part, stack, executables, QUEUE_PEERS), settings, functools.partial(queue_round, settings.jobs),
            {"worker %d" % backlog: functools.partial(queue_round, backlog) for backlog in settings.backlogs})


def measure_lock(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path],
                 settings: Settings) -> None:
    compare(part, start(part, stack, executables, LOCK_PEERS), settings, lock_round, {"contended": lock_round})
