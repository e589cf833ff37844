"""Runs the trials of bench/failover, with a faulty server or with none, and computes their figures.

Six ensembles run side by side, and their faults come 2 s apart in random order. To leave CPU time for each other, the
JVMs use only the C1 compiler and the serial collector. Without a fault, a move is a `disconnected` event of zklua, and
the kernel counts the new TCP connections.
"""
import contextlib
import dataclasses
import itertools
import json
import pathlib
import random
import subprocess
import sys
import tempfile
import time
from typing import Any, Optional, Sequence

from contention import Worker
from peers import CURATOR_CLASS_PATH, ROOT, die_with_parent, run
from releases import CURRENT
from results import Figures, Part

PROGRAMS = ROOT / "bench" / "failover"
ISOLATED = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
PEERS = ("kazoo", "curator")
SERVERS = ("apache", "zklua")
ROLES = ("follower", "leader")
SINGLE_ADDRESSES = ("name", "balancer")
WORKLOADS = ("read", "lock")
INTERVAL_S = 0.1  # between two calls
# The interval of each workload without a fault. `idle` makes no call.
HEALTHY_WORKLOADS = {"read": 0.01, "lock": 0.01, "write": 0.01, "idle": 86400}
HEALTHY_S = 600
BUSY_LOOPS = 4
HERD_CLIENTS = 1000
HERD_ROUNDS = 5
START_TIMEOUT_S = 600
SETTLE_S = 5  # after the last start
SIDE_BY_SIDE = 6  # ensembles
STAGGER_S = 2  # between the faults of ensembles that run side by side
ATTEMPTS_MAX = 3  # of a case whose holders lose their connection before the fault
Event = tuple[float, str]


@dataclasses.dataclass(frozen=True)
class Case:
    servers: str
    role: str = ""
    fault: str = ""
    address: str = ""  # one of SINGLE_ADDRESSES, or "" for a list of all servers

    @property
    def name(self) -> str:
        return "-".join(filter(None, dataclasses.astuple(self)))


CASES = [Case(*words) for words in itertools.product(SERVERS, ROLES, ("killed", "stopped", "unreachable"))]
CASES += [Case(servers, "follower", "stopped", address) for servers in SERVERS for address in SINGLE_ADDRESSES]


@dataclasses.dataclass(frozen=True)
class Settings:
    rounds: int = 3
    seconds: float = 45  # syncLimit, the session timeout and a tick: by then an abandoned session has expired


def holder_figures(observed: dict[str, Any], begin: float, end: float) -> Figures:
    """A pause is the time between two successful calls. One that has not ended counts until `end`."""
    events: list[Event] = observed["events"]
    successes = [moment for moment, event in events if event == "ok" and moment <= end]
    pause, until = max((later - earlier, later) for earlier, later in zip(successes, [*successes[1:], end])
                       if later > begin)
    words = [event.split()[0] for moment, event in events if moment >= begin]
    return {"pause_s": pause, "resumed": until < end, "kept": observed["same_node"] and "lost" not in words,
            "calls": sum(1 for moment in successes if moment >= begin), "failed": words.count("failed"),
            "moves": words.count("disconnected"), "connections": observed["connections"]}


def has_left_early(events: list[Event], begin: float) -> bool:
    """Whether a holder may be at another server when the fault comes. Its pause would then mean nothing."""
    return any(moment < begin and event.split()[0] in ("disconnected", "suspended") for moment, event in events)


def timeline(events: list[Event], begin: float) -> str:
    """Leaves out repeated events, and successes that follow another within half a second."""
    shown = [(moment, event) for (before, previous), (moment, event) in zip(events, events[1:])
             if moment >= begin and (event != previous or (event == "ok" and moment - before > 0.5))]
    return "; ".join("%.2f %s" % (moment - begin, event) for moment, event in shown)


def holder_commands(stack: contextlib.ExitStack, executables: dict[str, pathlib.Path],
                    peers: Sequence[str]) -> dict[str, list[str]]:
    commands = {client: [str(path), str(PROGRAMS / "zklua_holder.lua")] for client, path in executables.items()}
    if "kazoo" in peers:
        commands["kazoo"] = [sys.executable, str(PROGRAMS / "kazoo_holder.py")]
    if "curator" in peers:
        classes = stack.enter_context(tempfile.TemporaryDirectory(prefix="zklua-bench-"))
        run(["javac", "-cp", CURATOR_CLASS_PATH, "-d", classes, PROGRAMS / "CuratorHolder.java"])
        commands["curator"] = ["java", "-cp", "%s:%s" % (classes, CURATOR_CLASS_PATH), "CuratorHolder"]
    return commands


def start_isolated(stack: contextlib.ExitStack, program: str, plan: dict[str, Any], name: str) -> Worker:
    """Starts a program of bench/failover in new namespaces. Closing `stack` stops it and removes its files."""
    directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="zklua-bench-", ignore_cleanup_errors=True))
    plan = {**plan, "build": str(CURRENT.build), "directory": directory}
    worker = Worker([*ISOLATED, sys.executable, "-B", PROGRAMS / program, json.dumps(plan)], name=name)
    stack.callback(worker.stop)
    return worker


