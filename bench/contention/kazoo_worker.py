"""kazoo's worker, with a thread for each task; bench/reporting/contention.py describes its input and output."""
import concurrent.futures
import sys
import time
from typing import Any

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry


class Round:
    def __init__(self, client: Any, style: str, deadline: float, last_item: int) -> None:
        self.client, self.style, self.deadline, self.last_item = client, style, deadline, last_item

    def take(self, queue: Any) -> int:
        # Without a timeout, the waiting threads would need many seconds to get an item each after the round.
        data = queue.get(max(self.deadline - time.monotonic(), 0))
        if data is None:
            return 0
        if not queue.consume():
            raise RuntimeError("kazoo lost its lock on item %s" % data)
        if int(data) > self.last_item:
            self.deadline = 0
        return int(data)

    def task(self) -> list[float]:
        """Returns the begin, end and value of each call."""
        queue, counter = self.client.LockingQueue("/queue"), self.client.Counter("/counter")
        calls: list[float] = []
        while not calls or time.monotonic() < self.deadline:
            begin = time.monotonic()
            if self.style == "add":
                value = (counter + 1).post_value
            else:
                value = self.take(self.client.LockingQueue("/queue") if self.style == "handle-per-call" else queue)
            calls += [begin, time.monotonic(), value]
        return calls


def main() -> None:
    for line in sys.stdin:
        port, style, tasks = line.split()[:3]
        client = KazooClient("127.0.0.1:" + port, timeout=40,
                             command_retry=KazooRetry(max_tries=-1, delay=0.001, max_delay=0.1))
        client.start()
        print("ready", flush=True)
        deadline, last_item = sys.stdin.readline().split()
        this_round = Round(client, style, float(deadline), int(last_item))
        with concurrent.futures.ThreadPoolExecutor(int(tasks)) as pool:
            futures = [pool.submit(this_round.task) for _ in range(int(tasks))]
        client.stop()
        client.close()
        print(*(number for future in futures for number in future.result()), flush=True)


main()
