"""Locks: the part that the forms for asyncio and for threads share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from seafoam._errors import LockLost, SeafoamError
from seafoam._forked import left_to_parent
from seafoam._words import ErrorCode

if TYPE_CHECKING:
    from seafoam._native import NativeRun, NativeRunner

_Block = TypeVar("_Block")


class HoldTimes(NamedTuple):
    """The times of a lock in seconds, which the native module reads."""

    at_least: float
    at_most: float | None
    lease: float | None


@contextmanager
def reporting_loss(block_error: BaseException | None, *, is_interrupted: bool) -> Iterator[None]:
    """Turn the error of `unlock` into LockLost, with the block's own error as its cause.

    An interruption from outside, such as Ctrl-C or a cancellation, must reach its handler instead.
    """
    try:
        with left_to_parent():
            yield
    except SeafoamError as error:
        if error.code is not ErrorCode.NOT_LEADER:
            raise
        if not is_interrupted:
            raise LockLost(error.message) from block_error


def is_interruption(error: BaseException | None) -> bool:
    """Return whether a block has ended by something that `except Exception` does not catch."""
    return error is not None and not isinstance(error, Exception)


def take_block(blocks: dict[object, _Block], owner: object) -> _Block:
    """Remove and return the open block of a task or thread, or the oldest block if it has none.

    A block can end in another task than it began in, as in a generator or a dependency of FastAPI.
    """
    return blocks.pop(owner if owner in blocks else next(iter(blocks)))


class BaseLock:
    """The lock of a `lock` block, or the result of `try_lock`. It is true if it was acquired."""

    def __init__(self, runner: NativeRunner, run: NativeRun | None) -> None:
        """Create a result. Applications get it from `lock` and `try_lock`."""
        self._runner = runner
        self._run = run
        self._holder = runner.holder() if run is None else None

    def __bool__(self) -> bool:
        """Return whether the lock was acquired."""
        return self._run is not None

    @property
    def holder(self) -> str | None:
        """The name of the member that holds the lock, or None if it was acquired."""
        return self._holder

    @property
    def token(self) -> int:
        """The fencing token, higher than those of all earlier holders. 0 if it was not acquired."""
        return 0 if self._run is None else self._run.token()

    def held(self) -> bool:
        """Return whether the caller still has the lock. Each call reads the clock."""
        return self._run is not None and self._run.is_held()

    def _acquired(self) -> NativeRun:
        """Return the run of the lock. Raises LockLost if it was not acquired."""
        if self._run is None:
            raise LockLost("the wait for the lock has ended without it")
        return self._run

    def __repr__(self) -> str:
        """Return a text with the token or the holder."""
        return f"<lock, token {self.token}>" if self else f"<lock, held by {self._holder}>"
