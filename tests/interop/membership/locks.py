"""Checks that no lock has two holders while members of real ensembles fail: no kazoo Lock or Curator LeaderLatch, or
with --work, no lock under which zklua runs a function or a command.

Exits with status 1 if one had, if too few locks changed hands, or if an ensemble did not recover. It then keeps the
servers' files.
"""
import argparse
import asyncio
import itertools
import math
import os
import random
import re
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path

import network
import workers
from contenders import COMMANDS, Contenders
from ensemble import Ensemble, StaticEnsemble
from lock_round import KINDS, TARGETS, Round
from main import execute
from members import Member
from server import Server, StaticServer, apache_command
from work_round import WorkRound

TICK_MIN = 600  # kazoo may wait 400 ms for each ping, which must be at most a third of the shortest session
WORK_TICK_MIN = 200


def parse_options():
    parser = argparse.ArgumentParser(prog="tools/lock_faults", description=__doc__)
    add = parser.add_argument
    add("faults", type=int, nargs="?", default=len(KINDS) * len(TARGETS),
        help="the number of faults (default %(default)s, one of each)")
    add("--only", type=re.compile, default="", metavar="REGEX", help="inject only the faults whose name matches; a "
        f"name is KIND-TARGET, with the kinds {', '.join(KINDS)} and the targets {', '.join(TARGETS)}")
    add("--ensembles", type=int, default=6, metavar="N", help="the number that run in parallel (default 6)")
    add("--tick", type=int, default=TICK_MIN, metavar="MS",
        help=f"tickTime (default and minimum %(default)s; with --work, at least {WORK_TICK_MIN})")
    servers = parser.add_mutually_exclusive_group().add_argument
    servers("--apache-leader", action="store_true", help="run Apache ZooKeeper on all voters except one follower")
    servers("--work", choices=("apache", "apache-3.4", "zklua"),
            help="judge the running work of zklua's holders, on ensembles of these servers")
    add("--seed", type=int, default=random.randrange(10 ** 6), help="selects faults and clients, but not their timing")
    add("--zklua", default="build/release/zklua", metavar="PATH", help="the executable (default %(default)s)")
    add("--keep", action="store_true", help="keep the servers' files and logs")
    options = parser.parse_args()
    options.only = [fault for fault in itertools.product(KINDS, TARGETS) if options.only.search("-".join(fault))]
    tick_min = WORK_TICK_MIN if options.work else TICK_MIN
    if options.faults < 1 or options.tick < tick_min or not 1 <= options.ensembles <= 20:
        parser.error(f"faults must be positive, --tick at least {tick_min}, and --ensembles between 1 and 20")
    if not options.only:
        parser.error("--only matches no fault; --help lists their names")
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
        command = apache_command(True) if is_apache else [os.path.abspath(self.options.zklua), "server"]
        return Server(number, is_apache, prefix + command, folder, self.options.tick, has_faults=False)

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
                  f"{played.end - played.start:.1f} s ago: {len(played.taken)} of {len(played.exposed)} locks "
                  "changed hands", flush=True)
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
    sys.exit(execute(WorkRun if chosen.work else Run, chosen))
