"""Judges a sequence by its output, so that all languages have the same limits.

A program prints lines with these fields, separated by tabs:

    CALL id name              a call has started, and must end by itself
    WAIT id name              a call has started, and may last until its cluster closes
    END id name outcome
    TIME bound name took_s waited_s     `waited_s` was spent waiting for a processor
    MEMORY kib                resident memory, printed regularly during cycles
    VIOLATION text            the program has found a fault itself
    CLOSED                    all clusters are closed
    DONE                      the program is about to exit
"""

import re
from collections import Counter

LIMITS_S = {
    "close": 1.0,
    # Callbacks have 1 s for their queued events.
    "close with callbacks": 2.0,
    # Its timeout of 5 s begins after the work has stopped, or after `work_timeout_millis`.
    "leave": 9.0,
    "removal": 0.5,
    # It waits 1 s for the callback.
    "removal of a running callback": 1.5,
    "cancellation": 1.0,
    "Ctrl-C": 0.4,
    # `serve` has 10 s to leave its group, and its handlers make further calls.
    "end of a loop": 12.0,
}
HANG_S = 60.0
AFTER_CLOSE_S = 30.0
EXIT_S = 30.0
GROWTH_KIB = 16 * 1024

# What the runtimes and sanitizers print about errors that no caller can catch.
_CRASH = re.compile(
    "panicked|defect in seafoam|Fatal Python|Exception ignored|Exception in thread|never awaited"
    "|Sanitizer|runtime error:"
)


class Judge:
    """The findings of one sequence. All times are seconds on one monotonic clock."""

    def __init__(self, now: float) -> None:
        """Begin at the start of the program."""
        self.violations: list[str] = []
        self.outcomes = Counter[tuple[str, str]]()
        self.slowest_s: dict[str, float] = {}
        self._calls: dict[str, tuple[str, float]] = {}
        self._waits: dict[str, str] = {}
        self._first_kib: int | None = None
        self._last_line_at = now
        self._closed_at: float | None = None
        self._done_at: float | None = None

    def read(self, line: str, now: float) -> None:
        """Take the next line of the output."""
        self._last_line_at = now
        match line.split("\t"):
            case ["CALL", number, name]:
                self._calls[number] = (name, now)
            case ["WAIT", number, name]:
                self._waits[number] = name
            case ["END", number, name, outcome]:
                self._calls.pop(number, None)
                self._waits.pop(number, None)
                self.outcomes[name, outcome] += 1
                if outcome == "internal":
                    self.violations.append(f"internal error: {name}")
            case ["TIME", bound, name, took_s, waited_s]:
                self._check_time(bound, name, float(took_s), float(waited_s))
            case ["MEMORY", kib]:
                self._first_kib = self._first_kib or int(kib)
                if int(kib) > self._first_kib + GROWTH_KIB:
                    self.violations.append(f"memory grows: from {self._first_kib} to {kib} KiB")
            case ["VIOLATION", text]:
                self.violations.append(text)
            case ["CLOSED"]:
                self._closed_at = now
            case ["DONE"]:
                self._done_at = now
            case _ if _CRASH.search(line):
                self.violations.append(f"crash: {line}")

    def _check_time(self, bound: str, name: str, took_s: float, waited_s: float) -> None:
        own_s = took_s - waited_s
        self.slowest_s[bound] = max(self.slowest_s.get(bound, 0.0), own_s)
        if own_s > LIMITS_S[bound]:
            self.violations.append(
                f"slow {bound}: {name} took {took_s:.2f} s, with {waited_s:.2f} s of waiting "
                f"for a processor; the limit is {LIMITS_S[bound]} s"
            )

    def overdue(self, now: float) -> str | None:
        """Return what the program should have finished by now, if anything."""
        if self._done_at is not None:
            return "the exit of the process" if now > self._done_at + EXIT_S else None
        if late := [name for name, since in self._calls.values() if now > since + HANG_S]:
            return ", ".join(late)
        if self._waits and self._closed_at is not None and now > self._closed_at + AFTER_CLOSE_S:
            return f"{', '.join(self._waits.values())} after close"
        return "the program prints nothing" if now > self._last_line_at + HANG_S else None

    def exited(self, code: int) -> None:
        """Take the exit code of a program that has exited by itself."""
        if code != 0 or self._done_at is None:
            self.violations.append(f"crash: exit code {code}")
