"""Runs the bursts of bench/bursts/run and the churn of values. bench/README.md describes the method."""
import contextlib
import dataclasses
import functools
import math
import mmap
import multiprocessing
import pathlib
import random
import signal
import sys
import time
from typing import Any, Callable, Iterable, Optional, Sequence

from crowd import CLOSE, EPHEMERAL, PING, SYNC, Client, Crowd, children, create, get, multi, put, watch_recursively
from peers import Apache, Zklua, alternate, die_with_parent, start_ensemble
from releases import CURRENT
from results import Figures, Part

HEAP_MB = 3072
SET_UP_S = 120  # for each step before a burst
ELECTION_S = 5
INTERVAL_S = 0.01  # between a bystander's requests
SESSION_S = 10  # of the sessions that expire
PAUSE_S = 1.4
BATCH = 600  # creates in a multi
CHURN_NODES = 100000
CHURN_BYTES = (100, 200, 400, 800, 400, 200, 100, 300, 600, 300, 100)  # the mean size of a value in each sweep


@dataclasses.dataclass(frozen=True)
class Settings:
    rounds: int = 1
    sizes: Sequence[float] = (0.1, 1)
    deadline_s: float = 45


class Overdue(Exception):
    """The deadline of a burst, or of a step of its set-up, has passed."""


class Bystander:
    """A process that reads the root node at one server. A wait continues through a disconnection."""
    WAIT, CPU, DISCONNECTS, REPLIES = range(4)

    def __init__(self, stack: contextlib.ExitStack, server: Any, others: Crowd) -> None:
        self.server = server
        self.shared: Any = memoryview(mmap.mmap(-1, 4 * 8)).cast("d")
        process = multiprocessing.get_context("fork").Process(target=self.run, args=[others])
        process.start()
        stack.callback(process.join)
        stack.callback(process.kill)

    def run(self, others: Crowd) -> None:
        others.close()  # the inherited sockets would keep their connections open
        die_with_parent()
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        crowd, shared = Crowd(), self.shared
        client = crowd.add(self.server.port)
        crowd.run(math.inf, crowd.is_idle)

        def has_reply() -> bool:
            shared[self.CPU] = max(shared[self.CPU], self.server.main_thread_cpu_s() - cpu_s)
            shared[self.WAIT] = max(shared[self.WAIT], time.monotonic() - began)
            shared[self.DISCONNECTS] = crowd.disconnects
            return bool(client.is_idle())
        while True:
            client.send([get("/")])
            began, cpu_s = time.monotonic(), self.server.main_thread_cpu_s()
            crowd.run(math.inf, has_reply)
            shared[self.REPLIES] += 1
            time.sleep(INTERVAL_S)


class Trial:
    """New servers and their clients. A burst prepares its nodes and clients, calls `begin`, and returns at its end."""

    def __init__(self, stack: contextlib.ExitStack, servers: list[Any], deadline_s: float) -> None:
        self.stack, self.deadline_s = stack, deadline_s
        self.servers = sorted(servers, key=lambda server: bool(server.mode() != "leader"))
        self.leader = self.servers[0]
        self.crowd = stack.enter_context(contextlib.closing(Crowd()))
        self.began: Optional[float] = None
        self.paused: Any = None

    def wait(self, is_done: Optional[Callable[[], object]] = None) -> None:
        """By default, until all requests are answered."""
        deadline = time.monotonic() + SET_UP_S if self.began is None else self.began + self.deadline_s
        if not self.crowd.run(deadline, is_done or self.crowd.is_idle):
            raise Overdue()

    def sleep(self, seconds: float) -> None:
        self.crowd.run(time.monotonic() + seconds, lambda: False)

    def connect(self, count: int, server: Any = None, **options: Any) -> list[Client]:
        clients = []
        for number in range(count):
            clients.append(self.crowd.add((server or self.leader).port, **options))
            if number % 40 == 39:  # Apache ZooKeeper's listen backlog is 50
                self.wait()
        self.wait()
        return clients

    def ask(self, clients: Iterable[Client], requests: Sequence[bytes]) -> None:
        for client in clients:
            client.send(requests)
        self.wait()

    def create_all(self, clients: Sequence[Client], creates: Sequence[bytes]) -> None:
        """The clients take turns, with ten multis in flight."""
        for number, first in enumerate(range(0, len(creates), BATCH)):
            clients[number % len(clients)].send([multi(creates[first:first + BATCH])])
            if number % 10 == 9:
                self.wait()
        self.wait()

    def wait_for_ephemerals(self, count: int) -> None:
        def has_count() -> bool:
            self.sleep(0.05)
            return all(server.status(r"zk_ephemerals_count\s+(\d+)", b"mntr") == str(count) for server in self.servers)
        self.wait(has_count)

    def epoch(self) -> int:
        """From the files, because a server without a leader does not report it."""
        return max(int(pathlib.Path(server.directory, "data/version-2/currentEpoch").read_text())
                   for server in self.servers)

    def begin(self, in_s: float = 0) -> None:
        """Starts the measurement. The time of the burst and its deadline count from `in_s` later."""
        self.bystanders = [Bystander(self.stack, server, self.crowd) for server in self.servers]
        self.wait(lambda: all(one.shared[one.REPLIES] for one in self.bystanders))
        self.first_epoch, self.before_kb = self.epoch(), max(server.rss_kb() for server in self.servers)
        for server in self.servers:
            server.reset_peak()
        self.crowd.disconnects = self.crowd.errors = self.crowd.events = 0
        self.began = time.monotonic() + in_s

    def expect_events(self, count: int) -> None:
        """A client that was disconnected has lost its watches, and is counted already."""
        if not self.crowd.disconnects:
            self.crowd.errors += abs(count - self.crowd.events)

    def measure(self, burst: Callable[["Trial"], None]) -> Figures:
        finished = True
        try:
            burst(self)
        except Overdue:
            finished = False
        if self.began is None:
            sys.exit("a step of the set-up took more than %d s:\n%s" % (SET_UP_S, self.leader.log()[-2000:]))
        seconds = time.monotonic() - self.began
        self.sleep(0.5)  # followers may be about to leave the leader
        has_leader = self.crowd.run(time.monotonic() + ELECTION_S,
                                    lambda: any(server.mode() == "leader" for server in self.servers))
        running = [server for server in self.servers if server.process.poll() is None]
        for server in set(self.servers) - set(running):
            print("a server exited:\n" + server.log()[-2000:], file=sys.stderr)
        awake = [one for one in self.bystanders if one.server is not self.paused]
        return {"finished": finished and running == self.servers, "burst_s": seconds,
                "wait_s": max(one.shared[one.WAIT] for one in awake),
                "loop_s": max(one.shared[one.CPU] for one in awake),
                "before_mib": self.before_kb / 1024,
                "peak_mib": max((server.peak_kb() for server in running), default=0) / 1024,
                "elections": max(self.epoch() - self.first_epoch, int(not has_leader)),
                "disconnects": self.crowd.disconnects + sum(one.shared[one.DISCONNECTS] for one in self.bystanders),
                "errors": self.crowd.errors}


