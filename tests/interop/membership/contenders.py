"""A process with many sessions of one client library, and the times at which they believed that they held a lock.

The process reads these lines, with times in milliseconds:
    open SESSION ADDRESS TIMEOUT
    acquire SESSION PATH
    read SESSION DELAY INTERVAL pipelined|blocking     until the session is closed
    write SESSION INTERVAL                             the same, and waits for each reply
    close SESSION
    echo WORD
It prints these, each after the time of CLOCK_MONOTONIC in nanoseconds:
    holds|lost SESSION PATH
    wrote|expired SESSION
    stalled NANOSECONDS                                a sleeping thread woke so much too late
    echo WORD
"""
import asyncio
import itertools
import math
import time
from collections import defaultdict

from ensemble import Failure
from server import apache_class_path

JARS = ("slf4j-simple slf4j-api guava netty-all snappy-java metrics-core curator-client curator-framework "
        "curator-recipes").split()
COMMANDS = {
    "kazoo": ["/usr/bin/python3", "-B", "tests/interop/peers/kazoo_contenders.py"],
    "Curator": ["java", "-Xmx256m", "-Xmn16m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-Dzookeeper.sasl.client=false",
                "-cp", ":".join([apache_class_path(), *(f"/usr/share/java/{name}.jar" for name in JARS)]),
                "tests/interop/peers/CuratorContenders.java"],
}


async def until(condition, seconds, step=0.05):
    """Returns whether the condition became true in time."""
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        await asyncio.sleep(step)
    return condition()


def intersect(these, those):
    """The intersections of two lists of periods. A period is a start and an end."""
    pairs = ((max(this[0], that[0]), min(this[1], that[1])) for this in these for that in those)
    return [(start, end) for start, end in pairs if start < end]


def duration(periods):
    """The time that at least one of the periods covers."""
    total, reached = 0, -math.inf
    for start, end in sorted(periods):
        total, reached = total + max(0, end - max(start, reached)), max(reached, end)
    return total


class Contenders:
    def __init__(self, name):
        self.name, self.numbers, self.process, self.listener = name, itertools.count(1), None, None
        self.beliefs, self.stalls, self.echoed = defaultdict(list), [], 0
        self.writes, self.expiries = defaultdict(list), {}

    async def start(self):
        pipe = asyncio.subprocess.PIPE
        self.process = await asyncio.create_subprocess_exec(*COMMANDS[self.name], stdin=pipe, stdout=pipe)
        self.listener = asyncio.create_task(self.listen())
        await self.flush()

    async def stop(self):
        if self.process and self.process.returncode is None:
            self.process.kill()
            await self.process.wait()

    async def listen(self):
        async for line in self.process.stdout:
            stamp, event, *words = line.decode().split()
            now = int(stamp) / 1e9
            if event == "echo":
                self.echoed = int(words[0])
            elif event == "stalled":
                self.stalls.append((now - int(words[0]) / 1e9, now))
            elif event == "wrote":
                self.writes[words[0]].append(now)
            elif event == "expired":
                self.expiries.setdefault(words[0], now)
            elif event == "holds" and not self.holds(*words):
                self.beliefs[tuple(words)].append([now, math.inf])
            elif event == "lost" and self.holds(*words):
                self.beliefs[tuple(words)][-1][1] = now

    def holds(self, session, path):
        return any(end == math.inf for _, end in self.beliefs[session, path])

    def send(self, *words):
        self.process.stdin.write(" ".join(map(str, words)).encode() + b"\n")

    def open(self, address, timeout_ms):
        session = str(next(self.numbers))
        self.send("open", session, address, timeout_ms)
        return session

    async def flush(self):
        """Waits until all earlier events have arrived."""
        number = next(self.numbers)
        self.send("echo", number)
        await until(lambda: self.echoed >= number or self.listener.done(), 120)
        if self.echoed < number:
            raise Failure(f"the {self.name} process does not respond; `tools/setup apache` installs its packages")
