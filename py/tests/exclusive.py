"""Processes that share work exclusively, and the check that no two work on a key at once."""

import json
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise

from harness import Process

KEYS = [f"account {number}" for number in range(24)]
# Prints a line when it begins to work on a key, and before another process can have it.
WORKER = """
import asyncio, json, sys, time
import seafoam

config, keys = json.loads(sys.argv[1])

def work(added, removed):
    now = time.monotonic()
    for key in removed:
        print(now, "end", key)
    for key in added:
        print(now, group.fence(key), key)
    sys.stdout.flush()

async def main():
    global group
    async with seafoam.Cluster(**config) as cluster:
        group = cluster.group("accounts")
        group.share_exclusively(keys)
        await group.serve(work=work)

asyncio.run(main())
"""


class Worker:
    """A process and the periods in which it worked on each key."""

    def __init__(self, config: dict[str, object]) -> None:
        command = [sys.executable, "-c", WORKER, json.dumps([config, KEYS])]
        self.process = Process(command)
        self.lines: list[str] = []
        self.stops: list[float] = []
        self.process.follow(self.lines.append)

    def stop(self, seconds: float) -> None:
        """Stop the process for some time."""
        self.process.send_signal(signal.SIGSTOP)
        self.stops.append(time.monotonic())
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        # A successor can begin before this process has seen the end of the killed one.
        killed = time.monotonic()
        self.process.close()
        last = float(self.lines[-1].split()[0]) if self.lines else 0.0
        self.stops.append(max(killed, last + 1e-6))

    def periods(self) -> list[tuple[str, float, float, int]]:
        """Return key, begin, end and number of each period."""
        periods = []
        begun = dict[str, tuple[float, int]]()
        for line in [*self.lines, *(f"inf end {key}" for key in KEYS)]:
            at, what, key = line.split(" ", 2)
            if what != "end":
                begun[key] = (float(at), int(what))
            elif key in begun:
                begin, number = begun.pop(key)
                ends = [stop for stop in self.stops if stop > begin]
                periods.append((key, begin, min([float(at), *ends]), number))
        return periods


def taken(workers: list[Worker]) -> set[str]:
    """Return the keys on which a process has begun to work."""
    lines = [line.split(" ", 2) for worker in workers for line in worker.lines]
    return {key for _, what, key in lines if what != "end"}


def check(workers: Iterable[Worker]) -> int:
    """Check that no two processes worked on a key at once; return the number of periods.

    The processes must have ended.
    """
    by_key = defaultdict(list)
    for worker in workers:
        for key, *period in worker.periods():
            by_key[key].append(period)
    assert len(by_key) == len(KEYS), "nobody worked on some keys"
    for key, periods in by_key.items():
        periods.sort()
        for (_, end, number), (begin, _, later) in pairwise(periods):
            assert end <= begin, f"two processes worked on {key}: {periods}"
            assert number < later, f"the numbers of {key} do not rise: {periods}"
    return sum(map(len, by_key.values()))
