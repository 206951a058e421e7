"""Scheduled tasks and locks of simulated nodes."""

from typing import NoReturn

from seafoam._duration import Duration, to_seconds
from seafoam._native import SimHold


class _Hold:
    __slots__ = ("_native",)

    def __init__(self, native: SimHold) -> None:
        """Create a call. The methods of `Member` return these objects."""
        self._native = native

    def __bool__(self) -> NoReturn:
        """Raise TypeError, because `if lock:` would pass for each caller."""
        raise TypeError("a simulated call has no truth value: advance the clock, and call held()")

    def held(self) -> bool:
        """Return whether this call excludes all others at this instant, by its node's clock."""
        return self.token is not None

    def lost(self) -> bool:
        """Return whether the work must stop. It counts as running until the test ends it."""
        return self._native.is_lost()

    def done(self) -> bool:
        """Return whether the call has ended.

        Raises its error, such as `timeout`, or `closed` if its node has stopped.
        """
        return self._native.is_done()

    @property
    def token(self) -> int | None:
        """The fencing token while `held` returns true, and otherwise None."""
        return self._native.token()


class Task(_Hold):
    """A call of `Member.run_task`. Each run starts by itself, and lasts until the test ends it."""

    __slots__ = ()

    @property
    def attempt(self) -> int | None:
        """The number of the attempt, from 1, while `held` returns true, and otherwise None."""
        return self._native.attempt()

    def succeed(self) -> None:
        """Let the function return. Raises `not_leader` unless the run is held or lost."""
        self._native.finish(None)

    def fail(self, reason: str = "failed") -> None:
        """Let the function raise. Raises `not_leader` unless the run is held or lost."""
        self._native.finish(reason)


class Lock(_Hold):
    """A call of `Member.lock` or `Member.try_lock`. Advance the clock, then call `held`."""

    __slots__ = ()

    @property
    def holder(self) -> str | None:
        """The member that had the lock if `try_lock` has ended without it, and otherwise None."""
        return self._native.holder()

    def extend(self, *, at_most: Duration, at_least: Duration = 0.0) -> None:
        """Replace the hold times of a lock that has `at_most`. If that times out, it is lost."""
        self._native.extend(to_seconds("at_least", at_least), to_seconds("at_most", at_most))

    def release(self) -> None:
        """Release the lock. Raises `not_leader` unless it is held or lost."""
        self._native.finish(None)


Task.__module__ = Lock.__module__ = "seafoam.sim"
