"""Checks that no lock has two holders while members of real ensembles fail: no kazoo Lock or Curator LeaderLatch, or
with --work, no lock under which zklua runs a function or a command. With --sessions, also checks that a client that
can reach a quorum keeps its session, and that its wait is bounded.

Exits with status 1 if a check failed, if too few locks changed hands, or if an ensemble did not recover. It then keeps
the servers' files.
"""
import argparse
import asyncio
import itertools
import math
import os
import random
import re
import subprocess
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path

import network
import session_round
import workers
from contenders import COMMANDS, Contenders
from ensemble import Ensemble, StaticEnsemble
from lock_round import KINDS, TARGETS, Round
from main import execute
from members import Member
from server import Server, StaticServer, apache_command
from session_round import SessionRound
from work_round import WorkRound

TICK_MIN = 600  # kazoo may wait 400 ms for each ping, which must be at most a third of the shortest session
WORK_TICK_MIN = 200
SESSION_TICK = 1000 * session_round.TICK
EPILOG = """\
A fault is named KIND-TARGET. The target is the leader, a follower, the observer, or (except with --sessions) a
minority that includes the leader. The kinds are:
  silent, deaf, mute                 packets between members are dropped: both ways, to the target, or from it
  closed, closed_here, closed_there  like silent, and connections are closed: at both ends, the target, or its peers
  reset                              like closed_there, and the peers' new connections to the target fail at once,
                                     so they elect without delay
  kill, stop                         `kill -9`, SIGSTOP
  quorum_dropped, quorum_reset,      only with --sessions: that port is blocked between the target and its peers
  election_dropped, election_reset

examples:
  tools/lock_faults 500                         # about 15 minutes
  tools/lock_faults 16 --tick 2000              # ZooKeeper's usual tickTime
  tools/lock_faults 20 --only 'closed.*leader'  # the three closed kinds, at the leader
  tools/lock_faults --sessions                  # about 4 minutes
  tools/lock_faults --work apache --tick 2000   # about 7 minutes; set ZKLUA_LEASE_RENEWAL=sync to see it fail

If a result is `inconclusive`, repeat that fault with fewer --ensembles or a longer --tick.
It needs `tools/build`, `tools/setup apache`, permission to create user namespaces, and a kernel that supports
`ss --kill`. tests/interop/membership/README.md explains the methods, the bound and its exceptions.
"""


def old_executable(text):
    """The executable of the last release, which is built if necessary, or the one at a path."""
    listed = Path("tests/package/releases/list.lua").read_text()
    version, commit = re.findall(r'version = "([^"]+)", commit = "(\w+)"', listed)[-1]
    if text == version and subprocess.run(["tools/build_release", commit]).returncode == 0:
        return os.path.abspath(f"build/releases/{commit}/source/build/zklua")
    if not os.path.isfile(text) or not os.access(text, os.X_OK):
        raise argparse.ArgumentTypeError(f"expected an executable, or release {version} if it can be built, not {text}")
    return os.path.abspath(text)


