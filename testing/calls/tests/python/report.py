"""The lines that `judge.py` reads."""

import contextlib
import os
import time
from pathlib import Path


def emit(*fields):
    # One system call, so that the lines of different threads do not mix.
    os.write(1, ("\t".join(map(str, fields)) + "\n").encode())


def violation(kind, detail):
    """Report a fault. Further lines of `detail` only appear in the log."""
    emit("VIOLATION", f"{kind}: {detail}".replace("\t", " "))


def processor_waits_s():
    """Return how long each thread has waited for a processor: the second field of `schedstat`."""
    waits_s = {}
    for thread in Path("/proc/self/task").iterdir():
        with contextlib.suppress(OSError, IndexError):  # it has exited
            waits_s[thread.name] = int((thread / "schedstat").read_bytes().split()[1]) / 1e9
    return waits_s


class Stopwatch:
    """Counts the waits of all threads, because any of them can hold the interpreter's lock."""

    def __init__(self):
        self._waits_s = processor_waits_s()
        self._began = time.monotonic()

    def report(self, bound, name):
        took_s = time.monotonic() - self._began
        waited_s = sum(
            wait_s - self._waits_s.get(thread, 0) for thread, wait_s in processor_waits_s().items()
        )
        emit("TIME", bound, name, f"{took_s:.3f}", f"{waited_s:.3f}")


@contextlib.contextmanager
def timed(bound, name):
    stopwatch = Stopwatch()
    try:
        yield
    finally:
        stopwatch.report(bound, name)
