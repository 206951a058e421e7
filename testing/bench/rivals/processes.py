"""Child processes that read commands and print reports as lines of words."""

import os
import select
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
TREE = HERE.parents[2]
TOOLS = Path(os.environ.get("RIVALS", TREE / ".tools" / "rivals"))
WORK = TREE / "build" / os.environ.get("BENCHMARK", "rivals")
"""Logs, keys and data of the last run. Not a temporary directory, which can ignore fsync."""
NETWORK = "10.9.0"
"""Addresses of the loopback interface that seafoam takes for those of different hosts."""


class MeasurementError(Exception):
    """A measurement has no result. The others continue."""


class Process:
    """A child process."""

    def __init__(
        self,
        name: str,
        command: Iterable[object],
        reports: bool = True,
        variables: dict[str, str] | None = None,
    ) -> None:
        """Start it. Without `reports`, its output goes to its log."""
        self.name = name
        self._rest = b""
        self._lines: list[list[str]] = []
        self._log = WORK / f"{name}.log"
        with self._log.open("ab") as log:
            self.started = time.monotonic_ns()
            self._child = subprocess.Popen(
                list(map(str, command)),
                stdin=subprocess.PIPE,
                stderr=log,
                stdout=subprocess.PIPE if reports else log,
                bufsize=0,
                env={**os.environ, **(variables or {})},
            )
        self.pid, self.send_signal = self._child.pid, self._child.send_signal
        _running.add(self)

    def tell(self, *words: object) -> None:
        """Send a command."""
        assert self._child.stdin is not None
        try:
            self._child.stdin.write((" ".join(map(str, words)) + "\n").encode())
        except OSError:
            raise self._exited() from None

    def fileno(self) -> int:
        """Return the descriptor of the reports."""
        assert self._child.stdout is not None
        return self._child.stdout.fileno()

    def read(self) -> None:
        """Collect the reports that have arrived."""
        data = os.read(self.fileno(), 65536)
        if not data:
            raise self._exited()
        *lines, self._rest = (self._rest + data).split(b"\n")
        self._lines += [line.decode().split() for line in lines]

    def pop(self, start: list[str]) -> list[int] | None:
        """Remove a report that begins with these words, and return its numbers."""
        for line in self._lines:
            if line[: len(start)] == start:
                self._lines.remove(line)
                return [int(word) for word in line[len(start) :]]
        return None

    def kill(self) -> None:
        """Send SIGKILL, and wait for the exit."""
        with self._child:
            self._child.kill()
        _running.discard(self)

    def cpu(self) -> int:
        """Return the processor time of all threads in nanoseconds."""
        try:
            return time.clock_gettime_ns(~self._child.pid << 3 | 2)  # as clock_getcpuclockid
        except OSError:
            raise self._exited() from None

    def sizes(self) -> dict[str, float]:
        """Return the use of resources by unit."""
        proc = Path(f"/proc/{self._child.pid}")
        lines = (proc / "smaps_rollup").read_text().splitlines()[1:]
        mib = {line.split(":")[0]: int(line.split()[1]) / 1024 for line in lines}
        return {
            "resident MiB": mib["Rss"],
            "private MiB": mib["Anonymous"],
            "descriptors": len(list((proc / "fd").iterdir())),
            "threads": len(list((proc / "task").iterdir())),
        }

    def _exited(self) -> MeasurementError:
        return MeasurementError(f"{self.name} has exited: {self._log.read_text()[-300:].strip()}")


_running: set[Process] = set()


def kill_children() -> None:
    """Kill the processes that this run has started."""
    for process in list(_running):
        process.kill()


@contextmanager
def own_children() -> Iterator[None]:
    """Kill the processes that a block has started, at its end."""
    earlier = set(_running)
    try:
        yield
    finally:
        for process in _running - earlier:
            process.kill()


def collect(
    processes: Iterable[Process], *start: object, seconds: float = 8.0, first: bool = False
) -> dict[Process, list[int]]:
    """Wait until each process, or the `first`, has printed a line that begins with these words."""
    words, end = list(map(str, start)), time.monotonic() + seconds
    waiting, poll, reports = {it.fileno(): it for it in processes}, select.poll(), {}
    for number in waiting:
        poll.register(number, select.POLLIN)
    ready = list(waiting)
    while True:
        for number in ready:
            if (numbers := waiting[number].pop(words)) is not None:
                reports[waiting.pop(number)] = numbers
                poll.unregister(number)
                if first:
                    return reports
        if not waiting:
            return reports
        if time.monotonic() > end:
            late = f"{len(waiting)} processes, such as {next(iter(waiting.values())).name}"
            raise MeasurementError(f"no '{words[0]}' within {seconds} s from {late}")
        ready = [number for number, _ in poll.poll(100)]
        for number in ready:
            waiting[number].read()


def cpu(processes: Iterable[Process]) -> int:
    """Return the sum of the processor times in nanoseconds."""
    return sum(it.cpu() for it in processes)


def enter_namespaces(variables: dict[str, str]) -> None:
    """Run this program again with these variables, unless it is that run.

    It then has only loopback, and no process outlives it.
    """
    if "RIVALS_INSIDE" in os.environ:
        return
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    enter = ["unshare", *user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    script = (
        f"ip link set lo up; ip address add {NETWORK}.254/24 dev lo; "
        'mount -t tmpfs tmpfs /dev/shm; ulimit -n $(ulimit -Hn); exec "$@"'
    )
    variables = variables | {
        "PATH": f"{TOOLS / 'bin'}:{os.environ['PATH']}",
        "BENCHMARK": WORK.name,
        "RIVALS": str(TOOLS),
        "RIVALS_INSIDE": "1",
        "SEAFOAM_LOG_LEVEL": "warn",
        "SEAFOAM_MULTICAST_ENABLED": "false",
    }
    os.execvpe("unshare", [*enter, "sh", "-ec", script, "sh", sys.executable, *sys.argv], variables)
