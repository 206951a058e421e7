"""The processes of `make exclusive`, each on a host of its own."""

from __future__ import annotations

import json
import math
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from rig.netns import PORT, Network
from rig.periods import Period, awake

NAMES = ("a", "b", "c", "d", "e")
LIGHTHOUSES = NAMES[:3]
KEYS = tuple(f"account {number}" for number in range(40))
BOUND_S = 90.0
AGENT = Path(__file__).resolve().parents[1] / "agents/exclusive.py"


class StuckError(Exception):
    """The cluster did not reach a state in time."""


class Worker:
    """One run of a process, and what it has reported."""

    def __init__(self, label: str, command: Sequence[str], log: Path) -> None:
        """Start the process."""
        self.label = label
        with log.open("a") as errors:
            self._process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True
            )
        self._lines: list[dict[str, Any]] = []
        self._pauses: list[tuple[float, float]] = []
        self._ended = math.inf
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        assert self._process.stdout is not None
        with self._process.stdout as lines:
            for line in lines:
                if line.endswith("\n"):
                    self._lines.append(json.loads(line))
        self._ended = min(self._ended, time.monotonic())

    def share(self, keys: Sequence[str] = KEYS, weight: int = 1, stop_s: float = 0) -> None:
        """Set the program's list and weight, and the time that it needs to stop a key."""
        assert self._process.stdin is not None
        command = {"keys": keys, "weight": weight, "stop_s": stop_s}
        print(json.dumps(command), file=self._process.stdin, flush=True)

    def pause(self, seconds: float) -> None:
        """Stop the process for some time."""
        begin = time.monotonic()
        self._process.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        self._process.send_signal(signal.SIGCONT)
        self._pauses.append((begin, time.monotonic()))

    def kill(self) -> None:
        """End the process as a crash does."""
        self._process.kill()
        self._ended = min(self._ended, time.monotonic())
        self._wait()

    def leave(self) -> None:
        """Let the program leave the cluster and end."""
        if code := self._wait():
            raise StuckError(f"{self.label} ended with {code}")

    def _wait(self) -> int:
        assert self._process.stdin is not None
        self._process.stdin.close()
        code = self._process.wait(BOUND_S)
        self._reader.join()
        return code

    def leads(self) -> bool:
        """Return whether the node led at its last report."""
        reports = [line["leads"] for line in self._lines if line["event"] == "lead"]
        return bool(reports and reports[-1])

    def periods(self) -> list[Period]:
        """Return the periods of work so far. Those that go on end at infinity."""
        periods, begun = [], dict[str, tuple[float, int]]()
        ends = [{"event": "end", "at": self._ended, "key": key} for key in KEYS]
        for line in [*self._lines, *ends]:
            if line["event"] == "begin":
                begun.setdefault(line["key"], (line["at"], line["number"]))
            elif line["event"] == "end" and line["key"] in begun:
                begin, number = begun.pop(line["key"])
                period = Period(begin, line["at"], line["key"], self.label, number)
                periods += awake(period, self._pauses)
        return periods

    def current(self) -> set[str]:
        """Return the keys on which the program works now."""
        now = time.monotonic()
        return {period.key for period in self.periods() if period.begin <= now < period.end}


class Site:
    """The processes and their network. Each node keeps its `state_dir` and its log in `folder`."""

    def __init__(self, network: Network, folder: Path, key: str, lease_s: float) -> None:
        """Begin without processes."""
        self.network = network
        self.lease_s = lease_s
        self.running: dict[str, Worker] = {}
        self.all: list[Worker] = []
        self._folder = folder
        self._config: dict[str, object] = {
            "cluster_name": "exclusive",
            "keys": [key],
            "lighthouses": [f"{name}={network.ip(name)}:{PORT}" for name in LIGHTHOUSES],
            "initial_hosts": [f"{network.ip(name)}:{PORT}" for name in NAMES],
            "leader_lease_millis": round(lease_s * 1000),
            "multicast_enabled": False,
        }

    def start(self, name: str, lease_s: float | None = None) -> None:
        """Start the worker of a host, optionally with another lease."""
        lease_millis = round((lease_s or self.lease_s) * 1000)
        config = {"listen_port": PORT, "leader_lease_millis": lease_millis}
        self.running[name] = self._spawn(name, name, config, KEYS)

    def start_neighbour(self, host: str) -> None:
        """Start a second member on a host, which neither works nor leads."""
        config = {"listen_port": PORT + 1, "leader_eligible": False}
        self._spawn(host, f"{host}-neighbour", config, ())

    def _spawn(self, host: str, name: str, own: dict[str, int], keys: Sequence[str]) -> Worker:
        state = self._folder / name
        state.mkdir(exist_ok=True)
        place = {"name": name, "listen_ip": self.network.ip(host), "state_dir": str(state)}
        arguments = (json.dumps({**self._config, **place, **own}), json.dumps(keys))
        command = [*self.network.inside(host), sys.executable, str(AGENT), *arguments]
        worker = Worker(f"{name}#{len(self.all)}", command, self._folder / f"{name}.log")
        self.all.append(worker)
        return worker

    def periods(self) -> list[Period]:
        """Return the periods of work of all processes so far."""
        return [period for worker in self.all for period in worker.periods()]

    def leader(self) -> str:
        """Wait until a node leads, and return its name."""
        leaders = list[str]()

        def is_found() -> bool:
            leaders[:] = [name for name, worker in self.running.items() if worker.leads()]
            return bool(leaders)

        _until("a node leads", is_found)
        return leaders[0]

    def settle(self) -> None:
        """Wait until every key has a worker, and every worker has keys."""

        def is_settled() -> bool:
            held = [worker.current() for worker in self.running.values()]
            return all(held) and len(set[str]().union(*held)) == len(KEYS)

        _until("every key has a worker, and every worker has keys", is_settled)

    def close(self) -> None:
        """Kill all processes."""
        for worker in self.all:
            worker.kill()


def _until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + BOUND_S
    while not holds():
        if time.monotonic() > deadline:
            raise StuckError(f"not within {BOUND_S:.0f} s: {what}")
        time.sleep(0.1)