def create_ephemerals(trial: Trial, owners: list[Client], count: int) -> None:
    """The names are as long as service URLs."""
    trial.ask(owners[:1], [create("/s%d" % number) for number in range(100)])
    trial.ask(owners, [SYNC])
    trial.create_all(owners, [create("/s%d/%s-%d" % (n % 100, "u" * 200, n), flags=EPHEMERAL) for n in range(count)])
    trial.wait_for_ephemerals(count)


def expiry(trial: Trial, count: int) -> None:
    owners = [client for number, server in enumerate(trial.servers)
              for client in trial.connect(len(range(number, count, 3)), server, timeout_s=SESSION_S)]
    create_ephemerals(trial, owners, count * BATCH)
    trial.begin(in_s=SESSION_S)
    for client in owners:
        if client.is_connected:
            client.write(PING)  # so that all sessions expire together
    trial.crowd.abandon()
    trial.wait_for_ephemerals(0)


def session(trial: Trial, count: int) -> None:
    owner, = trial.connect(1)
    create_ephemerals(trial, [owner], count)
    trial.begin()
    owner.send([CLOSE])
    trial.crowd.abandon()
    trial.wait_for_ephemerals(0)


def reload(trial: Trial, count: int) -> None:
    clients, paths = trial.connect(count), ["/cache/instance-%06d" % number for number in range(5000)]
    trial.create_all(clients[:1], [create("/cache"), *(create(path, b"x" * 500) for path in paths)])
    requests = [read(path, True) for path in paths for read in (get, children)]
    trial.begin()
    trial.ask(clients, requests)


def recursive(trial: Trial, count: int) -> None:
    writer, *watchers = trial.connect(1 + count)
    paths = ["/tree/node-%03d" % number for number in range(1000)]
    trial.create_all([writer], [create(path) for path in ["/tree", *paths]])
    trial.ask(watchers, [watch_recursively("/tree")])
    writes = [put(path, b"x" * 100) for path in paths] * 20
    trial.begin()
    trial.ask([writer], writes)
    trial.ask(watchers, [SYNC])  # its reply follows all events
    trial.expect_events(count * len(writes))


def listings(trial: Trial, count: int) -> None:
    clients = trial.connect(count)
    trial.create_all(clients[:1], [create("/list"), *(create("/list/item-%010d" % n) for n in range(100000))])
    trial.begin()
    trial.ask(clients, [children("/list")])


def large_node(trial: Trial, count: int) -> None:
    writers, read = trial.connect(1), [get("/state", True)]
    trial.ask(writers, [create("/state")])
    watchers = trial.connect(count, on_event=read)
    trial.ask(watchers, read)
    trial.begin()
    for _ in range(3):
        trial.ask(writers, [put("/state", b"x" * 500000)])
        trial.ask(watchers, [SYNC])
    trial.expect_events(3 * count)


