"""Waits for a state of other processes, with a deadline."""

import time
from collections.abc import Callable

LONG_S = 60.0
"""Even a loaded machine is faster."""
SHORTEST_POLL_S, LONGEST_POLL_S = 0.005, 0.05


class StuckError(AssertionError):
    """A state was not reached in time."""


def until[T](what: str, holds: Callable[[], T], within_s: float = LONG_S) -> T:
    """Wait until a function returns something true, and return that."""
    begin = time.monotonic()
    while not (result := holds()):
        if (waited_s := time.monotonic() - begin) > within_s:
            raise StuckError(f"not within {within_s:.0f} s: {what}")
        time.sleep(min(SHORTEST_POLL_S + waited_s / 20, LONGEST_POLL_S))
    return result
