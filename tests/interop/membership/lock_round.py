"""One fault in an ensemble whose members have lock holders, each with a rival at another member."""
import asyncio
import itertools
import signal
import time

import faults
import members
from client import PORT
from contenders import duration, intersect, until
from ensemble import Failure
from network import host
from server import SYNC_LIMIT

KINDS = ("silent", "deaf", "mute", "closed", "closed_here", "closed_there", "reset", "kill", "stop")
TARGETS = ("leader", "follower", "observer", "minority")
HABITS = ("idle", "reads always", "reads after the fault")
# Session timeouts in ticks. By default, a server grants 2 to 20.
SHORTEST, SHORT, LONG, LONGEST = 2, (3, 4), (5, 5, 5, 5, 5, 6, 6, 7, 10, 20), 20
READS_PER_TIMEOUT = 12


def inject(ensemble, kind, victims):
    others = [number for number in ensemble.servers if number not in victims]
    if kind == "kill":
        for number in victims:
            ensemble.servers[number].kill()
    elif kind == "stop":
        for number in victims:
            ensemble.servers[number].signal(signal.SIGSTOP)
    elif kind == "deaf":
        ensemble.network.drop(itertools.product(others, victims))
    elif kind == "mute":
        ensemble.network.drop(itertools.product(victims, others))
    else:
        faults.split(ensemble, victims)  # also drops the resets, so each end is closed separately
        if kind == "reset":
            ensemble.network.reject(others, victims)
        here, there = [(one, others) for one in victims], [(one, victims) for one in others]
        ends = {"silent": [], "closed": here + there, "closed_here": here, "closed_there": there, "reset": there}[kind]
        if ends and not any([ensemble.network.abort(*end) for end in ends]):
            raise Failure("`ss --kill` closed no connection: it needs a kernel with CONFIG_INET_DIAG_DESTROY")


