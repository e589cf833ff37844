"""Changes the members of a real ensemble under load and faults, and checks what its clients saw.

Exits with status 1 if a guarantee was violated or the ensemble did not recover, and then keeps the servers' files.
"""
import argparse
import asyncio
import os
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections import Counter, defaultdict
from pathlib import Path

import faults
import history
import load
import members
import network
import sabotage
from client import NODE_EXISTS, Client, Lost, Refused
from ensemble import Ensemble, Failure
from server import SYNC_LIMIT, Server, apache_command

POOL = range(1, 7)
ATTEMPTS_MAX = 30  # in a row that change nothing
# A server's limits for a silent leader or a hung disk need not shrink with tickTime, so some faults last longer.
LONG_SHARE, LONG_S = 0.25, (1.5, 3.5)
EPILOG = """\
A fault named kill is `kill -9`, and stop is SIGSTOP. Those named isolate and split are partitions. In deafen and
the faults named link, single links fail in one or both directions. at_step means before a random disk step.

examples:
  tools/membership 200                    # 200 changes, on zklua alone
  tools/membership 200 --apache 2,4,6     # a mixed ensemble
  tools/membership 50 --only disk,step    # only disk faults, and crashes at a disk step
  tools/membership 60 --faults 0          # measure the time without service; add `--apache all` to compare
  tools/membership 5 --sabotage rollback  # see the checks fail

`tools/test --all` runs only the unit tests of its checks and disk faults.
`tools/sim reconfig 1 1000` tests the same in simulation.
It needs `tools/build`, Python 3, `ip`, Linux 5.19, and permission to create user namespaces. --apache needs
`tools/setup apache`. tests/interop/membership/README.md explains the method and the checks.
"""


