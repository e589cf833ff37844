"""One ensemble of three, its clients and at most one fault of its leader.

For the disk faults, a seccomp filter suspends fsync and fdatasync, which works the same for C, Java and Go. All three
members have the filter from their start, so its cost is also part of the normal latency. The JVMs use only the C1
compiler and the serial collector.

bench/reporting/availability.py starts this program in new user, network and PID namespaces, with a plan in JSON as its
argument. Times are seconds of CLOCK_MONOTONIC. The two exchange these lines:

    trial:  ready          every client has had a reply
    driver: BEGIN END      inject the fault at BEGIN, and observe until END
    trial:  JSON           what happened
"""
import asyncio
import json
import pathlib
import signal
import sys
import threading
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path += [str(ROOT / "bench" / "shared"), str(ROOT / "tests" / "interop" / "membership")]
import network  # noqa: E402
from clients import Client, EtcdClient, ZooKeeperClient  # noqa: E402
from disk import SYNCS, Disk  # noqa: E402
from hosts import MEMBERS, start_servers, wait_for  # noqa: E402

CLIENTS_PER_MEMBER = 4  # the first one writes
SLOW_SYNC_S = 2
LEAD_S = 0.5  # the leader is looked up this long before the fault
SIGNALS = {"killed": signal.SIGKILL, "terminated": signal.SIGTERM, "stopped": signal.SIGSTOP}


def inject(fault: str, links: Any, disks: list[Any], number: int, server: Any) -> None:
    if fault in SIGNALS:
        server.process.send_signal(SIGNALS[fault])
    elif fault == "partitioned":
        links.drop([pair for other in MEMBERS if other != number for pair in ((number, other), (other, number))])
    elif fault == "slow-disk":
        disks[number - 1].slow(SLOW_SYNC_S)
    elif fault == "hung-disk":
        disks[number - 1].hang()


def find_leader(servers: list[Any]) -> tuple[Any, int]:
    """Returns the leader and its epoch."""
    leader = wait_for("a leader", lambda: next((server for server in servers if server.mode() == "leader"), None))
    return leader, wait_for("the epoch", leader.epoch)


async def run_all(clients: list[Client]) -> None:
    await asyncio.gather(*(client.run() for client in clients))


def main() -> None:
    plan = json.loads(sys.argv[1])
    if not network.is_isolated():
        sys.exit("this program changes routes, so it needs a new network namespace: use bench/availability/run")
    links = network.Network(MEMBERS)
    disks = [Disk(SYNCS) for _ in MEMBERS if plan["fault"].endswith("-disk")]
    servers = start_servers(links, plan, disks)
    version = servers[0].version()
    kind = EtcdClient if plan["servers"] == "etcd" else ZooKeeperClient
    clients: list[Client] = [kind(server.host, server.port, writes=number == 0)
                             for server in servers for number in range(CLIENTS_PER_MEMBER)]
    load = threading.Thread(target=asyncio.run, args=[run_all(clients)], daemon=True)
    load.start()
    wait_for("the clients", lambda: all(client.has_reply for client in clients) or not load.is_alive())
    print("ready", flush=True)

    begin, end = map(float, input().split())
    time.sleep(max(begin - LEAD_S - time.monotonic(), 0))
    leader, epoch = find_leader(servers)
    time.sleep(max(begin - time.monotonic(), 0))
    seconds, begin = end - begin, time.monotonic()
    inject(plan["fault"], links, disks, MEMBERS[servers.index(leader)], leader)
    time.sleep(seconds)
    end = time.monotonic()
    healthy = [server for server in servers if server is not leader or not plan["fault"]]
    for server in healthy:
        if server.process.poll() is not None:
            sys.exit("a server exited:\n" + server.log()[-2000:])
    if not load.is_alive():
        sys.exit("a client failed")
    last_epoch = wait_for("the epoch", lambda: max(server.epoch() or 0 for server in healthy))
    print(json.dumps({"version": version, "begin": begin, "end": end, "elections": last_epoch - epoch, "clients": [
        {"at_leader": client.host == leader.host, "writes": list(client.acknowledged),
         "disconnections": list(client.disconnections)} for client in clients]}), flush=True)


main()  # the end of this process ends its PID namespace, with the servers
