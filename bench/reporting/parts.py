"""Measures the parts of the report with the benchmarks in bench/. In every round the subjects take turns."""
import argparse
import contextlib
import dataclasses
import importlib.machinery
import importlib.util
import re
import sys
import tempfile
import time
from types import ModuleType
from typing import Any, Callable, Iterable

import bursts as bursts_bench
import contention as contention_bench
import failover as failover_bench
import fleet as fleet_bench
import machine
import systems
import workloads
from peers import ROOT, Apache, InMemory, Zklua, alternate, parse, run
from releases import CURRENT, Release
from results import Figures, Part

VALUE_BYTES = 100  # fixed in the load generator and in the clients
HEAP_MB = 3072
PIPELINED = 1000
# Operation, requests in flight on each connection, and connections.
SERVER_CASES = [("get", 1, 1), ("set", 1, 1), ("get", 1, 100), ("set", 1, 100),
                ("get", PIPELINED, 1), ("set", PIPELINED, 1), ("create", PIPELINED, 1)]
# Operation, requests in flight, and the server that the client uses.
ENSEMBLE_CASES = [("set", 1, "leader"), ("set", 1, "follower"), ("set", PIPELINED, "leader"),
                  ("get", PIPELINED, "follower")]
REQUESTS_MAX = 3000000  # the time limit ends a round earlier
CREATES_MAX = 100000
# The workloads of the page. bench/recipes/run has more, which would take minutes.
WORKLOADS = ["lock", "semaphore", "barrier", "queue", "tasks", "group", "discovery"]


@dataclasses.dataclass(frozen=True)
class Scale:
    rounds: int = 5
    slow_rounds: int = 3
    long_rounds: int = 1  # recipes, bursts, clients' hand-offs, and peers under contention; none is in the summary
    seconds: float = 0.4
    contention_s: float = contention_bench.Settings.seconds
    fleet: fleet_bench.Settings = fleet_bench.Settings()
    comparison: systems.Settings = systems.Settings()
    burst_sizes: tuple[float, ...] = tuple(bursts_bench.Settings.sizes)
    fault_s: float = failover_bench.Settings.seconds
    healthy_s: float = failover_bench.HEALTHY_S
    herd: int = failover_bench.HERD_CLIENTS
    warm_up_s: float = 20
    nodes: tuple[int, ...] = (20000, 200000)
    sessions: int = 5000
    waiters: tuple[int, ...] = (10, 100, 1000)
    cached_nodes: int = 100000
    divisor: int = 1  # of request counts and recipe sizes


SMOKE = Scale(rounds=1, slow_rounds=1, seconds=0.05, warm_up_s=0.5, nodes=(1000, 5000), sessions=200, waiters=(100,),
              cached_nodes=2000, divisor=20, contention_s=0.2, fault_s=3, healthy_s=2, burst_sizes=(0.01,),
              fleet=fleet_bench.Settings(seconds=0.5, workers=(2,)), herd=20,
              comparison=systems.Settings(warm_up_s=0, seconds=0.5, backlogs=(200, 1000), jobs=200))


def benchmark(name: str) -> ModuleType:
    """Imports bench/NAME/run."""
    loader = importlib.machinery.SourceFileLoader(name + "_run", str(ROOT / "bench" / name / "run"))
    module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec(loader.name, loader, origin=loader.path))
    module.__file__ = loader.path
    loader.exec_module(module)
    return module


class Session:
    """The measurement of one part. Closing `stack` stops its servers."""

    def __init__(self, part: Part, scale: Scale, baselines: list[Release], stack: contextlib.ExitStack) -> None:
        self.part, self.scale, self.stack = part, scale, stack
        self.all_releases = {one.name: one for one in [CURRENT, *baselines]}
        # 0.1 has no ensembles, no nginx support and few recipes.
        self.releases = {name: one for name, one in self.all_releases.items()
                         if not machine.version_of(one.executable, "--version").startswith("0.1.")}
        self.executables = {name: one.executable for name, one in self.releases.items()}
        part.versions["zklua"] = machine.version_of(CURRENT.executable, "--version")

    def compare(self, case: str, subjects: Iterable[str], rounds: int, measure: Callable[[str], Figures]) -> None:
        alternate(list(subjects), rounds, lambda subject: self.part.add(case, subject, measure(subject)))

    def started(self, server: Any) -> Any:
        self.stack.callback(server.stop)
        server.start()
        return server

    def note_apache(self, server: Any) -> None:
        self.part.versions.update(apache=server.version(), java=machine.version_of("java", "--version"))

    def note_clients(self) -> None:
        self.part.versions.update(kazoo=machine.package_version("python3-kazoo"),
                                  curator=machine.package_version("libcurator-recipes-java"),
                                  java=machine.version_of("java", "--version"))


