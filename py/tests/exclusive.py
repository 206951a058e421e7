"""Processes that share work exclusively, and the check that no two work on a key at once."""

import json
import signal
import sys
import time
from collections.abc import Iterable

from harness import Process
from harness.holds import Period, violations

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

    def periods(self) -> list[Period[int]]:
        """Return the periods, each of which ends at the next stop at the latest."""
        periods = []
        begun = dict[str, tuple[float, int]]()
        for line in [*self.lines, *(f"inf end {key}" for key in KEYS)]:
            at, what, key = line.split(" ", 2)
            if what != "end":
                begun[key] = (float(at), int(what))
            elif key in begun:
                begin, number = begun.pop(key)
                ends = [stop for stop in self.stops if stop > begin]
                periods.append(
                    Period(key, self.process.pid, number, begin, min([float(at), *ends]))
                )
        return periods


def taken(workers: list[Worker]) -> set[str]:
    """Return the keys on which a process has begun to work."""
    lines = [line.split(" ", 2) for worker in workers for line in worker.lines]
    return {key for _, what, key in lines if what != "end"}


def check(workers: Iterable[Worker]) -> int:
    """Check that no two processes worked on a key at once; return the number of periods.

    The processes must have ended.
    """
    periods = [period for worker in workers for period in worker.periods()]
    assert {period.key for period in periods} == set(KEYS), "nobody worked on some keys"
    found = violations(periods)
    assert not found, found
    return len(periods)
