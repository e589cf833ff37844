"""kazoo's lock holder; trial.py describes its arguments, input and output."""
import logging
import sys
import time
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException


def report(event: str) -> None:
    sys.stdout.write("%.4f %s\n" % (time.monotonic(), event))  # one write, because the listener has its own thread
    sys.stdout.flush()


def connect(servers: str) -> Any:
    """Returns a client whose server the trial has accepted."""
    while True:
        client = KazooClient(servers, timeout=30)
        client.start(timeout=60)
        print(hex(client.client_id[0]), flush=True)
        if input() == "keep":
            return client
        client.stop()
        client.close()


def main() -> None:
    servers, path, workload, interval = sys.argv[1:]
    logging.disable()
    client = connect(servers)
    client.add_listener(lambda state: report(state.lower()))
    client.Lock(path).acquire()
    other = client.Lock(path + "-other")
    while True:
        try:
            if workload == "read":
                client.get(path)
            else:
                if not other.is_acquired:  # it still is after a failed release
                    other.acquire()
                other.release()
            report("ok")
        except KazooException as error:
            report("failed " + type(error).__name__)
        time.sleep(float(interval))


main()
