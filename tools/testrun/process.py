"""Run one command while it makes progress, with its output in a file. Leave nothing behind."""

import contextlib
import os
import signal
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

GRACE_S = 5.0
POLL_S = 0.05
# Output beyond this size is no progress: the command probably prints in an endless loop.
MOST_LOG_BYTES = 256 << 20


@dataclass(frozen=True)
class Ended:
    """How a command ended."""

    status: int
    seconds: float
    stalled: bool
    processor_s: float = 0.0
    """Processor time of the command and of the children that it waited for."""


class Silence:
    """The time since a command's last output, as it would have passed on an idle machine."""

    def __init__(self, now: float) -> None:
        """Begin at this time of the monotonic clock."""
        self._now, self._log_bytes, self._seconds = now, 0, 0.0

    def update(self, now: float, log_bytes: int, load_per_core: float) -> float:
        """Return the time in seconds. It passes more slowly while tasks wait for a processor."""
        self._seconds += (now - self._now) / max(load_per_core, 1.0)
        if self._log_bytes < log_bytes <= MOST_LOG_BYTES:
            self._seconds = 0.0
        self._now, self._log_bytes = now, log_bytes
        return self._seconds


def load_per_core() -> float:
    """Return the number of running and runnable tasks per processor, over the last minute."""
    return os.getloadavg()[0] / (os.cpu_count() or 1)


def run(
    argv: Sequence[str],
    *,
    cwd: Path,
    env: Mapping[str, str],
    log: Path,
    silence_s: float,
    stop: threading.Event,
    niceness: int = 0,
) -> Ended:
    """Run to the end, until the `Silence` reaches `silence_s`, or until `stop` is set.

    The command gets a session of its own, so that its children are stopped too: a test that
    hangs is usually a grandchild of the command that was started.
    """
    started = time.monotonic()
    with log.open("wb") as sink:
        sink.write(f"$ {' '.join(argv)}\n".encode())
        sink.flush()
        try:
            child = subprocess.Popen(
                argv,
                cwd=cwd,
                env=dict(env),
                stdin=subprocess.DEVNULL,
                stdout=sink,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        except OSError as error:
            sink.write(f"cannot start: {error}\n".encode())
            return Ended(127, 0.0, stalled=False)
        try:
            if niceness:
                _lower_priority(child.pid, niceness)
            processor_s = _wait(child, sink.fileno(), silence_s, stop)
        finally:
            _end_group(child)
    seconds = time.monotonic() - started
    return Ended(child.returncode, seconds, processor_s is None, processor_s or 0.0)


def _lower_priority(session: int, niceness: int) -> None:
    """Lower the priority of a new session, as far as the system allows."""
    with contextlib.suppress(OSError):
        os.setpriority(os.PRIO_PGRP, session, max(os.nice(0), niceness))
    # With autogrouping, Linux compares nice values only within a session: see sched(7).
    with contextlib.suppress(OSError):
        Path(f"/proc/{session}/autogroup").write_text(str(niceness))


def _wait(
    child: subprocess.Popen[bytes], log: int, silence_s: float, stop: threading.Event
) -> float | None:
    """Return the processor time of the command, or None if it has not ended."""
    silence = Silence(time.monotonic())
    while True:
        pid, status, usage = os.wait4(child.pid, os.WNOHANG)
        if pid:
            child.returncode = os.waitstatus_to_exitcode(status)
            return usage.ru_utime + usage.ru_stime
        silent_s = silence.update(time.monotonic(), os.fstat(log).st_size, load_per_core())
        if silent_s >= silence_s or stop.wait(POLL_S):
            return None


def _end_group(child: subprocess.Popen[bytes]) -> None:
    """End what is left of the command: politely first, as it may have files to remove."""
    if child.poll() is None:
        _signal(child.pid, signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            child.wait(GRACE_S)
    _signal(child.pid, signal.SIGKILL)
    child.wait()


def _signal(group: int, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(group, number)
