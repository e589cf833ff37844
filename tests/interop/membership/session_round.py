"""One fault of one member, in which every client can reach a quorum: it must keep its session, and its wait is bounded.

README.md derives the bound and the exceptions. Each client also holds a lock, which is judged as in any round.
"""
import asyncio
import itertools
import math
import time

import lock_round
from balancer import Balancer
from client import PORT
from contenders import duration, intersect, until
from ensemble import Failure
from lock_round import Lock, Round, inject
from network import ELECTION_PORT, QUORUM_PORT, host
from server import SYNC_LIMIT

PORTS = {"quorum": QUORUM_PORT, "election": ELECTION_PORT}
KINDS = (*lock_round.KINDS, *(f"{port}_{action}" for port in PORTS for action in ("dropped", "reset")))
TARGETS = ("leader", "follower", "observer")
NOTICED_AT_ONCE = ("closed", "closed_here", "kill", "quorum_reset", "election_dropped", "election_reset")
ALL, NEXT, AGAIN = ROUTES = ("all addresses", "balancer, healthy first", "balancer, faulty first")
# These are in seconds. The clients' pauses do not depend on tickTime, so the rule is stated for its default.
TICK, FAILOVER_DELAY, SHORT, LONG, JAVA_PAUSE_MAX, WRITE_INTERVAL = 2, 1, 6, 30, 2, 0.25
PATIENCE = 60  # for a step before the fault


def wait_max(kind, target, timeout):
    """The seconds within which a write must succeed."""
    notice = (math.inf if kind == "stop" else 0 if kind in NOTICED_AT_ONCE
              else FAILOVER_DELAY + TICK if target == "leader" else SYNC_LIMIT * TICK)
    leave, election = min(notice + TICK, 2 * timeout / 3), TICK
    return leave + election + 2 * JAVA_PAUSE_MAX


class Session(Lock):
    def __init__(self, library, address, balancer, route, server, role, timeout, habit):
        super().__init__(library, server, role, 1000 * timeout, habit, None, address)
        self.balancer, self.route, self.timeout, self.began_writing = balancer, route, timeout, None

    def __str__(self):
        return (f"{self.path}, {self.route}" + (f", at {self.role} {self.server}" if self.server else "")
                + f", timeout {self.timeout} s, {self.habit}")

    def write(self):
        if self.began_writing is None:
            self.began_writing = time.monotonic()
            self.library.send("write", self.holder, int(1000 * WRITE_INTERVAL))

    def writes(self):
        return self.library.writes[self.holder]

    def expired(self):
        """When the client learned of it, or inf."""
        return self.library.expiries.get(self.holder, math.inf)

    def longest_wait(self, start, end):
        """The longest period without an acknowledged write, between `start` and `end`."""
        start, end = max(start, self.began_writing), min(end, self.expired())
        times = [start, *(one for one in self.writes() if start < one < end), max(start, end)]
        return max(zip(times, times[1:]), key=lambda period: period[1] - period[0])

    def lateness(self):
        """By how much it missed its session: the rival got the lock when that expired. At most a tick is assumed."""
        taken = [start for start, _ in self.beliefs(self.rival) if start < self.expired()]
        return min([TICK, *(self.expired() - start for start in taken)])


