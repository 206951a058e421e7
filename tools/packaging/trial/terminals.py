"""Runs a program of the manuals as a reader does: `unshare --net python3 terminals.py COMMAND...`.

A copy passes if it ends with 0, or if it still runs a second after its start and then ends at
SIGTERM.
"""

import argparse
import contextlib
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from pair import turn_loopback_on

_DEADLINE_S = 120
# How long a program that does not end by itself gets to fail.
_WATCH_S = 1
# On Windows, `terminate` ends a process with 1.
_STOPPED = (0, 1) if sys.platform == "win32" else (0, -signal.SIGTERM, 128 + signal.SIGTERM)


class Terminal:
    """One running copy of the program."""

    def __init__(self, command: list[str]) -> None:
        """Start it. Its standard input stays open, like that of a terminal."""
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        )
        self.output = ""
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self.output += line

    def has_started(self, expected: str) -> bool:
        """Return whether it has printed the text, or without one, printed or started a node."""
        if expected:
            return expected in self.output
        with contextlib.suppress(OSError):  # a thread can end meanwhile
            threads = Path(f"/proc/{self.process.pid}/task").glob("*/comm")
            if any(name.read_text() == "seafoam\n" for name in threads):
                return True
        return self.output != ""

    def finish(self, expected: str) -> str:
        """End the program, and return what went wrong, or an empty string."""
        accepted = (0,) if self.process.poll() is not None else _STOPPED
        self.process.terminate()
        try:
            status = self.process.wait(_DEADLINE_S)
        except subprocess.TimeoutExpired:
            return "it does not end at SIGTERM"
        self._reader.join(_WATCH_S)  # a child of the program can keep the pipe open
        if status not in accepted:
            return f"it ended with {status}"
        if "Traceback (most recent call last)" in self.output:
            return "it printed a traceback"
        return "" if expected in self.output else f"it did not print {expected!r}"


def run(terminals: list[Terminal], expected: str, ends: bool) -> list[str]:
    """Watch the copies, and return their faults."""
    deadline = time.monotonic() + _DEADLINE_S
    for each in terminals:
        while each.process.poll() is None and (ends or not each.has_started(expected)):
            if any(other.process.poll() for other in terminals):
                break
            if time.monotonic() > deadline:
                return [f"it did not {'end' if ends else 'get going'} within {_DEADLINE_S} s"]
            time.sleep(0.05)
    deadline = time.monotonic() + _WATCH_S
    for each in terminals:
        with contextlib.suppress(subprocess.TimeoutExpired):
            each.process.wait(max(deadline - time.monotonic(), 0))
    return [fault for each in terminals if (fault := each.finish(expected))]


def main() -> int:
    """Run the copies, and print their output and their faults."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--copies", type=int, default=1)
    parser.add_argument("--expect", default="", help="a text that each copy must print")
    parser.add_argument("--ends", action="store_true", help="it must end by itself")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    arguments = parser.parse_args()
    turn_loopback_on()
    terminals = [Terminal(arguments.command) for _ in range(arguments.copies)]
    try:
        faults = run(terminals, arguments.expect, arguments.ends)
    finally:
        for each in terminals:
            each.process.kill()
    print(*(each.output for each in terminals), *faults, sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