class Lock:
    def __init__(self, library, server, role, timeout_ms, habit, mode, address=None):
        self.library, self.server, self.role = library, server, role
        self.timeout_ms, self.habit, self.mode = timeout_ms, habit, mode
        self.holder, self.rival = library.open(address or f"{host(server)}:{PORT}", timeout_ms), None
        self.path = f"/{library.name}-{self.holder}"
        library.send("acquire", self.holder, self.path)

    def __str__(self):
        return (f"{self.path} at {self.role} {self.server}, timeout {self.timeout_ms} ms, {self.habit}"
                + ("" if self.habit == "idle" else f" ({self.mode})"))

    def read(self, delay_ms):
        self.library.send("read", self.holder, delay_ms, self.timeout_ms // READS_PER_TIMEOUT, self.mode)

    def beliefs(self, session):
        return self.library.beliefs[session, self.path]

    def is_held(self):
        return self.library.holds(self.holder, self.path)

    def changed_hands(self):
        return bool(self.beliefs(self.rival))

    def gap(self):
        """Seconds from the end of the holder's belief to the start of the rival's."""
        taken = self.beliefs(self.rival)[0][0]
        return taken - max(end for start, end in self.beliefs(self.holder) if start < taken)

    def overlaps(self, now, server_stalls):
        """Yields the start and end of each period with two holders, and the seconds for which the holder or its
        server was stalled when it should have noticed. No timeout protects a process that does not run."""
        for start, end in intersect(intersect(self.beliefs(self.holder), self.beliefs(self.rival)), [(0, now)]):
            window = [(start - self.timeout_ms / 3000, end)]
            yield start, end, duration(intersect(self.library.stalls + server_stalls, window))


class Round:
    def __init__(self, ensemble, libraries, random, leader, kind, target):
        self.ensemble, self.libraries, self.random, self.kind = ensemble, libraries, random, kind
        self.tick_ms, self.voters = ensemble.servers[leader].tick_ms, members.voters(ensemble.members)
        self.roles = {number: "leader" if number == leader else "follower" if number in self.voters else "observer"
                      for number in ensemble.servers}
        followers = sorted((number for number in self.voters if number != leader),
                           key=lambda number: (ensemble.servers[number].is_apache, random.random()))
        observers = [number for number in ensemble.servers if number not in self.voters]
        self.victims = {"leader": [leader], "follower": followers[:1], "observer": observers,
                        "minority": [leader, *followers[:len(self.voters) // 2 - 1], *observers]}[target]
        self.timeouts = [ticks * self.tick_ms for ticks in (SHORTEST, random.choice(SHORT), random.choice(LONG))]
        self.locks, self.rivals, self.exposed, self.taken, self.start, self.end = [], {}, [], [], None, None

    def must_change_hands(self, lock):
        return lock.server in self.victims

    def add_holders(self):
        """The victims share one holder of each kind, and the other members a few."""
        servers = [number for number, server in self.ensemble.servers.items() if not server.is_apache]
        kinds = list(itertools.product(self.libraries, self.timeouts, HABITS))
        for is_victim, count in (True, len(kinds)), (False, 4):
            group = [number for number in servers if (number in self.victims) == is_victim]
            for server, (library, timeout, habit) in zip(itertools.cycle(group), self.random.sample(kinds, count)):
                # kazoo restarts its timeout with every request that it sends, and a stopped server cannot close.
                never_notices = library.name == "kazoo" and self.kind == "stop" and is_victim
                mode = "pipelined" if self.random.random() < 0.5 and not never_notices else "blocking"
                self.locks.append(Lock(library, server, self.roles[server], timeout, habit, mode))

    def add_rival(self, lock):
        server = self.random.choice([number for number in self.voters if number not in (lock.server, *self.victims)])
        if (lock.library, server) not in self.rivals:
            self.rivals[lock.library, server] = lock.library.open(f"{host(server)}:{PORT}", LONGEST * self.tick_ms)
        lock.rival = self.rivals[lock.library, server]
        lock.library.send("acquire", lock.rival, lock.path)

    async def play(self, is_brief):
        """A brief fault ends at a random time, and another one when the victims' locks have changed hands."""
        tick, longest = self.tick_ms / 1000, max(self.timeouts) / 1000
        self.add_holders()
        await until(lambda: all(lock.beliefs(lock.holder) for lock in self.locks), 30)
        for lock in self.locks:
            self.add_rival(lock)
            if lock.habit == "reads always":
                lock.read(self.random.randrange(self.tick_ms // 2))
        await asyncio.sleep(tick / 2 + self.random.uniform(0, longest / 3))  # any phase of the clients' pings

        self.exposed = [lock for lock in self.locks
                        if lock.server in self.victims and lock.is_held() and not lock.changed_hands()]
        self.start = time.monotonic()
        inject(self.ensemble, self.kind, self.victims)
        for lock in self.locks:
            if lock.habit == "reads after the fault":
                lock.read(self.random.randrange(lock.timeout_ms // 2))
        if is_brief or not self.exposed:
            await asyncio.sleep(self.random.uniform(0.5, SYNC_LIMIT + 2) * tick)
        else:
            await until(lambda: all(lock.changed_hands() and not lock.is_held() for lock in self.exposed),
                        4 * SYNC_LIMIT * tick + longest)
        self.taken = [lock for lock in self.exposed if lock.changed_hands()]
        await self.finish()

    async def finish(self):
        """Ends the fault, and then the sessions."""
        await self.ensemble.settle()
        await asyncio.sleep(self.tick_ms / 1000)  # holders reconnect, and must not resume a session that has expired

        self.end = time.monotonic()
        for library in self.libraries:
            await library.flush()
        for lock in self.locks:
            lock.library.send("close", lock.holder)
        for (library, _), session in self.rivals.items():
            library.send("close", session)

    def summary(self):
        return f"{len(self.taken)} of {len(self.exposed)} locks changed hands"
