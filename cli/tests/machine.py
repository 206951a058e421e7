#!/usr/bin/env python3
"""Processes that lead and work on one machine, and the check that no two do at once.

    PYTHONPATH=testing/lab python3 cli/tests/machine.py [TRIALS]

kills the leader, a worker and the member of `seafoam lead` again and again, and prints the time
until another process acts in its place.
"""

import contextlib
import statistics
import sys
import tempfile
import time
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from contender import KEYS
from program import PROGRAM, environment
from seafoam import blocking

from harness import LONG_S, Process, free_port, until
from harness.holds import Period, merged, violations

CONTENDER = Path(__file__).with_name("contender.py")
# The command for `seafoam lead`. It writes the same lines as the contender.
SCRIPT = """
while now=$(date +%s%N); do echo lead $OWNER $SEAFOAM_TERM $now $now >>"$BOOK"; sleep 0.01; done
"""

type Span = Period[int]
"""The holder is a process id, and times are in ns."""


@dataclass
class Machine:
    """The processes of one cluster."""

    directory: Path
    variables: dict[str, str]
    processes: dict[int, Process] = field(default_factory=dict)
    stack: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)
    _spans: list[Span] = field(default_factory=list)
    _bytes_read: int = 0

    @property
    def book(self) -> Path:
        """Where the processes write."""
        return self.directory / "book"

    @property
    def log(self) -> Path:
        """The output of all processes."""
        return self.directory / "log"

    def _start(self, command: list[str | Path], variables: dict[str, str]) -> int:
        env = environment(**{"BOOK": str(self.book), **self.variables, **variables})
        process = self.stack.enter_context(Process(command, log=self.log, env=env))
        self.processes[process.pid] = process
        return process.pid

    def program(self, *arguments: str, **variables: str) -> int:
        """Start a contender, and return its process id."""
        return self._start([sys.executable, CONTENDER, self.book, *arguments], variables)

    def command(self, *options: str, first: str = "", **variables: str) -> int:
        """Start `seafoam lead` with a script that begins with `first`. Return the member's id."""
        lead: list[str | Path] = [PROGRAM, "lead", *options, "--", "sh", "-c", first + SCRIPT]
        return self._start(["sh", "-c", 'export OWNER=$$; exec "$@"', "sh", *lead], variables)

    def spans(self) -> dict[str, list[Span]]:
        """Return the spans of each subject, ordered by token."""
        with self.book.open("rb") as book:
            book.seek(self._bytes_read)
            lines = book.read().split(b"\n")[:-1]
        for line in lines:
            self._bytes_read += len(line) + 1
            subject, *numbers = line.decode().split()
            process, token, before, after = map(int, numbers)
            self._spans.append(Period(subject, process, token, begin=after, end=before))
        self._spans = merged(self._spans)
        subjects = defaultdict(list)
        for span in self._spans:
            subjects[span.key].append(span)
        return subjects

    def latest(self, subject: str = "lead", after: Span | None = None) -> Span:
        """Wait for a span with a higher token than `after`, and return the latest one."""
        token = after.token if after else 0
        spans = until(subject, lambda: [it for it in self.spans()[subject] if it.token > token])
        return spans[-1]

    def workers(self, count: int) -> dict[str, Span]:
        """Wait until `count` running processes work on all keys, and return the span of each."""

        def spread() -> dict[str, Span]:
            begin = time.time_ns()
            time.sleep(0.05)
            last = {key: spans[-1] for key, spans in self.spans().items() if key in KEYS}
            active = {key: span for key, span in last.items() if span.end > begin}
            processes = {span.holder for span in active.values()}
            return active if (len(active), len(processes)) == (len(KEYS), count) else {}

        return until(f"{count} workers", spread)

    def await_log(self, text: str) -> None:
        """Wait until a process has written a text."""
        until(text, lambda: text in self.log.read_text())

    def kill(self, process: int) -> int:
        """Send SIGKILL, and return the time before that."""
        before = time.time_ns()
        self.processes[process].kill()
        self.processes[process].wait()
        return before

    def terminate(self, process: int) -> int:
        """Send SIGTERM, wait for the end, and return the time before that."""
        before = time.time_ns()
        self.processes[process].terminate()
        self.processes[process].wait(LONG_S)
        return before

    def overlaps(self) -> list[str]:
        """Describe the spans of one subject that overlap, or whose tokens do not rise."""
        return [found.text for spans in self.spans().values() for found in violations(spans)]


