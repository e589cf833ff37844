"""One ensemble whose follower is killed again and again, each time with a new herd of clients that all reconnect.

The follower is restarted for each round. A session is lost if the client's first read after the kill fails. An overflow
of the listen queue is an increase of the kernel's ListenOverflows. The queue holds 1,024 connections in zklua, and 50
in Apache ZooKeeper unless clientPortListenBacklog is set.

bench/reporting/failover.py starts this program in new user, network and PID namespaces, with a plan in JSON as its
argument. For each line of input, a JSON command that starts zklua_herd.lua, it prints one line of JSON: the figures,
or null if a client left the follower before the fault.

zklua_herd.lua has the arguments SERVERS COUNT. Times are seconds of CLOCK_MONOTONIC:

    clients: SESSION ...    the ids of new sessions, each at a server of its own choice
    trial:   LETTERS        one for each session: `k` keeps it, and `c` closes it. Both repeat until COUNT are kept.
    clients: ready          each has an ephemeral node and a watch
    clients: TIME,FOUND ... when each one's first read after the disconnection returned; FOUND is 1 or 0
    trial:   an empty line  they close their sessions and exit
"""
import concurrent.futures
import functools
import json
import math
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import time
from typing import Any, Optional

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path += [str(ROOT / "bench" / "shared"), str(ROOT / "tests" / "interop" / "membership")]
import network  # noqa: E402
from hosts import MEMBERS, address, launch, start_servers, wait_for  # noqa: E402

PROCESSES = 4
SETTLE_S = 1.5  # zklua counts a connection that lasts less than 1 s as a failed attempt


def sessions(server: Any) -> set[str]:
    """The ids of the sessions that are connected to the server."""
    return set(re.findall(r"sid=(0x\w+)", wait_for("a reply to cons", lambda: server.status(r"(?s)(.+)", b"cons"))))


class Clients:
    """One process, all of whose clients are connected to `target`."""

    def __init__(self, command: list[str], servers: list[Any], target: Any, count: int) -> None:
        self.process = subprocess.Popen([*command, ",".join(map(address, servers)), str(count)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        while (words := self.receive()) != ["ready"]:
            present = sessions(target)
            print("".join("k" if hex(int(word, 16)) in present else "c" for word in words), file=self.process.stdin,
                  flush=True)

    def receive(self) -> list[str]:
        line = self.process.stdout.readline() if self.process.stdout else ""
        if not line:
            sys.exit("the clients %r exited" % self.process.args)
        return line.split()


def listen_overflows(servers: list[Any]) -> int:
    """How many packets the kernel has dropped because a server's listen queue was full."""
    total = 0
    for server in servers:
        lines = pathlib.Path("/proc/%d/net/netstat" % server.process.pid).read_text().splitlines()
        names, values = (line.split() for line in lines if line.startswith("TcpExt:"))
        total += int(values[names.index("ListenOverflows")])
    return total


def measure(command: list[str], count: int, servers: list[Any], victim: Any) -> Optional[dict[str, float]]:
    others = [server for server in servers if server is not victim]
    shares = [len(range(first, count, PROCESSES)) for first in range(min(PROCESSES, count))]
    with concurrent.futures.ThreadPoolExecutor(PROCESSES) as pool:
        herd = list(pool.map(functools.partial(Clients, command, servers, victim), shares))
    is_complete = len(sessions(victim)) == count
    time.sleep(SETTLE_S)
    overflows, begin = listen_overflows(others), time.monotonic()
    victim.process.send_signal(signal.SIGKILL)
    if not is_complete:
        for clients in herd:
            clients.process.kill()
            clients.process.wait()
        return None
    reads = [word.split(",") for clients in herd for word in clients.receive()]
    overflows = listen_overflows(others) - overflows
    for clients in herd:
        clients.process.communicate("\n")
    pauses = sorted(float(moment) - begin for moment, _ in reads)
    if pauses[0] < 0:
        return None
    return {"p50_s": statistics.median(pauses), "p99_s": pauses[math.ceil(0.99 * count) - 1], "longest_s": pauses[-1],
            "lost": sum(found == "0" for _, found in reads), "overflows": overflows}


def main() -> None:
    plan = json.loads(sys.argv[1])
    if not network.is_isolated():
        sys.exit("this program changes routes, so it needs a new network namespace: use bench/failover/run")
    links = network.Network(MEMBERS)
    servers = start_servers(links, plan)
    victim = next(server for server in servers if server.mode() == "follower")
    print("ready", flush=True)
    for line in sys.stdin:
        figures = measure(json.loads(line), plan["clients"], servers, victim)
        victim.process.wait()
        victim.process = launch(links, MEMBERS[servers.index(victim)], victim.command(), stdin=subprocess.DEVNULL,
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for("the restarted follower", victim.mode)
        print(json.dumps(figures), flush=True)


main()  # the end of this process ends its PID namespace, with the servers
