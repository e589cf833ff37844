"""Runs the trials of bench/availability, computes their figures and formats its tables."""
import contextlib
import dataclasses
import json
import math
import random
import statistics
import sys
import tempfile
import time
from typing import Any, Sequence

from contention import Worker
from failover import ISOLATED, START_TIMEOUT_S, start_busy_loops
from peers import ROOT
from releases import CURRENT
from results import Figures, Part, number, table

FAULTS = ("killed", "terminated", "stopped", "partitioned", "slow-disk", "hung-disk")
PEERS = ("apache", "etcd")
HEALTHY = "healthy"
WARM_UP_S = 4
NORMAL_S = 3  # before the fault, for the normal latency
STAGGER_S = 1  # between the faults of ensembles that run side by side


@dataclasses.dataclass(frozen=True)
class System:
    name: str
    servers: str  # "zklua", or one of PEERS
    executable: str = ""


def median_ms(clients: list[dict[str, Any]], begin: float, end: float) -> float:
    """The median latency of the acknowledged writes that were sent in this time; infinite if there are none."""
    return 1000 * float(statistics.median([acknowledged - sent for client in clients
                                           for sent, acknowledged in client["writes"] if begin <= sent < end]
                                          or [math.inf]))


def figures(observed: dict[str, Any]) -> Figures:
    """A gap is the time between two acknowledgements, at any members. One that has not ended counts until the end."""
    begin, end, clients = observed["begin"], observed["end"], observed["clients"]
    moments = sorted(moment for client in clients for _, moment in client["writes"] if moment <= end)
    gap, until = max((later - earlier, later) for earlier, later in zip(moments, [*moments[1:], end]) if later > begin)
    normal_ms, latency_ms = median_ms(clients, begin - NORMAL_S, begin), median_ms(clients, begin, end)
    result = {"gap_s": gap, "resumed": until < end, "normal_ms": normal_ms, "latency_ms": latency_ms,
              "slowdown": latency_ms / normal_ms, "elections": observed["elections"]}
    for role in "leader", "followers":
        group = [client for client in clients if client["at_leader"] == (role == "leader")]
        result[role + "_latency_ms"] = median_ms(group, begin, end)
        result[role + "_clients"] = len(group)
        result[role + "_disconnected"] = sum(any(begin <= moment <= end for moment in client["disconnections"])
                                             for client in group)
    return result


def run_side_by_side(part: Part, systems: Sequence[System], case: str, seconds: float) -> None:
    """Runs one trial of each system. No server starts while others are measured."""
    with contextlib.ExitStack() as stack:
        workers = {}
        for system in random.sample(systems, len(systems)):
            directory = stack.enter_context(
                tempfile.TemporaryDirectory(prefix="zklua-bench-", ignore_cleanup_errors=True))
            plan = {**dataclasses.asdict(system), "fault": "" if case == HEALTHY else case,
                    "build": str(CURRENT.build), "directory": directory}
            workers[system.name] = Worker(
                [*ISOLATED, sys.executable, "-B", ROOT / "bench" / "availability" / "trial.py", json.dumps(plan)],
                name="the trial of %s (%s)" % (system.name, case))
            stack.callback(workers[system.name].stop)
        for worker in workers.values():
            worker.receive(START_TIMEOUT_S)
        if case == HEALTHY:
            start_busy_loops(stack)
        # The random part varies the time between the leader's last heartbeat and the fault.
        begin = time.monotonic() + WARM_UP_S + NORMAL_S + random.random()
        for position, worker in enumerate(workers.values()):
            worker.send(begin + position * STAGGER_S, begin + position * STAGGER_S + seconds)
        for name, worker in workers.items():
            observed = json.loads(worker.receive(seconds + START_TIMEOUT_S))
            part.versions[name] = observed["version"]
            print(case, name, *("%s=%.4g" % pair for pair in part.add(case, name, figures(observed)).items()),
                  file=sys.stderr)


def disconnected(part: Part, case: str, name: str, role: str) -> str:
    return "%d of %d" % tuple(max(part.values(case, name, role + figure)) for figure in ("_disconnected", "_clients"))


def finite(value: float) -> str:
    return number(value) if math.isfinite(value) else "no writes"


def fault_table(part: Part, names: Sequence[str]) -> str:
    """Times are medians over the rounds, and counts are those of the worst round."""
    peers, rows = [name for name in PEERS if name in names], []
    for case in part.rounds:
        for name in names:
            gaps, gap = part.values(case, name, "gap_s"), part.median(case, name, "gap_s")
            rows.append([
                case, name, number(gap) + ("" if all(part.values(case, name, "resumed")) else " or more"),
                number(max(gaps)), *(number(gap / part.median(case, peer, "gap_s")) for peer in peers),
                finite(part.median(case, name, "normal_ms")), finite(part.median(case, name, "slowdown")),
                disconnected(part, case, name, "followers"), disconnected(part, case, name, "leader")])
    return table(["leader's fault", "system", "longest write gap, s", "in the worst round, s",
                  *("gap / " + peer for peer in peers), "normal write latency, ms", "latency in the fault / normal",
                  "disconnected at the followers", "disconnected at the leader"], rows)


def healthy_table(part: Part, names: Sequence[str]) -> str:
    return table(["system", "elections", "longest write gap, s", "median write latency, ms",
                  "disconnected at the followers", "disconnected at the leader"], [
        [name, "%d" % part.median(HEALTHY, name, "elections"), number(part.median(HEALTHY, name, "gap_s")),
         finite(part.median(HEALTHY, name, "latency_ms")), disconnected(part, HEALTHY, name, "followers"),
         disconnected(part, HEALTHY, name, "leader")] for name in names])
