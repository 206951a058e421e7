"""Processes that share work exclusively, and the check that no two work on a key at once."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise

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

    def __init__(self, config: dict[str, object], prefix: Sequence[str] = ()) -> None:
        command = [*prefix, sys.executable, "-c", WORKER, json.dumps([config, KEYS])]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.lines: list[str] = []
        self.stops: list[float] = []
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self) -> None:
        assert self.process.stdout is not None
        # A kill can cut the last line short.
        self.lines.extend(line for line in self.process.stdout if line.endswith("\n"))

    def stop(self, seconds: float) -> None:
        """Stop the process for some time."""
        self.process.send_signal(signal.SIGSTOP)
        self.stops.append(time.monotonic())
        time.sleep(seconds)
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        # A successor can begin before this process has seen the end of the killed one.
        killed = time.monotonic()
        self.process.kill()
        self.process.wait()
        self.reader.join()
        last = float(self.lines[-1].split()[0]) if self.lines else 0.0
        self.stops.append(max(killed, last + 1e-6))
        assert self.process.stdout is not None
        self.process.stdout.close()

    def current(self) -> set[str]:
        """Return the keys on which the process works now."""
        keys = set[str]()
        for line in self.lines:
            _, what, key = line.rstrip("\n").split(" ", 2)
            if what == "end":
                keys.discard(key)
            else:
                keys.add(key)
        return keys

    def periods(self) -> list[tuple[str, float, float, int]]:
        """Return key, begin, end and number of each period."""
        periods = []
        begun = dict[str, tuple[float, int]]()
        for line in [*self.lines, *(f"inf end {key}" for key in KEYS)]:
            at, what, key = line.rstrip("\n").split(" ", 2)
            if what != "end":
                begun[key] = (float(at), int(what))
            elif key in begun:
                begin, number = begun.pop(key)
                ends = [stop for stop in self.stops if stop > begin]
                periods.append((key, begin, min([float(at), *ends]), number))
        return periods


def taken(workers: list[Worker]) -> set[str]:
    """Return the keys on which a process has begun to work."""
    lines = [line.rstrip("\n").split(" ", 2) for worker in workers for line in worker.lines]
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