class SessionRound(Round):
    def __init__(self, ensemble, libraries, random, leader, kind, target):
        super().__init__(ensemble, libraries, random, leader, kind, target)
        self.target, self.victim, self.healed = target, self.victims[0], None

    def must_change_hands(self, lock):
        return False

    def is_covered(self, session):
        """Whether the rule applies. An attempt at the faulty member costs a whole timeout if that is stopped, and else
        one pause. With a short timeout, the Java client can afford the pause only if a new leader restarts it."""
        if self.ensemble.servers[self.victim].is_old or session.route == AGAIN and self.kind == "stop":
            return False
        return (session.route, session.library.name, session.timeout) != (AGAIN, "Curator", SHORT) \
            or self.target == "leader"

    def misses(self, session, stalls):
        """Yields each violation of the rule, and whether the processes were stalled for long enough to explain it."""
        def stalled(start, end):
            return duration(intersect(session.library.stalls + stalls, [(start, end)]))
        (start, end), expired = session.longest_wait(self.start, self.healed), session.expired()
        bound = wait_max(self.kind, self.target, session.timeout)
        if expired < self.end:
            seconds = stalled(min(self.start, expired) - session.timeout / 3, expired)
            left = session.beliefs(session.holder)[0][1] - self.start
            attempts = "".join(f"tried {server} after {when - self.start:.1f} s, "
                               for when, server in getattr(session.balancer, "attempts", ())
                               if self.start < when < expired)
            yield (f"disconnected {left:.1f} s after the fault, {attempts}lost its session after "
                   f"{expired - self.start:.1f} s; stalled for {seconds:.3f} s",
                   left < 0 or seconds >= session.lateness())
        if end - start > bound:
            seconds = stalled(start, end)
            yield (f"waited for {end - start:.1f} s, more than {bound:.0f} s; stalled for {seconds:.3f} s",
                   seconds >= end - start - bound)

    async def add_session(self, library, route, server, timeout, habit):
        if route == ALL:
            server, balancer = None, None
            address = ",".join(f"{host(number)}:{PORT}" for number in self.ensemble.servers)
        else:
            balancer = Balancer(itertools.repeat(server))
            address = await balancer.start()
        self.locks.append(Session(library, address, balancer, route, server, self.roles.get(server), timeout, habit))

    async def add_sessions(self):
        """The faulty member gets a client of each kind, and the others a few. With all addresses, a client chooses."""
        others = [number for number in self.ensemble.servers if number != self.victim]
        shapes = (SHORT, "idle"), (SHORT, "writes"), (LONG, "writes")
        for library, route, shape in itertools.product(self.libraries, ROUTES, shapes):
            await self.add_session(library, route, self.victim, *shape)
            if route != NEXT and shape[0] == SHORT:
                await self.add_session(library, route, self.random.choice(others), *shape)

    def inject(self):
        """From now on, each balancer takes the members in turn."""
        numbers = list(self.ensemble.servers)
        for session in self.locks:
            if session.balancer:
                first = numbers.index(self.victim) + (session.route == NEXT)
                session.balancer.servers = itertools.islice(itertools.cycle(numbers), first, None)
        port, _, action = self.kind.partition("_")
        if port in PORTS:
            numbers.remove(self.victim)
            self.ensemble.network.block_port(self.victim, numbers, PORTS[port], resets=action == "reset")
        else:
            inject(self.ensemble, self.kind, self.victims)

    async def play(self, _):
        """The fault outlasts the longest wait that is allowed. Then each client must write, still during the fault."""
        await self.add_sessions()
        if not await until(lambda: all(session.beliefs(session.holder) for session in self.locks), PATIENCE):
            raise Failure("a client did not get its lock before the fault")
        for session in self.locks:
            self.add_rival(session)
            if session.habit == "writes":
                session.write()
        await asyncio.sleep(self.random.uniform(1, 2) * SHORT / 3)  # any phase of the clients' pings

        self.start, bound = time.monotonic(), wait_max(self.kind, self.target, LONG)
        self.inject()
        await asyncio.sleep(bound)
        probed = time.monotonic()
        for session in self.locks:
            session.write()
        await until(lambda: all(session.expired() < math.inf or max(session.writes(), default=0) > probed
                                for session in self.locks if self.is_covered(session)), bound + TICK)
        self.healed = time.monotonic()
        await self.finish()
        for session in self.locks:
            if session.balancer:
                session.balancer.listener.close()

    def summary(self):
        kept = [session.expired() > self.end for session in self.locks if self.is_covered(session)]
        return f"{sum(kept)} of {len(kept)} sessions kept" if kept else "an older member, so only locks are judged"