def large_writes(trial: Trial, count: int) -> None:
    trial.paused = trial.servers[1]
    writers, idle = trial.connect(count), trial.connect(10, trial.paused)
    trial.ask(writers[:1], [create("/state")])
    writes = [put("/state", random.randbytes(900000))] * 2
    trial.begin()
    trial.paused.process.send_signal(signal.SIGSTOP)
    resume = time.monotonic() + PAUSE_S
    for writer in writers:
        writer.send(writes)
    trial.sleep(resume - time.monotonic())
    trial.paused.process.send_signal(signal.SIGCONT)
    trial.wait()
    trial.ask(idle, [SYNC])  # until the follower has caught up


@dataclasses.dataclass(frozen=True)
class Burst:
    run: Callable[[Trial, int], None]
    count: int  # at size 1
    label: str
    configuration: str = ""


BURSTS = {
    "expiry": Burst(expiry, 1000, "{:,} sessions with 600 ephemerals each expire"),
    "session": Burst(session, 600000, "a session with {:,} ephemerals closes"),
    "reload": Burst(reload, 200, "{:,} clients load 5,000 nodes"),
    "recursive": Burst(recursive, 300, "{:,} recursive watchers, 20,000 writes"),
    "listings": Burst(listings, 200, "{:,} clients list 100,000 children"),
    "large-node": Burst(large_node, 300, "{:,} watchers of a 500 KB node", "memoryLimitInMb=1024\n"),
    "large-writes": Burst(large_writes, 100, "{:,} clients write 900 KB twice, a follower pauses"),
}
NAMES = [*BURSTS, "churn"]


def new_server(stack: contextlib.ExitStack, executable: Optional[pathlib.Path]) -> Any:
    server = Zklua(CURRENT.build, executable=executable) if executable else Apache(CURRENT.build, heap_mb=HEAP_MB)
    server.is_timed = False
    stack.callback(server.stop)
    return server


def churn(trial: Trial, count: int) -> Figures:
    server, clients, generator = trial.leader, trial.connect(1), random.Random(1)
    paths, empty_kb = ["/n%07d" % number for number in range(count)], server.rss_kb()

    def write(requests: Sequence[bytes]) -> None:
        for first in range(0, len(requests), 1000):
            trial.ask(clients, requests[first:first + 1000])
        if trial.crowd.errors:
            sys.exit("%d writes of the churn failed:\n%s" % (trial.crowd.errors, server.log()[-2000:]))
    write([create(path, b"x" * CHURN_BYTES[0]) for path in paths])
    node_bytes = (server.rss_kb() - empty_kb) * 1024 / count
    for mean in CHURN_BYTES[1:]:
        write([put(path, b"x" * generator.randint(mean // 2, mean * 3 // 2))
               for path in generator.sample(paths, count * 9 // 10)])
    trial.sleep(2)
    churned_kb = server.rss_kb()
    # A restart from the transaction log would repeat the churn.
    server.make_snapshot(lambda: write([put("/", b"")] * 2500))
    server.restart()
    return {"node_bytes": node_bytes, "churned_mib": churned_kb / 1024, "restarted_mib": server.rss_kb() / 1024}


def measure(part: Part, executables: dict[str, Optional[pathlib.Path]], settings: Settings,
            names: Sequence[str] = NAMES) -> None:
    """An executable of None selects Apache ZooKeeper."""
    part.settings.update(rounds=settings.rounds, deadline_s=settings.deadline_s, heap_mb=HEAP_MB, rows=[], churns=[])

    def run_once(name: str, count: int, subject: str) -> Figures:
        with contextlib.ExitStack() as stack:
            servers = [new_server(stack, executables[subject]) for _ in range(3 if name in BURSTS else 1)]
            if name in BURSTS:
                start_ensemble(servers, settings=BURSTS[name].configuration if executables[subject] else "")
                if not executables[subject]:
                    part.versions[subject] = servers[0].version()
                figures = Trial(stack, servers, settings.deadline_s).measure(lambda one: BURSTS[name].run(one, count))
            else:
                servers[0].start()
                figures = churn(Trial(stack, servers, settings.deadline_s), count)
        if not executables[subject]:
            del figures["loop_s"]  # a JVM serves requests in many threads
        print(name, count, subject, *("%s=%.4g" % pair for pair in figures.items()), file=sys.stderr)
        part.add("%s %d" % (name, count), subject, figures)
        return figures

    for name in names:
        full = BURSTS[name].count if name in BURSTS else CHURN_NODES
        for count in sorted({max(1, round(full * size)) for size in settings.sizes}):
            if name in BURSTS:
                part.settings["rows"].append({"name": "%s %d" % (name, count),
                                              "label": BURSTS[name].label.format(count)})
            else:
                part.settings["churns"].append(count)
            if subjects := [subject for subject, path in executables.items() if path or name in BURSTS]:
                alternate(subjects, settings.rounds, functools.partial(run_once, name, count))
