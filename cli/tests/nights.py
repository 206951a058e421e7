#!/usr/bin/env python3
"""Starts a job with `seafoam once` on three hosts, night after night, as cron would.

    cargo build -p seafoam-cli && PYTHONPATH=testing/lab python3 cli/tests/nights.py --nights 30

The three commands are the only members, and the three lighthouses. Each night, one or two hosts can
be late. The run fails unless the job ran once in each night and all commands ended with code 0.
With --control, each host uses another name for the job, and the run must fail.
"""

import argparse
import contextlib
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from program import PROGRAM, environment

from harness import LONG_S, Process, free_port

NAMES = ("a", "b", "c")


class Hosts:
    """Three hosts on loopback, each with its own home. The job appends its name to a file."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._ports = {name: free_port() for name in NAMES}
        self._started: list[Process] = []

    def start(
        self, host: str, job: str, *options: str, name: str = "", work: str = "true"
    ) -> Process:
        """Start the command on a host. It claims `name`, or else the name of the job."""
        voters = ",".join(f"{name}=127.0.0.1:{port}" for name, port in self._ports.items())
        script = f"{work} && echo {job} >> {self.folder / 'runs'}"
        process = Process(
            [
                PROGRAM,
                "once",
                name or job,
                no_agent(self.folder),
                *options,
                "--",
                "sh",
                "-c",
                script,
            ],
            stdin=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            env=environment(
                XDG_STATE_HOME=str(self.folder / host),
                SEAFOAM_LIGHTHOUSES=voters,
                SEAFOAM_NAME=host,
                SEAFOAM_LISTEN_PORT=str(self._ports[host]),
            ),
        )
        self._started.append(process)
        return process

    def runs(self, job: str) -> int:
        """Return how often a job has run."""
        file = self.folder / "runs"
        return file.read_text().split().count(job) if file.exists() else 0

    def close(self) -> None:
        """Kill the commands that are left."""
        for process in self._started:
            process.close()


def no_agent(folder: Path) -> str:
    """Return the option with which the command does not look for an agent of this machine."""
    return f"--admin-address=unix:{folder / 'no-agent'}"


def ends(processes: Sequence[Process]) -> list[tuple[int | None, str]]:
    """Return exit code and errors of each command. The code is None if it does not end in time."""
    deadline = time.monotonic() + LONG_S / 2
    results: list[tuple[int | None, str]] = []
    for process in processes:
        try:
            errors = process.communicate(timeout=max(0.1, deadline - time.monotonic()))[1]
            results.append((process.returncode, errors))
        except subprocess.TimeoutExpired:
            process.kill()
            results.append((None, process.communicate()[1]))
    return results


def main() -> int:
    """Read the options, and run."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--nights", type=int, default=30)
    parser.add_argument("--late", type=float, default=5, help="most seconds that a host is late")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--control", action="store_true")
    options = parser.parse_args()
    chance = random.Random(options.seed)
    runs, codes, waits = list[int](), list[int | None](), list[float]()
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(Hosts(Path(folder))) as hosts:
        for night in range(options.nights):
            job, started = f"nightly-{night}", []
            for place, host in enumerate(chance.sample(NAMES, len(NAMES))):
                if place > 0 and chance.random() < 1 / 2:
                    time.sleep(chance.uniform(0, options.late))
                started.append(hosts.start(host, job, name=job + host if options.control else ""))
            last = time.monotonic()
            results = ends(started)
            waits.append(time.monotonic() - last)
            runs.append(hosts.runs(job))
            codes += [code for code, _ in results]
            print(f"{job}: {runs[-1]} runs, over after {waits[-1]:.2f} s: {results}", flush=True)
    left = codes.count(None)
    failed = len(codes) - left - codes.count(0)
    print(f"{len(runs)} nights: {sum(runs)} runs, {left} commands left, {failed} failed")
    print(f"the last command ended at most {max(waits):.1f} s after the last one had started")
    return 0 if set(runs) == {1} and set(codes) == {0} else 1


if __name__ == "__main__":
    sys.exit(main())
