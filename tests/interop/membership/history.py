"""What the clients saw, and the checks of it.

All clients use one register. Each write also appends its unique value to a log, in the same transaction. The final
log therefore gives the order of all writes, including those whose reply was lost, and checking linearizability needs
no search: version N of the register is entry N of the log.
"""
from bisect import bisect_left
from collections import defaultdict
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Optional


@dataclass
class Operation:
    kind: str                      # "write", or "read" for sync + read
    server: int
    start: float
    end: Optional[float] = None    # None: the outcome is unknown
    value: Optional[str] = None
    expected: int = -1             # the version that a conditional write requires
    version: Optional[int] = None  # written or read; None with an end: the condition failed
    zxid: int = 0

    @property
    def epoch(self):
        return self.zxid >> 32

    def __str__(self):
        return (f"{self.kind} of {self.value} at server {self.server} "
                f"(from {self.start:.3f} s, version {self.version}, zxid {self.zxid:#x})")


@dataclass
class History:
    apache: frozenset = frozenset()                                  # ids
    operations: list = field(default_factory=list)
    leaders: dict = field(default_factory=lambda: defaultdict(set))  # epoch -> the servers that said they lead it
    logs: dict = field(default_factory=dict)                         # server -> its values at the end, in order

    @property
    def log(self):
        return max(self.logs.values(), key=len)

    def answered(self, kind):
        return [one for one in self.operations if one.kind == kind and one.version is not None]

    def under_zklua(self, read):
        """Whether the server and its leader were zklua's. A connection does not outlive its epoch."""
        leaders = self.leaders.get(read.epoch)
        return not self.apache or bool(leaders) and self.apache.isdisjoint({read.server, *leaders})


def highest_before(events):
    """From (time, number) pairs, makes a function that returns the highest number before a time, or 0."""
    events = sorted(events)
    times, highest = [time for time, _ in events], [0, *accumulate((number for _, number in events), max)]
    return lambda time: highest[bisect_left(times, time)]


def known_version(history):
    return highest_before((one.end, one.version) for one in history.operations if one.version is not None)


def lost_writes(history):
    log = history.log
    for server, own in history.logs.items():
        if own != log:
            yield f"server {server} ends with another log: {len(own)} entries, and the longest has {len(log)}"
    for write in history.answered("write"):
        if log[write.version - 1:write.version] != [write.value]:
            yield f"the acknowledged {write} is not at its place in the final log"


def two_leaders(history):
    for epoch, servers in history.leaders.items():
        if len(servers) > 1:
            yield f"servers {sorted(servers)} led epoch {epoch}"
    writes, by_zxid = history.answered("write"), {}
    known_epoch = highest_before((write.end, write.epoch) for write in writes)
    for write in writes:
        if by_zxid.setdefault(write.zxid, write) is not write:
            yield f"the {write} has the zxid of the {by_zxid[write.zxid]}"
        if write.epoch < known_epoch(write.start):
            yield f"the {write} began after epoch {known_epoch(write.start)} had acknowledged a write"


def unordered_writes(history):
    log, known = history.log, known_version(history)
    versions = {value: version for version, value in enumerate(log, 1)}
    writes = [one for one in history.operations if one.kind == "write"]
    if len(versions) < len(log) or not versions.keys() <= {write.value for write in writes}:
        yield "the log has a value twice, or one that no client wrote"
    begun = highest_before((write.start, versions.get(write.value, 0)) for write in writes)
    for write in writes:
        version = versions.get(write.value)
        if write.end is not None and write.version is None:
            if version:
                yield f"the refused {write} is in the log"
            elif known(write.start) == write.expected == begun(write.end):
                yield f"the {write} was refused, although the version was {write.expected} throughout"
        elif version and version <= known(write.start):
            yield f"the {write} is entry {version}, but began after version {known(write.start)} was seen"
        elif version and write.expected not in (-1, version - 1):
            yield f"the {write} is entry {version}, but required version {write.expected}"


def stale_reads(history):
    known = known_version(history)
    return [read for read in history.answered("read") if read.version < known(read.start)]


def wrong_reads(history):
    values = ["", *history.log]
    for read in history.answered("read"):
        if values[read.version:read.version + 1] != [read.value]:
            yield f"the {read} returned a value that the final log does not have at that version"
    for read in stale_reads(history):
        if history.under_zklua(read):
            yield f"the {read} began after a later version was seen"


CHECKS = {
    "no acknowledged write is lost": lost_writes,
    "no two leaders acknowledge": two_leaders,
    "writes are linearizable": unordered_writes,
    "sync + read is linearizable": wrong_reads,
}


def check(history):
    """Returns the violations of each check."""
    return {name: list(find(history)) for name, find in CHECKS.items()}


def longest_gap(history, start, end):
    """The longest time between `start` and `end` in which no write was acknowledged."""
    times = sorted([start, end, *(write.end for write in history.answered("write") if start < write.end < end)])
    return max(later - earlier for earlier, later in zip(times, times[1:]))
