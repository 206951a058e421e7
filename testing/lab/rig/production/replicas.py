"""The processes of the application under test."""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from harness import Process, clean_environment, until
from rig.production.history import (
    Breakdown,
    History,
    Hold,
    LostTerm,
    MapCall,
    MapState,
    Record,
    Stall,
    Step,
    TaskCall,
    Traffic,
    Win,
)

AGENT = Path(__file__).resolve().parents[2] / "replicas" / "replica.py"
KEYS = tuple(f"account {number}" for number in range(24))
REPORTS: dict[str, type[Record]] = {
    "hold": Hold,
    "lost term": LostTerm,
    "win": Win,
    "step": Step,
    "task call": TaskCall,
    "stall": Stall,
    "traffic": Traffic,
    "call": MapCall,
    "state": MapState,
}


@dataclass(frozen=True)
class Workload:
    """A Python application that the rig can deploy."""

    arguments: Sequence[str | Path]
    parse: Callable[[str, str], Record | None]
    """Converts the name of a process and a line of its output. Other lines are logged."""
    subjects: Sequence[str]
    """The entries of `History.last_done` that must advance after each fault."""
    reports_readiness: bool = True
    """Whether a process prints a line as soon as it has started."""
    restarts_on_failure: bool = False
    """Whether the platform restarts a process that fails. If not, a failure is a violation."""


def _parse(process: str, line: str) -> Record | None:
    fields = json.loads(line)
    kind = fields.pop("record")
    return None if kind == "ready" else REPORTS[kind](**fields | {"process": process})


COORDINATION = Workload((AGENT, *KEYS), _parse, ("lead", "job", "claim", "run", "lock", *KEYS))
MAP_USER = Workload((AGENT.with_name("map_user.py"),), _parse, ())
WORKER = Workload((AGENT, "--jobs"), _parse, ())
MEMBER_ONLY = Workload((AGENT,), _parse, ())


class Replica:
    """One process. It has the name of its log."""

    def __init__(
        self,
        host: str,
        log: Path,
        workload: Workload,
        variables: Mapping[str, str],
        history: History,
    ) -> None:
        """Start the process. The thread must have entered its host."""
        self.host, self.log, self.name = host, log, log.stem
        self.started = time.time()
        self.is_ready = not workload.reports_readiness
        self._history = history
        self._parse = workload.parse
        command, env = [sys.executable, *workload.arguments], {**clean_environment(), **variables}
        self.process = Process(command, log=log, own_group=True, stdout=subprocess.PIPE, env=env)
        self.process.follow(self._take)

    def _take(self, line: str) -> None:
        self.is_ready = True
        if record := self._parse(self.name, line):
            self._history.add(record)
        else:
            with self.log.open("a") as log:
                log.write(f"{line}\n")

    def share(self, keys: Sequence[str] = KEYS, weight: int = 1, stop_s: float = 0) -> None:
        """Set the agent's keys, its weight, and the time that it needs to stop a key."""
        command = {"keys": keys, "weight": weight, "stop_s": stop_s}
        self.process.write_line(json.dumps(command))

    def resign(self) -> None:
        """Make the agent give the lead up."""
        self.process.write_line("resign")

    def await_exit(self) -> None:
        """Wait for the exit that follows SIGTERM."""
        until(f"{self.name} exits", lambda: self.process.poll() is not None)
        # A process that is still starting has no handler.
        if (code := self.process.returncode) not in (0, -signal.SIGTERM):
            self._history.add(Breakdown(f"{self.name} exited with {code} after SIGTERM"))

    def kill(self) -> None:
        """Kill the process if it still runs, and read its last reports."""
        self.process.close()
