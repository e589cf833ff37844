"""kazoo_held.py SERVER PATH: prints each state of the connection, and each change of PATH. For each line on standard
input it creates an ephemeral node of that name."""
import sys

from kazoo.client import KazooClient

zk = KazooClient(sys.argv[1], timeout=30)
zk.add_listener(lambda state: print("state", state, flush=True))
zk.start(60)


def watch(event: object = None) -> None:
    print("data", zk.get(sys.argv[2], watch=watch)[0].decode(), flush=True)


watch()
for line in sys.stdin:
    print("created", zk.create(line.strip(), ephemeral=True), flush=True)