def server_bench() -> Any:
    return benchmark("server").Bench(argparse.Namespace(build=CURRENT.build, directory=None, heap_mb=HEAP_MB))


def server(session: Session) -> None:
    scale, bench = session.scale, server_bench()
    warm_up_s = 4 * scale.warm_up_s
    servers = {name: session.started(Zklua(one.build)) for name, one in session.all_releases.items()}
    servers["apache"] = session.started(Apache(CURRENT.build, heap_mb=HEAP_MB))
    session.note_apache(servers["apache"])
    session.part.settings.update(cases=SERVER_CASES, rounds=scale.rounds, seconds=scale.seconds, heap_mb=HEAP_MB,
                                 warm_up_s=warm_up_s, value_bytes=VALUE_BYTES, creates_max=CREATES_MAX)

    def load(subject: str, operation: str, window: int, connections: int, seconds: float) -> Figures:
        count = CREATES_MAX if operation == "create" else REQUESTS_MAX
        return dict(bench.load(servers[subject], operation, window, count, connections, seconds))

    # Short turns, so that the JIT compiler sees all cases early.
    warm = time.monotonic() + warm_up_s
    while time.monotonic() < warm:
        for case in SERVER_CASES:
            load("apache", *case, scale.seconds)
    for case in SERVER_CASES:
        subjects = list(servers) if case[2] == 1 else ["zklua", "apache"]
        floor = ["floor"] if case == ("set", 1, 1) else []  # in the same rounds, because the disk's speed drifts
        session.compare("%s %d %d" % case, subjects + floor, scale.rounds, lambda subject: (
            dict(parse(run([bench.programs / "floor", tempfile.gettempdir()]))) if subject == "floor"
            else load(subject, *case, scale.seconds)))


def ensemble(session: Session) -> None:
    scale, bench = session.scale, benchmark("ensemble")
    warm_up_s = 2 * scale.warm_up_s  # three JIT compilers share the CPUs
    ensembles = {}
    for name, release in [*session.releases.items(), ("apache", CURRENT)]:
        options = argparse.Namespace(build=release.build, directory=None, seconds=scale.seconds)
        ensembles[name] = bench.Ensemble(options, "apache" if name == "apache" else "zklua")
        ensembles[name].programs = CURRENT.build / "bench"  # one load generator for all
        session.stack.callback(ensembles[name].stop)
    session.note_apache(ensembles["apache"].leader())
    session.part.settings.update(cases=ENSEMBLE_CASES, rounds=scale.rounds, seconds=scale.seconds,
                                 warm_up_s=warm_up_s, value_bytes=VALUE_BYTES, failovers=scale.slow_rounds,
                                 heap_mb=ensembles["apache"].leader().heap_mb)

    def load(subject: str, operation: str, window: int, role: str) -> Figures:
        one = ensembles[subject]
        return dict(one.load(one.leader() if role == "leader" else one.followers()[0], operation, window))

    warm = time.monotonic() + warm_up_s
    while time.monotonic() < warm:
        for case in ENSEMBLE_CASES:
            load("apache", *case)
    for case in ENSEMBLE_CASES:
        session.compare("%s %d %s" % case, ensembles, scale.rounds, lambda subject: load(subject, *case))
    session.compare("failover", ["zklua", "apache"], scale.slow_rounds,
                    lambda subject: dict(bench.without_service(ensembles[subject])))


def footprint(session: Session) -> None:
    scale, bench = session.scale, server_bench()
    session.part.settings.update(nodes=scale.nodes, sessions=scale.sessions, value_bytes=VALUE_BYTES,
                                 rounds=scale.slow_rounds)
    for count in scale.nodes:
        bench.options.nodes = count
        session.compare("nodes %d" % count, ["zklua", "apache"], scale.slow_rounds, bench.measure_nodes)
    bench.options.crowd = scale.sessions
    session.compare("sessions", ["zklua", "apache"], scale.slow_rounds, bench.measure_sessions)


def bursts(session: Session) -> None:
    bursts_bench.measure(session.part, {**session.executables, "apache": None},
                         bursts_bench.Settings(session.scale.long_rounds, session.scale.burst_sizes))


def client_runner(session: Session) -> Callable[..., Figures]:
    """Returns run(subject, script, *arguments) for the programs in bench/client."""
    programs = {name: benchmark("client").Programs(one.build, one.source) for name, one in session.releases.items()}

    def run_client(subject: str, script: str, *arguments: object) -> Figures:
        if subject in programs:
            return dict(parse(programs[subject].run("zklua", script, *arguments)))
        return dict(parse(programs["zklua"].run(subject, script, *arguments)))
    return run_client