def parse_options():
    parser = argparse.ArgumentParser(prog="tools/lock_faults", description=__doc__, epilog=EPILOG,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("faults", type=int, nargs="?", help="the number of faults (default: one of each)")
    add("--only", type=re.compile, default="", metavar="REGEX", help="inject only the faults whose name matches")
    add("--ensembles", type=int, default=6, metavar="N", help="how many run in parallel, 1 to 20 (default 6)")
    add("--tick", type=int, metavar="MS", help=f"tickTime (default and minimum {TICK_MIN}; with --work, at least "
        f"{WORK_TICK_MIN}; with --sessions, always {SESSION_TICK})")
    servers = parser.add_mutually_exclusive_group().add_argument
    servers("--apache-leader", action="store_true",
            help="run Apache ZooKeeper on all voters except one follower; this can find two holders")
    servers("--work", choices=("apache", "apache-3.4", "zklua"),
            help="judge the running work of zklua's holders, on ensembles of these servers (apache-3.4 is 3.4.13)")
    servers("--sessions", action="store_true", help="also judge whether clients keep their sessions, and their waits")
    add("--old", type=old_executable, metavar="RELEASE",
        help="run the last release, given by its version, or the executable at this path, on every second member; "
        "not with --work. If the faulty member runs it, --sessions judges only the locks")
    add("--seed", type=int, default=random.randrange(10 ** 6),
        help="selects faults and clients, but not their timing (default: random)")
    add("--zklua", default="build/release/zklua", metavar="PATH", help="the executable (default %(default)s)")
    add("--keep", action="store_true", help="keep the servers' files and logs")
    options = parser.parse_args()
    names = (session_round.KINDS, session_round.TARGETS) if options.sessions else (KINDS, TARGETS)
    options.only = [fault for fault in itertools.product(*names) if options.only.search("-".join(fault))]
    if not options.only:
        parser.error("--only matches no fault; --help lists their names")
    if options.faults is None:
        options.faults = len(options.only)
    if options.tick is None:
        options.tick = SESSION_TICK if options.sessions else TICK_MIN
    tick_min = WORK_TICK_MIN if options.work else TICK_MIN
    if options.faults < 1 or options.tick < tick_min or not 1 <= options.ensembles <= 20:
        parser.error(f"faults must be positive, --tick at least {tick_min}, and --ensembles between 1 and 20")
    if options.sessions and options.tick != SESSION_TICK:
        parser.error(f"--sessions needs --tick {SESSION_TICK}")
    if options.old and options.work:
        parser.error("--old cannot be combined with --work")
    if not os.access(options.zklua, os.X_OK):
        parser.error(f"{options.zklua} is not an executable; run tools/build")
    if not network.is_isolated():
        parser.error("this is not a new network namespace; run tools/lock_faults")
    return options


class Run:
    ENSEMBLE, ROUND, HOLDERS, BRIEF_EVERY = Ensemble, Round, COMMANDS, 5

    def __init__(self, options, folder):
        self.options, self.began, self.servers = options, time.monotonic(), {}
        count = min(options.ensembles, options.faults)
        self.ensembles = [self.create_ensemble(index, folder) for index in range(count)]
        shuffled = random.Random(options.seed).sample(options.only, len(options.only))
        self.plan = zip(range(1, options.faults + 1), itertools.cycle(shuffled))
        self.stalls, self.gaps, self.counts = defaultdict(list), defaultdict(list), Counter()

    def create_ensemble(self, index, folder):
        """Three voters, or five in every second ensemble, and an observer."""
        numbers = range(10 * index + 1, 10 * index + (7 if index % 2 else 5))
        net = network.Network(numbers)
        for number in numbers:
            self.servers[number] = self.create_server(number, number in numbers[1:-1], net.enter(number), folder)
        ensemble = self.ENSEMBLE({number: self.servers[number] for number in numbers}, net, None, time.monotonic)
        ensemble.members = {number: Member(votes=number != numbers[-1]) for number in numbers}
        return ensemble

    def create_server(self, number, is_later_voter, prefix, folder):
        is_apache = self.options.apache_leader and is_later_voter
        old = (number + number // 20) % 2 == 0 and self.options.old  # the odd IDs in every second pair of ensembles
        command = apache_command(True) if is_apache else [old or os.path.abspath(self.options.zklua), "server"]
        return Server(number, is_apache, prefix + command, folder, self.options.tick, has_faults=False,
                      is_old=bool(old))

    async def record_stalls(self):
        """Records when a server waited for a CPU."""
        waited = {}
        while True:
            await asyncio.sleep(0.1)
            for number, server in self.servers.items():
                if server.runs():
                    pid, now = server.process.pid, time.monotonic()
                    total = int(Path(f"/proc/{pid}/schedstat").read_text().split()[1]) / 1e9
                    seconds, waited[pid] = total - waited.get(pid, total), total
                    if seconds > 0.02:
                        self.stalls[number].append((now - seconds, now))

    def judge(self, played, target, is_brief):
        self.counts["locks"] += len(played.locks)
        for lock in played.locks:
            for start, end, stalled in lock.overlaps(played.end, self.stalls[lock.server]):
                verdict = "two holders" if end - start > stalled else "inconclusive"
                self.counts[verdict] += 1
                print(f"  {verdict}: {lock}: from {start - played.start:.3f} to {end - played.start:.3f} s after the "
                      f"fault; stalled for {stalled:.3f} s")
            if played.must_change_hands(lock) and not is_brief:
                self.counts["expected", lock.library.name] += 1
                self.counts["taken", lock.library.name] += lock in played.taken
        for lock in played.taken:
            groups = ("all", lock.library.name, lock.habit, f"at the {lock.role}", f"kind {played.kind}",
                      f"target {target}", f"timeout {lock.timeout_ms:5} ms")
            for group in enumerate(groups):
                self.gaps[group].append(lock.gap())

    async def work(self, ensemble, libraries):
        await ensemble.settle()
        for number, (kind, target) in self.plan:
            leader, is_brief = await ensemble.settle(), number % self.BRIEF_EVERY == 0
            while self.options.apache_leader and not self.servers[leader].is_apache:
                self.servers[leader].kill()
                leader = await ensemble.settle()
            choices = random.Random(f"{self.options.seed} {number}")
            played = self.ROUND(ensemble, libraries, choices, leader, kind, target)
            await played.play(is_brief)
            print(f"{time.strftime('%T')} {number:4}  {'brief ' * is_brief}{kind}-{target} {played.victims}, "
                  f"{played.end - played.start:.1f} s ago: {played.summary()}", flush=True)
            self.judge(played, target, is_brief)

    async def run(self):
        recorder = asyncio.create_task(self.record_stalls())
        # Python's threads take turns, so in a shared process one ensemble's new sessions would stall the others.
        curator, kazoos = Contenders("Curator"), [Contenders("kazoo") for _ in self.ensembles]
        try:
            await asyncio.gather(*(library.start() for library in (curator, *kazoos)))
            await asyncio.gather(*map(self.work, self.ensembles, [(kazoo, curator) for kazoo in kazoos]))
        finally:
            recorder.cancel()
            for library in curator, *kazoos:
                await library.stop()

    def report(self):
        """Prints the results. Returns whether all checks passed."""
        counts = self.counts
        print(f"\n{self.options.faults} faults and {counts['locks']} locks in {time.monotonic() - self.began:.0f} s")
        if self.gaps:
            print("locks that changed hands during a fault, their overlaps, and the shortest time without a holder:")
        for (_, group), gaps in sorted(self.gaps.items()):
            print(f"  {group:22} {len(gaps):5} {sum(gap < 0 for gap in gaps):5} {1000 * min(gaps):7.0f} ms")
        checks = {f"{counts['two holders']} times two holders; {counts['inconclusive']} inconclusive":
                  counts["two holders"] == 0}
        for library in self.HOLDERS:
            taken, expected = counts["taken", library], counts["expected", library]
            checks[f"{taken} of {expected} {library} locks changed hands in lasting faults"] = 2 * taken > expected
        for text, passed in checks.items():
            print(f"{'ok' if passed else 'FAILED'}: {text}")
        return all(checks.values())


class SessionRun(Run):
    ROUND, HOLDERS, BRIEF_EVERY = SessionRound, (), math.inf

    def __init__(self, options, folder):
        super().__init__(options, folder)
        self.outcomes, self.folder, self.own_stalls = defaultdict(lambda: defaultdict(list)), folder, []

    async def record_own_stalls(self):
        """Records when the servers' disk was slow, or this process, which has the balancers."""
        with open(self.folder / "probe", "wb", buffering=0) as probe:
            while True:
                due = time.monotonic() + 0.1
                await asyncio.sleep(0.1)
                await asyncio.to_thread(lambda: probe.write(b".") and os.fsync(probe))
                if time.monotonic() > due + 0.2:  # on a busy machine, most fsyncs take a little longer
                    self.own_stalls.append((due, time.monotonic()))

    async def record_stalls(self):
        await asyncio.gather(super().record_stalls(), self.record_own_stalls())

    def judge(self, played, target, is_brief):
        super().judge(played, target, is_brief)
        stalls = self.own_stalls + [stall for number in played.ensemble.servers for stall in self.stalls[number]]
        for session in played.locks:
            groups = [(math.inf, "not judged")]
            if played.is_covered(session):
                groups = enumerate(("all", f"timeout {session.timeout:2} s", session.route, f"kind {played.kind}",
                                    f"target {target}"))
                self.counts["judged"] += 1
                for text, is_explained in played.misses(session, stalls):
                    verdict = "inconclusive miss" if is_explained else "miss"
                    self.counts[verdict] += 1
                    print(f"  {verdict}: {session}: {text}")
            start, end = session.longest_wait(played.start, played.healed)
            for group in groups:
                self.outcomes[group][session.library.name].append((session.expired() < played.end, end - start))

    def report(self):
        print(f"\nsessions, lost sessions, and the longest wait, for {' and for '.join(COMMANDS)}:")
        for (_, group), outcomes in sorted(self.outcomes.items()):
            columns = (f"{len(each):8} {sum(lost for lost, _ in each):4} {max([0, *(wait for _, wait in each)]):5.1f} s"
                       for each in (outcomes[name] for name in COMMANDS))
            print(f"  {group:24}", *columns)
        is_safe, counts = super().report(), self.counts
        print(f"{'FAILED' if counts['miss'] else 'ok'}: {counts['miss']} lost sessions or long waits among "
              f"{counts['judged']} clients; {counts['inconclusive miss']} inconclusive")
        return is_safe and not counts["miss"]


class WorkRun(Run):
    ENSEMBLE, ROUND, HOLDERS, BRIEF_EVERY = StaticEnsemble, WorkRound, workers.KINDS, math.inf

    def __init__(self, options, folder):
        super().__init__(options, folder)
        self.workers = workers.Workers(os.path.abspath(options.zklua), folder)

    def create_server(self, number, _, prefix, folder):
        is_apache, is_3_4 = self.options.work != "zklua", self.options.work == "apache-3.4"
        command = apache_command(True, is_3_4) if is_apache else [os.path.abspath(self.options.zklua), "server"]
        return StaticServer(number, is_apache, prefix + command, folder, self.options.tick, has_faults=False)

    def judge(self, played, target, is_brief):
        super().judge(played, target, is_brief)
        self.counts["unreported"] += played.unreported

    async def run(self):
        await asyncio.gather(*(self.work(ensemble, self.workers) for ensemble in self.ensembles))

    def report(self):
        print(f"\n{self.counts['unreported']} holders took over between the leader's last ping and the fault", end="")
        return super().report()


if __name__ == "__main__":
    chosen = parse_options()
    sys.exit(execute(WorkRun if chosen.work else SessionRun if chosen.sessions else Run, chosen))
