"""Runs the contention workloads with the workers in bench/contention.

A worker process serves many rounds, so that a JVM stays warm, and opens a new session for each. In a round, the driver
and the worker exchange these lines on the worker's standard input and output:

    driver: PORT STYLE TASKS OPTIONS  OPTIONS are those of the row, and may be empty
    worker: ready                     it is connected
    driver: DEADLINE LAST_ITEM        start; stop at DEADLINE, or after an item with a number above LAST_ITEM
    worker: BEGIN END VALUE ...       three numbers for each call, after it has closed the session

Times are seconds of CLOCK_MONOTONIC. VALUE is the item's number or the counter's new value, or 0 for a call that was
abandoned at the end of the round. The path is /queue, /counter or /lock. In the style `lock`, which systems.py uses,
each task has its own session, a call acquires and releases the lock, and VALUE is 1.
"""
import collections
import contextlib
import dataclasses
import pathlib
import select
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple, Optional, Sequence

from peers import CURATOR_CLASS_PATH, ROOT, Zklua, die_with_parent, run
from releases import CURRENT
from results import Figures, Part

WORKERS = ROOT / "bench" / "contention"
PEERS = ("kazoo", "curator")
BACKLOG_MIN = 1000  # with fewer items, 64 tasks could empty the queue
REPLY_TIMEOUT_S = 120
# The peers that can work in each style. kazoo's LockingQueue holds one item for each handle, and Curator's
# DistributedQueue calls a consumer until it is closed.
STYLES = {"handle-per-task": PEERS, "each": ("curator",), "handle-per-call": ("kazoo",), "add": PEERS}


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    label: str
    style: str
    processes: int
    tasks: int  # in each process
    options: str = ""  # of c:queue, in Lua, such as `id = "a"`; only this checkout runs a row that has them

    @property
    def base(self) -> str:
        """The name of the row with one uncontended worker."""
        return "counter" if self.style == "add" else "queue"

    def applies_to(self, client: str) -> bool:
        if self.options:
            return client == "zklua"
        return client not in PEERS or client in STYLES[self.style]


ROWS = [
    Row("queue", "queue, 1 worker", "handle-per-task", 1, 1),
    Row("queue-call", "queue, 1 worker, a handle per call", "handle-per-call", 1, 1),
    Row("queue-8", "queue, 8 processes", "handle-per-task", 8, 1),
    Row("queue-8x8-each", "queue, 8 processes of 8 tasks, `each`", "each", 8, 8),
    Row("queue-8x8", "queue, 8 processes of 8 tasks, a handle per task", "handle-per-task", 8, 8),
    Row("queue-1x32", "queue, 1 process of 32 tasks, a handle per task", "handle-per-task", 1, 32),
    Row("counter", "counter, 1 worker", "add", 1, 1),
    Row("counter-1x32", "counter, 1 process of 32 tasks", "add", 1, 32),
    Row("counter-8", "counter, 8 processes", "add", 8, 1),
]


@dataclasses.dataclass(frozen=True)
class Settings:
    rounds: int = 3
    peer_rounds: int = 1  # their rounds take seconds to wind down
    seconds: float = 2
    backlog: int = BACKLOG_MIN  # the peers' queues are slower with a larger one


class Call(NamedTuple):
    begin: float
    end: float
    value: int


class Worker:
    def __init__(self, command: Sequence[object], name: str = "") -> None:
        self.name = name or "the worker " + " ".join(map(str, command))
        self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, preexec_fn=die_with_parent)

    def send(self, *words: object) -> None:
        print(*words, file=self.process.stdin, flush=True)

    def receive(self, timeout_s: float = REPLY_TIMEOUT_S) -> str:
        output = self.process.stdout
        line = str(output.readline()) if output and select.select([output], [], [], timeout_s)[0] else ""
        if not line:
            sys.exit("%s exited, or did not reply within %d s" % (self.name, timeout_s))
        return line

    def calls(self) -> list[Call]:
        words = self.receive().split()
        return [Call(float(begin), float(end), int(value))
                for begin, end, value in zip(words[::3], words[1::3], words[2::3])]

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


