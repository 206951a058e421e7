#!/usr/bin/env python3
"""Harms the leader of three hosts with `seafoam lead` again and again, in random order.

    make -C testing/lab lead MINUTES=10 SEED=1 LOAD=4

LOAD is the number of processes that keep the processors busy meanwhile. The run fails as soon as
two commands have run at once, or if no host takes over. It prints for each harm how often it
happened, the time until the next command began, and the shortest time between two commands.
"""

import argparse
import contextlib
import multiprocessing
import random
import shutil
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "testing" / "lab"))  # as pytest.ini does

from hosts import HARMS, SECOND, hosts, repair, resigned


def _burn() -> None:
    while True:
        pass


@contextlib.contextmanager
def _busy(count: int) -> Iterator[None]:
    burners = [multiprocessing.Process(target=_burn, daemon=True) for _ in range(count)]
    for burner in burners:
        burner.start()
    try:
        yield
    finally:
        for burner in burners:
            burner.kill()


def _soak(folder: Path, minutes: float, chance: random.Random, job: str | None) -> None:
    harms = [harm for harm in HARMS if not job or harm is not resigned]
    waits, gaps = defaultdict[str, list[float]](list), defaultdict[str, list[float]](list)
    deadline = time.monotonic() + minutes * 60
    with hosts(folder, "--stubborn", "--scatter", job=job, lease_millis=1500) as made:
        while time.monotonic() < deadline:
            harm, harmed, at = chance.choice(harms), made.current(), time.monotonic_ns()
            print(f"{harmed.holder} leads: {harm.__doc__}", flush=True)
            harm(made, harmed.holder)
            span = made.after(harmed.token)
            made.check()
            before = max(it.end for it in made.spans() if it.token < span.token)
            waits[harm.__name__].append((span.begin - at) / SECOND)
            gaps[harm.__name__].append((span.begin - before) / SECOND)
            repair(made, harmed.holder)
    print("| harm | times | median until the next command, s | most | least between two, s |")
    print("| --- | --- | --- | --- | --- |")
    for name, seconds in sorted(waits.items()):
        median, most, least = statistics.median(seconds), max(seconds), min(gaps[name])
        print(f"| {name} | {len(seconds)} | {median:.2f} | {most:.2f} | {least:.3f} |")


def main() -> None:
    """Read the options, and run."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--load", type=int, default=0)
    parser.add_argument("--job", help="run the command as this job")
    options = parser.parse_args()
    folder = Path(tempfile.mkdtemp(prefix="seafoam-lead-"))
    print(f"the logs of the hosts are in {folder}")
    with _busy(options.load):
        _soak(folder, options.minutes, random.Random(options.seed), options.job)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