def clients(session: Session) -> None:
    scale, run_client = session.scale, client_runner(session)
    port = session.started(InMemory(CURRENT.build)).port
    counts = benchmark("client").COUNTS
    session.part.versions.update(c_client=machine.package_version("libzookeeper-mt2"),
                                 kazoo=machine.package_version("python3-kazoo"))
    session.part.settings.update(windows=[1, PIPELINED], rounds=scale.slow_rounds, value_bytes=VALUE_BYTES)

    def measure(subject: str, window: int) -> Figures:
        count = max(counts["zklua" if subject in session.releases else subject, window] // scale.divisor, 2 * window)
        return {**run_client(subject, "client", port, "get", window, count), "count": count}

    for window in (1, PIPELINED):
        session.compare("get %d" % window, [*session.releases, "zklua-jit", "c_client", "kazoo"], scale.slow_rounds,
                        lambda subject: measure(subject, window))


def locks(session: Session) -> None:
    scale, run_client = session.scale, client_runner(session)
    with contextlib.ExitStack() as stack:
        systems.measure_lock(session.part, stack, session.executables,
                             dataclasses.replace(scale.comparison, rounds=scale.rounds))
    port = session.started(Zklua(CURRENT.build)).port
    count = 1000 // scale.divisor
    session.note_clients()
    session.part.settings.update(waiters=scale.waiters, rounds=scale.slow_rounds, count=count,
                                 handoff_rounds=scale.long_rounds)
    styles = {"zklua-with": ["with"], "zklua-plain": ["plain"]}
    session.compare("free", ["zklua", *styles, "kazoo"], scale.slow_rounds,
                    lambda subject: run_client(subject, "lock", port, count, *styles.get(subject, [])))
    for waiters in scale.waiters:
        session.compare("handoff %d" % waiters, [*session.releases, "zklua-apart", "kazoo", "curator"],
                        scale.long_rounds, lambda subject: run_client(
                            subject, "handoff", port, waiters, *(["apart"] if subject == "zklua-apart" else [])))


def queue(session: Session) -> None:
    session.note_clients()
    systems.measure_queue(session.part, session.stack, session.executables,
                          dataclasses.replace(session.scale.comparison, rounds=session.scale.rounds))


def contention(session: Session) -> None:
    scale = session.scale
    session.note_clients()
    contention_bench.measure(session.part, session.stack, session.executables, contention_bench.PEERS,
                             contention_bench.Settings(scale.slow_rounds, scale.long_rounds, scale.contention_s))


def fleet(session: Session) -> None:
    fleet_bench.measure(session.part, {**session.executables, fleet_bench.PLAIN: CURRENT.executable}, True,
                        dataclasses.replace(session.scale.fleet, rounds=session.scale.slow_rounds))


def failover(session: Session) -> None:
    session.note_clients()
    failover_bench.measure_herd(session.part, session.executables, session.scale.rounds, session.scale.herd)
    failover_bench.measure_faults(session.part, session.stack, session.executables, failover_bench.PEERS,
                                  failover_bench.Settings(session.scale.slow_rounds, session.scale.fault_s))


def healthy(session: Session) -> None:
    failover_bench.measure_healthy(session.part, session.stack, {"zklua": CURRENT.executable}, session.scale.healthy_s)


def recipes(session: Session) -> None:
    session.part.settings.update(workloads=[], rounds=session.scale.long_rounds)
    known = workloads.find()
    for name in WORKLOADS:
        workload = known[name]
        sizes = [size // min(session.scale.divisor, 5) for size in workload.sizes]
        session.part.settings["workloads"].append({"name": name, "title": workload.title, "sizes": sizes})
        for size in sizes * session.scale.long_rounds:  # the sizes take turns, because the page compares them
            session.compare("%s %d" % (name, size), session.releases, 1,
                            lambda subject: dict(workload.measure(session.releases[subject], size)))


def nginx(session: Session) -> None:
    nodes = session.scale.cached_nodes
    session.part.settings.update(nodes=nodes, value_bytes=VALUE_BYTES)
    others = ["--beside=%s=%s" % (name, one.build) for name, one in session.releases.items() if one is not CURRENT]
    printed = run([ROOT / "bench" / "nginx" / "loading", "--nodes", nodes, *others])
    for build, phase, figures in re.findall(r"^loading build=(\S+) phase=(\S+) (.*)$", printed, re.MULTILINE):
        session.part.add(phase, "zklua" if build == "this" else build, parse(figures))
    if any(session.part.median(phase, "zklua", "missing") for phase in session.part.rounds):
        sys.exit("the cache reported an existing node as missing:\n" + printed)


PARTS: dict[str, Callable[[Session], None]] = {
    part.__name__: part
    for part in (server, ensemble, footprint, bursts, clients, locks, queue, contention, fleet, failover, healthy,
                 recipes, nginx)}