def fault(row: Row, values: list[int], stored: int, backlog: int) -> Optional[str]:
    """What is wrong with a round, if anything. `stored` is the counter's value or the queue's size afterwards."""
    repeated = [value for value, count in collections.Counter(values).items() if count > 1]
    if repeated:
        return "%d was returned more than once" % repeated[0]
    if row.style == "add":
        return None if stored == len(values) else "the counter is %d after %d adds" % (stored, len(values))
    if stored != backlog - len(values):
        return "%d of %d items are left after %d were acknowledged" % (stored, backlog, len(values))
    return None


def figures(processes: list[list[Call]], start: float, end: float, requests: int) -> Figures:
    """Rate and share count the calls that were complete at `end`; the other figures include the later ones."""
    calls = [call for process in processes for call in process]
    counts = [sum(1 for call in process if call.value and call.end <= end) for process in processes]
    return {"rate": sum(counts) / (end - start),
            "slowest_ms": 1000 * max(call.end - call.begin for call in calls),
            "share": min(counts) * len(counts) / max(sum(counts), 1),
            "requests": requests / max(sum(1 for call in calls if call.value), 1)}


def fixture(port: int, backlog: int, action: str, recipe: str, client: str) -> str:
    return str(run([CURRENT.executable, WORKERS / "fixture.lua", "127.0.0.1:%d" % port, backlog, action, recipe,
                    client if client in PEERS else "zklua"]))


def run_round(row: Row, client: str, workers: list[Worker], settings: Settings) -> Figures:
    server, workers, last_item = Zklua(CURRENT.build), workers[:row.processes], settings.backlog // 2

    def received() -> int:
        return int(server.status(r"Received: (\d+)"))

    try:
        server.start()
        fixture(server.port, settings.backlog, "prepare", row.base, client)
        for worker in workers:
            worker.send(server.port, row.style, row.tasks, row.options)
        for worker in workers:
            worker.receive()
        before, start = received(), time.monotonic()
        for worker in workers:
            worker.send(start + settings.seconds, last_item)
        processes = [worker.calls() for worker in workers]
        requests = received() - before
        stored = int(fixture(server.port, settings.backlog, "read", row.base, client))
    finally:
        server.stop()
    calls = [call for process in processes for call in process]
    wrong = fault(row, [call.value for call in calls if call.value], stored, settings.backlog)
    if wrong:
        sys.exit("wrong result of %s in the row %s: %s" % (client, row.name, wrong))
    beyond = [call.end for call in calls if row.base == "queue" and call.value > last_item]
    return figures(processes, start, min([start + settings.seconds, *beyond]), requests)


def peer_command(peer: str, stack: contextlib.ExitStack) -> Sequence[object]:
    if peer != "curator":
        return [sys.executable, WORKERS / (peer + "_worker.py")]
    classes = stack.enter_context(tempfile.TemporaryDirectory(prefix="zklua-bench-"))
    run(["javac", "-cp", CURATOR_CLASS_PATH, "-d", classes, WORKERS / "CuratorWorker.java"])
    return ["java", "-cp", "%s:%s" % (classes, CURATOR_CLASS_PATH), "CuratorWorker"]


def measure(part: Part, stack: contextlib.ExitStack, executables: dict[str, pathlib.Path], peers: Sequence[str],
            settings: Settings, rows: Sequence[Row] = ROWS) -> None:
    """Adds the rounds to `part`. Each round goes through all rows, so that drift affects them alike."""
    part.settings.update(dataclasses.asdict(settings), rows=[
        {"name": row.name, "label": row.label, "base": row.base, "processes": row.processes} for row in rows])
    commands: dict[str, Sequence[object]] = {
        client: [executable, WORKERS / "zklua_worker.lua"] for client, executable in executables.items()}
    commands.update({peer: peer_command(peer, stack) for peer in peers})
    workers: dict[str, list[Worker]] = collections.defaultdict(list)
    for client, command in commands.items():
        for _ in range(max(row.processes for row in rows)):
            workers[client].append(Worker(command))
            stack.callback(workers[client][-1].stop)
    for row in rows:
        if "curator" in peers and row.applies_to("curator"):
            run_round(row, "curator", workers["curator"], settings)  # for the JIT compiler
    for number in range(max(settings.rounds, settings.peer_rounds)):
        for row in rows:
            for client in commands:
                if row.applies_to(client) and number < (settings.peer_rounds if client in PEERS else settings.rounds):
                    part.add(row.name, client, run_round(row, client, workers[client], settings))
