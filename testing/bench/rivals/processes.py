"""Child processes that read commands and print reports as lines of words, and the servers."""

from __future__ import annotations

import base64
import os
import select
import socket
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

HERE = Path(__file__).resolve().parent
TREE = HERE.parents[2]
TOOLS = Path(os.environ.get("RIVALS", TREE / ".tools" / "rivals"))
WORK = TREE / "build" / "rivals"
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
        self.send_signal = self._child.send_signal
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


def make_secrets() -> None:
    """Write a key for seafoam, and certificates for the other systems."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    for options in (
        "-keyout ca.key -out ca.pem -subj /CN=bench -addext keyUsage=keyCertSign",
        "-keyout key.pem -out cert.pem -subj /CN=localhost -CA ca.pem -CAkey ca.key "
        "-addext subjectAltName=DNS:localhost,IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    ):
        subprocess.run(f"{new} {options}".split(), cwd=WORK, check=True, capture_output=True)
    (WORK / "keys").touch(0o600)
    (WORK / "keys").write_bytes(base64.b64encode(os.urandom(32)) + b"\n")


def start_redis(port: int, *options: str, secure: bool = False) -> Process:
    """Start a Redis server that never disconnects a slow subscriber."""
    tls = "--port 0 --tls-auth-clients no --tls-cert-file cert.pem --tls-key-file key.pem"
    listen = f"{tls} --tls-port {port}" if secure else f"--port {port}"
    common = ["--bind", "127.0.0.1", "--save", "", "--client-output-buffer-limit", "pubsub 0 0 0"]
    return _start_server(port, "redis-server", "--dir", WORK, *listen.split(), *common, *options)


def start_nats(port: int, secure: bool) -> Process:
    """Start a NATS server with a system account, which reports lost clients."""
    config = WORK / f"nats-{port}.conf"
    tls = f'tls {{ cert_file: "{WORK}/cert.pem", key_file: "{WORK}/key.pem", timeout: 10 }}\n'
    config.write_text(
        f'listen: "127.0.0.1:{port}"\nsystem_account: SYS\n'
        "accounts { APP { users: [{user: app, password: app}] }, "
        "SYS { users: [{user: sys, password: sys}] } }\n" + (tls if secure else "")
    )
    return _start_server(port, "nats-server", "-c", config)


def _start_server(port: int, *command: object) -> Process:
    server = Process(f"{command[0]}-{port}", command, reports=False)
    for _ in range(500):
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return server
        except OSError:
            time.sleep(0.02)
    raise MeasurementError(f"{command[0]} does not listen on port {port}")