@contextlib.contextmanager
def machine(directory: Path, **variables: str) -> Iterator[Machine]:
    """Yield a new cluster. Its seed is a node of this process, which takes no part."""
    name = f"machine-{uuid.uuid4()}"
    keys = variables.get("SEAFOAM_KEYS")
    with blocking.Cluster(
        cluster_name=name, listen_port=0, multicast_enabled=False, log_level="error", keys=keys
    ) as seed:
        own = {
            "SEAFOAM_CLUSTER_NAME": name,
            "SEAFOAM_LISTEN_PORT": "0",
            "SEAFOAM_STORE_DIR": str(directory / "store"),
            "SEAFOAM_INITIAL_HOSTS": seed.local_node().address,
        }
        with _running(Machine(directory, {**own, **variables})) as made:
            yield made


def replicas(
    directory: Path, arbiter: str, **variables: str
) -> contextlib.AbstractContextManager[Machine]:
    """Return a new cluster that has no seed but its arbiter."""
    own = {
        "SEAFOAM_ARBITER": arbiter,
        "SEAFOAM_CLUSTER_NAME": f"replicas-{uuid.uuid4()}",
        "SEAFOAM_LISTEN_IP": "127.0.0.1",
        "SEAFOAM_LISTEN_PORT": "0",
    }
    return _running(Machine(directory, {**own, **variables}))


@contextlib.contextmanager
def voters(directory: Path, **variables: str) -> Iterator[tuple[Machine, Callable[..., int]]]:
    """Yield a new cluster without last wills, and a function that starts the voter a, b or c."""
    ports = {name: free_port() for name in "abc"}
    own = {
        "SEAFOAM_CLUSTER_NAME": f"voters-{uuid.uuid4()}",
        "SEAFOAM_LIGHTHOUSES": ",".join(f"{it}=127.0.0.1:{port}" for it, port in ports.items()),
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_LAST_WILL": "false",
        "XDG_STATE_HOME": str(directory),
    }
    with _running(Machine(directory, {**own, **variables})) as made:

        def start(name: str, *arguments: str, **more: str) -> int:
            voter = {"SEAFOAM_NAME": name, "SEAFOAM_LISTEN_PORT": str(ports[name])}
            return made.program(*arguments, **voter, **more)

        yield made, start


@contextlib.contextmanager
def _running(made: Machine) -> Iterator[Machine]:
    made.book.write_text("")
    with made.stack:
        yield made


def succession(made: Machine, spans: dict[str, Span], victim: int) -> float:
    """Kill a process, and return the milliseconds until others act on all of its subjects."""
    lost = {subject: span for subject, span in spans.items() if span.holder == victim}
    killed = made.kill(victim)
    time.sleep(0.2)  # reading the book would compete with the successor for a processor
    for subject, span in lost.items():
        made.latest(subject, span)
    now = made.spans()
    begins = (min(it.begin for it in now[key] if it.token > lost[key].token) for key in lost)
    return (max(begins) - killed) / 1e6


def trials(kind: str, count: int) -> Iterable[float]:
    """Yield the time to the successor, with three processes of which one is killed each time."""
    for _ in range(count):
        with tempfile.TemporaryDirectory() as directory, machine(Path(directory)) as made:
            role = "lead" if kind == "leader" else "work"
            first = made.command() if kind == "seafoam lead" else made.program(role)
            made.latest(KEYS[0] if "worker" in kind else "lead")
            for _ in range(2):
                _ = made.command() if kind == "seafoam lead" else made.program(role)
            time.sleep(1.5)
            spans = {subject: it[-1] for subject, it in made.spans().items()}
            others = [span.holder for span in spans.values() if span.holder != first]
            victim = others[0] if kind == "worker" else first
            if any(span.holder == victim for span in spans.values()):
                yield succession(made, spans, victim)
            assert not made.overlaps(), made.overlaps()


def main(count: str = "20") -> None:
    """Print a table."""
    print("| killed | trials | median ms | max ms |\n| --- | --- | --- | --- |")
    for kind in ("leader", "worker", "worker that leads", "seafoam lead"):
        times = list(trials(kind, int(count)))
        print(f"| {kind} | {len(times)} | {statistics.median(times):.0f} | {max(times):.0f} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