class Trial:
    """One run of bench/failover/trial.py."""

    def __init__(self, stack: contextlib.ExitStack, case: Case, holders: list[dict[str, Any]]) -> None:
        self.case, self.holders, self.begin, self.end = case, holders, 0.0, 0.0
        self.worker = start_isolated(stack, "trial.py", {**dataclasses.asdict(case), "holders": holders},
                                     "the trial " + case.name)

    def schedule(self, begin: float, seconds: float) -> None:
        self.begin, self.end = begin, begin + seconds
        self.worker.send(self.begin, self.end)

    def collect(self, part: Part) -> bool:
        """Adds the figures to `part`. Returns False, and adds none, if the trial has to be repeated."""
        time.sleep(max(self.end - time.monotonic(), 0))
        result = json.loads(self.worker.receive())
        early = {holder["client"] for holder, observed in zip(self.holders, result["holders"])
                 if has_left_early(observed["events"], self.begin)}
        if early and self.case.fault:
            print("%s: %s disconnected before the fault" % (self.case.name, ", ".join(sorted(early))), file=sys.stderr)
            return False
        elected: Optional[float] = result["elected"]
        if elected:
            part.add(self.case.name, "servers", {"election_s": elected - self.begin})
        for holder, observed in zip(self.holders, result["holders"]):
            name = "%s %s" % (self.case.name, holder["workload"])
            part.add(name, holder["client"], holder_figures(observed, self.begin, self.end))
            part.settings.setdefault("timelines", []).append("%s, %s at the %s: %s" % (
                name, holder["client"], holder["role"], timeline(observed["events"], self.begin)))
        return True


def wait_until_ready(trials: list[Trial]) -> float:
    """Returns the time from which to measure."""
    for trial in trials:
        trial.worker.receive(START_TIMEOUT_S)
    return time.monotonic() + SETTLE_S


def run_side_by_side(part: Part, commands: dict[str, list[str]], cases: list[Case], seconds: float) -> list[Case]:
    """Returns the cases that have to be repeated. No server or holder starts while others are measured."""
    with contextlib.ExitStack() as stack:
        trials = [Trial(stack, case, [
            {"client": client, "command": command, "role": case.role, "workload": workload, "interval": INTERVAL_S}
            for client, command in commands.items() for workload in WORKLOADS
        ]) for case in cases]
        begin = wait_until_ready(trials)
        # A random order varies the time between a client's last ping and the fault.
        for number, trial in enumerate(random.sample(trials, len(trials))):
            trial.schedule(begin + number * STAGGER_S, seconds)
        repeated = [trial.case for trial in trials if not trial.collect(part)]
    return repeated


def measure_faults(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path], peers: Sequence[str],
                   settings: Settings, cases: Sequence[Case] = CASES) -> None:
    """Up to SIDE_BY_SIDE cases run together. They are ordered so that only half of their servers are JVMs."""
    part.settings.update(dataclasses.asdict(settings), interval_s=INTERVAL_S, workloads=WORKLOADS,
                         cases=[{**dataclasses.asdict(case), "name": case.name} for case in cases])
    commands = holder_commands(stack, executables, peers)
    ordered = sorted(cases, key=lambda case: (bool(case.address), case.role))
    for _, first in itertools.product(range(settings.rounds), range(0, len(ordered), SIDE_BY_SIDE)):
        left = ordered[first:first + SIDE_BY_SIDE]
        for _ in range(ATTEMPTS_MAX):
            if left:
                left = run_side_by_side(part, commands, left, settings.seconds)
        if left:
            sys.exit("%s was disturbed %d times: use an idle machine" % (left[0].name, ATTEMPTS_MAX))


def herd_round(worker: Worker, executable: pathlib.Path) -> Figures:
    for _ in range(ATTEMPTS_MAX):
        worker.send(json.dumps([str(executable), str(PROGRAMS / "zklua_herd.lua")]))
        figures: Optional[Figures] = json.loads(worker.receive(START_TIMEOUT_S))
        if figures:
            return figures
        print("%s: a client disconnected before the fault" % worker.name, file=sys.stderr)
    sys.exit("%s was disturbed %d times: use an idle machine" % (worker.name, ATTEMPTS_MAX))


def measure_herd(part: Part, executables: dict[str, pathlib.Path], rounds: int, clients: int = HERD_CLIENTS,
                 servers: Sequence[str] = SERVERS) -> None:
    """The executables take turns on one ensemble of each kind, in random order."""
    part.settings["herd"] = {"clients": clients, "rounds": rounds, "servers": servers}
    for kind in servers:
        with contextlib.ExitStack() as stack:
            worker = start_isolated(stack, "herd.py", {"servers": kind, "clients": clients}, "the herd on " + kind)
            worker.receive(START_TIMEOUT_S)
            for _ in range(rounds):
                for client in random.sample(list(executables), len(executables)):
                    part.add(kind + " herd", client, herd_round(worker, executables[client]))


def start_busy_loops(stack: contextlib.ExitStack) -> None:
    for _ in range(BUSY_LOOPS):
        loop = subprocess.Popen(["sh", "-c", "while :; do :; done"], preexec_fn=die_with_parent)
        stack.callback(loop.wait)
        stack.callback(loop.kill)


def measure_healthy(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path], seconds: float,
                    servers: Sequence[str] = SERVERS) -> None:
    """Each workload has a holder at a follower and one at the leader. They are saved as two rounds."""
    part.settings.update(seconds=seconds, busy_loops=BUSY_LOOPS, servers=servers, workloads=list(HEALTHY_WORKLOADS),
                         interval_s=HEALTHY_WORKLOADS["read"])
    holders = [{"client": client, "command": command, "role": role, "workload": workload, "interval": interval}
               for client, command in holder_commands(stack, executables, []).items()
               for workload, interval in HEALTHY_WORKLOADS.items() for role in ROLES]
    trials = [Trial(stack, Case(kind), holders) for kind in servers]
    begin = wait_until_ready(trials)
    start_busy_loops(stack)
    for trial in trials:
        trial.schedule(begin, seconds)
    for trial in trials:
        trial.collect(part)