def parse_options():
    def ids(text):
        numbers = frozenset(POOL if text == "all" else map(int, text.split(",")))
        if not numbers <= set(POOL):
            raise ValueError(text)
        return numbers

    parser = argparse.ArgumentParser(prog="tools/membership", description=__doc__, epilog=EPILOG,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("changes", type=int, nargs="?", default=20, help="the number of changes to commit (default 20)")
    add("--apache", type=ids, default=frozenset(), metavar="IDS",
        help='which of the servers 1 to 6 run Apache ZooKeeper, such as "2,4,6" or "all" (default none)')
    add("--faults", type=float, default=0.75, metavar="SHARE", help="the share of changes with a fault (default 0.75)")
    add("--only", type=lambda text: faults.matching(text.split(",")), default=list(faults.WEIGHTS), metavar="WORDS",
        help='inject only the faults whose name contains one of these words, such as "disk,step"; the faults are '
        + ", ".join(fault.__name__ for fault in faults.WEIGHTS))
    add("--tick", type=int, default=100, metavar="MS", help="tickTime (default 100); raise it on a busy machine")
    add("--seed", type=int, default=random.randrange(10 ** 6),
        help="selects changes and faults, but not their timing (default: random)")
    add("--zklua", default="build/release/zklua", metavar="PATH", help="the executable (default %(default)s)")
    add("--sabotage", choices=[*sabotage.ACTIONS, "no-sync"], help="break a guarantee, to see the checks fail")
    add("--keep", action="store_true", help="keep the servers' files and logs")
    options = parser.parse_args()
    if options.changes < 1 or options.tick < 1 or not 0 <= options.faults <= 1:
        parser.error("changes and --tick must be positive, and --faults between 0 and 1")
    if not options.only:
        parser.error("--only matches no fault; --help lists them")
    if options.apache != set(POOL) and not os.access(options.zklua, os.X_OK):
        parser.error(f"{options.zklua} is not an executable; run tools/build")
    if not network.is_isolated():
        parser.error("this is not a new network namespace; run tools/membership")
    return options


class Run:
    def __init__(self, options, folder):
        self.options, self.random, self.began = options, random.Random(options.seed), time.monotonic()
        net, servers = network.Network(POOL), {}
        for number in POOL:
            is_apache = number in options.apache
            command = apache_command(options.faults > 0) if is_apache else [os.path.abspath(options.zklua), "server"]
            servers[number] = Server(number, is_apache, net.enter(number) + command, folder, options.tick,
                                     options.faults > 0)
        self.servers, self.ensemble = servers, Ensemble(servers, net, self.random, self.clock)
        self.history = history.History(options.apache)
        self.load = load.Load(self.history, self.clock, random.Random(options.seed), options.sabotage != "no-sync")
        self.outcomes, self.faults, self.windows = Counter(), Counter(), defaultdict(list)
        self.committed = 0

    def clock(self):
        return time.monotonic() - self.began

    async def at_server(self, number, action):
        """Repeats action(client) until it succeeds."""
        for _ in range(ATTEMPTS_MAX):
            await self.ensemble.settle()
            try:
                with Client(30) as client:
                    await client.connect(number)
                    return await action(client)
            except (Lost, Refused):
                pass
        raise Failure(f"server {number} serves, but {ATTEMPTS_MAX} requests failed")

    async def inject(self, fault, sending, leader, new):
        """Injects the fault at a disk step, or 1 to 100 ms after the request is sent, and waits while it lasts."""
        if fault in faults.AT_STEP:
            fault(self.ensemble, leader, new)
            await sending.wait()
        else:
            await sending.wait()
            await asyncio.sleep(0.001 * 100 ** self.random.random())
            fault(self.ensemble, leader, new)
        self.faults[fault.__name__] += 1
        seconds = self.random.uniform(0.2, 2.5) * SYNC_LIMIT * self.options.tick / 1000
        await asyncio.sleep(max(seconds, self.random.uniform(*LONG_S) if self.random.random() < LONG_SHARE else 0))
        self.ensemble.repair({*self.ensemble.members, *new})

    async def change(self):
        """Attempts one change. Returns whether it was committed."""
        ensemble, sending = self.ensemble, asyncio.Event()
        planned_under = await ensemble.settle()
        old, version = ensemble.members, ensemble.version
        kind, new = members.choose(self.random, old, planned_under, POOL)
        leader = await ensemble.prepare([number for number in new if number not in old])
        fault = faults.choose(self.random, self.options.only) if self.random.random() < self.options.faults else None
        self.load.pause = load.BUSY
        await asyncio.sleep(0.1)

        start = self.clock()
        injection = fault and asyncio.create_task(self.inject(fault, sending, leader, new))
        outcome = await ensemble.reconfig(new, sending)
        sending.set()
        await (injection or asyncio.sleep(0.2))
        await ensemble.settle()
        await asyncio.sleep(0.05)
        self.load.pause = load.IDLE
        committed = ensemble.version != version
        if committed and (ensemble.members != new or outcome.startswith("refused")):
            raise Failure(f"the change to {new} was {outcome}, and the list is now {ensemble.members}")
        if outcome == "interrupted":
            outcome += ", committed" if committed else ", not committed"
        self.outcomes[outcome] += 1
        self.committed += committed
        if committed and not fault and leader == planned_under:
            self.windows[kind].append((start, self.clock()))
        print(f"{time.strftime('%T')} {start:6.1f} s {self.committed:4}  leader {leader}, {kind}: {show(old)} -> "
              f"{show(new)}, {fault.__name__ if fault else 'no fault'}: {outcome}", flush=True)
        for number in old:
            fate = 1 if number in ensemble.members else self.random.random()
            if fate < 0.15:
                await ensemble.erase(number)
            elif fate < 0.3:
                ensemble.servers[number].kill()
        return committed

    async def run(self):
        async def create_register(client):
            try:
                await client.create(load.REGISTER)
            except Refused as refusal:
                if refusal.code != NODE_EXISTS:
                    raise

        async def read_log(client):
            await client.sync()
            names = [name.split("-") for name in await client.children(load.REGISTER)]
            return [value for value, _ in sorted(names, key=lambda name: name[1])]

        await self.at_server(1, create_register)
        self.load.start(self.ensemble.servers.values())
        try:
            futile = 0
            while self.committed < self.options.changes:
                futile = 0 if await self.change() else futile + 1
                if futile == ATTEMPTS_MAX:
                    raise Failure(f"{futile} changes in a row were not committed")
            if self.options.sabotage in sabotage.ACTIONS:
                await sabotage.ACTIONS[self.options.sabotage](self.ensemble)
        finally:
            await self.load.stop()
        for number in list(self.ensemble.members):
            self.history.logs[number] = await self.at_server(number, read_log)

    def report(self):
        """Prints the results. Returns whether all checks passed."""
        seen = self.history
        reads = seen.answered("read")
        print(f"\n{self.committed} changes committed in {self.clock():.0f} s")
        for title, counts in ("requests", self.outcomes), ("faults", self.faults), ("servers", self.ensemble.counts):
            print(f"{title}: " + ("; ".join(f"{count} {name}" for name, count in counts.most_common()) or "none"))
        print(f"writes: {len(seen.answered('write'))} acknowledged in "
              f"{len({write.epoch for write in seen.answered('write')})} epochs; "
              f"{sum(one.kind == 'write' and one.end is None for one in seen.operations)} with an unknown outcome")
        print(f"sync + read: {sum(map(seen.under_zklua, reads))} at zklua members under a zklua leader; "
              f"{sum(not seen.under_zklua(read) for read in reads)} others, of which "
              f"{sum(not seen.under_zklua(read) for read in history.stale_reads(seen))} were stale")
        print("longest time without an acknowledged write, in changes without a fault:")
        for kind, windows in sorted(self.windows.items()):
            gaps = [1000 * history.longest_gap(seen, *window) for window in windows]
            print(f"  {kind:20} median {statistics.median(gaps):5.0f} ms, maximum {max(gaps):5.0f} ms, of {len(gaps)}")
        results = history.check(seen)
        for name, violations in results.items():
            print(f"FAILED: {name}: {len(violations)} violations" if violations else f"ok: {name}")
            for violation in violations[:3]:
                print("  " + violation)
        return not any(results.values())


def show(listed):
    """Such as "1 2 3 (4)", where 4 is an observer."""
    return " ".join(str(number) if listed[number].votes else f"({number})" for number in sorted(listed))


def execute(create_run, options):
    """Performs a run in a temporary folder. Returns the exit status."""
    signal.signal(signal.SIGTERM, lambda *_: os._exit(143))  # process 1 of a namespace would ignore it
    folder = Path(tempfile.mkdtemp(prefix="zklua-membership-"))
    print(f"seed {options.seed}, files in {folder}", flush=True)
    run = create_run(options, folder)
    try:
        asyncio.run(run.run())
        passed = run.report()
    except Failure as failure:
        print(f"FAILED: {failure}")
        passed = False
    finally:
        for server in run.servers.values():
            server.kill()
    if passed and not options.keep:
        shutil.rmtree(folder)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(execute(Run, parse_options()))
