"""One fault in an ensemble whose faulty members have zklua's holders at work, each with a rival elsewhere."""
import asyncio
import contextlib
import itertools
import math
import time
from types import SimpleNamespace

from client import Client, Lost, Refused
from contenders import intersect, until
from ensemble import Failure
from lock_round import Lock, Round, inject
from server import INIT_LIMIT, SESSION_MAX_MS, SYNC_LIMIT
from workers import KINDS

STEADY, NEW = "steady", "has just taken over"
# Session timeouts in ticks. With the default tickTime, the first is zklua's default.
USUAL, SHORT = 15, (2, 3, 5, 10)
SHORTEST_MS = 3000   # a third of it must exceed half a tick, also if a busy leader pings late
PATIENCE = 60        # seconds for a step before the fault
LATEST_FAULT = 0.35  # ticks after a ping, so that the fault is in effect before the next one
numbers = itertools.count(1)


class Work(Lock):
    """A lock whose holder is judged by its running work, and not by what it believes."""

    def __init__(self, workers, kind, server, role, timeout_ms, habit):
        self.library = SimpleNamespace(name=kind, stalls=workers.stalls)
        self.server, self.role, self.timeout_ms, self.habit = server, role, timeout_ms, habit
        self.path, self.holder, self.rival = f"/{kind}-{next(numbers)}", None, None

    def __str__(self):
        return f"{self.path} at {self.role} {self.server}, timeout {self.timeout_ms} ms, {self.habit}"

    def beliefs(self, worker):
        return worker.periods[self.path]

    def is_held(self):
        return any(end == math.inf for _, end in self.beliefs(self.holder))


class WorkRound(Round):
    def __init__(self, ensemble, workers, random, leader, kind, target):
        super().__init__(ensemble, (), random, leader, kind, target)
        self.workers, self.leader, self.started, self.unreported = workers, leader, [], 0
        self.others = [number for number in self.voters if number not in self.victims]
        shapes, servers = itertools.product(KINDS, (STEADY, NEW), (False, True)), itertools.cycle(self.victims)
        for (name, habit, is_short), server in zip(shapes, servers):
            timeout_ms = max(SHORTEST_MS, self.tick_ms * (random.choice(SHORT) if is_short else USUAL))
            self.locks.append(Work(workers, name, server, self.roles[server], timeout_ms, habit))
        self.new = [lock for lock in self.locks if lock.habit == NEW]
        self.longest = max(lock.timeout_ms for lock in self.locks) / 1000

    def must_change_hands(self, lock):
        """A standby with a stale lease delays its work, and so may not have started before the fault."""
        return lock in self.exposed

    def acquire(self, locks):
        self.started.append(self.workers.acquire([lock.path for lock in locks], self.others, SESSION_MAX_MS))
        return self.started[-1]

    async def wait_for_queues(self, length):
        """Waits until each steady holder's lock has `length` contenders, and each other lock one more. On a busy
        machine, a holder with a short timeout can give up before the fault."""
        deadline = time.monotonic() + PATIENCE
        missing = {lock: length + (lock.habit == NEW) for lock in self.locks}
        while missing and time.monotonic() < deadline:
            with Client(5) as client, contextlib.suppress(Lost):
                await client.connect(self.leader)
                while missing and time.monotonic() < deadline:
                    for lock, count in list(missing.items()):
                        with contextlib.suppress(Refused):  # the path does not exist yet
                            if not lock.holder.runs() or len(await client.children(lock.path)) >= count:
                                del missing[lock]
                    await asyncio.sleep(0.1 if missing else 0)
                await client.close()
            await asyncio.sleep(0.1 if missing else 0)
        if missing:
            raise Failure(f"a contender is missing for {next(iter(missing))}; see holders.log")

    async def start_holder(self, lock, due):
        """A steady holder starts at any phase of its renewals. A standby will have been silent for most of its ping
        interval when the leader next pings after the time `due`."""
        timeout = lock.timeout_ms / 1000
        if lock.habit == STEADY:
            delay = self.random.uniform(0, timeout / 10)
        else:
            intervals = self.longest // timeout - self.random.uniform(0.02, 0.1)
            delay = due + self.tick_ms / 2000 - intervals * timeout / 3 - time.monotonic()
        await asyncio.sleep(delay)
        lock.holder = self.workers.work(lock.library.name, lock.path, lock.server, lock.timeout_ms)
        self.started.append(lock.holder)

    async def prepare(self):
        """Returns when the standbys have taken over. A member reports its clients only in its reply to the leader's
        ping, every half tick. If the machine is fast enough, it has not reported their latest requests yet."""
        tick = self.tick_ms / 1000
        predecessor = self.acquire(self.new)
        if not await until(lambda: all(lock.beliefs(predecessor) for lock in self.new), PATIENCE):
            raise Failure("the first holder did not get its locks; see holders.log")
        due = time.monotonic() + self.longest / 3 - tick / 2
        await asyncio.gather(*(self.start_holder(lock, due) for lock in self.locks))
        await self.wait_for_queues(1)
        rival = self.acquire(self.locks)
        for lock in self.locks:
            lock.rival = rival
        await self.wait_for_queues(2)

        await asyncio.sleep(due - time.monotonic())
        pinged = await self.ensemble.network.next_ping(self.victims[0], SYNC_LIMIT * tick)
        predecessor.process.terminate()  # closes its session

        def is_ready():
            waiting = sum(lock.holder.runs() and not lock.beliefs(lock.holder) for lock in self.new)
            return waiting == 0 or 2 * waiting < len(self.new) and time.monotonic() > pinged + LATEST_FAULT * tick

        if not await until(is_ready, PATIENCE, step=0.01):
            raise Failure("most standbys did not take over; see holders.log")
        await asyncio.sleep(pinged + self.random.uniform(0, LATEST_FAULT) * tick - time.monotonic())
        return pinged

    async def play(self, _):
        """The fault lasts until the locks have changed hands, and all work has stopped."""
        tick = self.tick_ms / 1000
        try:
            pinged = await self.prepare()
            self.start = time.monotonic()
            inject(self.ensemble, self.kind, self.victims)
            is_unreported = time.monotonic() < pinged + tick / 2
            await until(lambda: all(lock.changed_hands() and not lock.is_held() for lock in self.locks),
                        (4 * SYNC_LIMIT + 4 * INIT_LIMIT) * tick + self.longest)  # a failed election takes initLimit
            self.end = time.monotonic()
            fault = [(self.start, self.end)]
            self.exposed = [lock for lock in self.locks if intersect(lock.beliefs(lock.holder), fault)]
            self.taken = [lock for lock in self.exposed if lock.changed_hands()]
            self.unreported = is_unreported * sum(lock.habit == NEW for lock in self.taken)
            rival = self.locks[0].rival
            rival.process.terminate()  # its session must not expire during the next fault; see StaticEnsemble
            await until(lambda: not rival.runs(), 5)
        finally:
            for worker in self.started:
                worker.kill()
