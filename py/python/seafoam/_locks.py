"""Locks: the part that the forms for asyncio and for threads share."""

import threading
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from seafoam._errors import LockLost, SeafoamError
from seafoam._native import NativeRun, NativeRunner
from seafoam._words import ErrorCode
from seafoam._work import Hold, RunningWork, next_rank, report_held

_UNTESTED = (
    "the result of try_lock was never tested, so the work runs even if another caller holds the "
    "lock: do the work under `if lock:`, or wait for the lock with `cluster.lock(name)`"
)


class HoldTimes(NamedTuple):
    """The times of a lock in seconds, which the native module reads."""

    at_least: float
    at_most: float | None
    lease: float | None


@contextmanager
def reporting_loss(block_error: BaseException | None, *, is_interrupted: bool) -> Iterator[None]:
    """Turn the error of a release into LockLost, with the block's own error as its cause.

    An interruption from outside, such as Ctrl-C or a cancellation, must reach its handler instead.
    """
    try:
        yield
    except SeafoamError as error:
        if error.code is not ErrorCode.NOT_LEADER:
            raise
        if not is_interrupted:
            raise LockLost(error.message) from block_error


def is_interruption(error: BaseException | None) -> bool:
    """Return whether a block has ended by something that `except Exception` does not catch."""
    return error is not None and not isinstance(error, Exception)


class BaseLock:
    """The lock of a `lock` block, or the result of `try_lock`. It is true if it was acquired."""

    def __init__(self, owner: RunningWork, runner: NativeRunner, run: NativeRun | None) -> None:
        """Create a result. Applications get it from `lock` and `try_lock`."""
        self._owner, self._runner = owner, runner
        self._run = run
        self._holder = runner.holder() if run is None else None
        self._rank = next_rank()
        self._needs_test = True
        if run is not None:
            owner.loose_locks[id(self)] = self

    def __bool__(self) -> bool:
        """Return whether the lock was acquired."""
        self._needs_test = False
        return self._run is not None

    @property
    def holder(self) -> str | None:
        """The name of the member that holds the lock, or None if it was acquired."""
        self._needs_test = False
        return self._holder

    @property
    def token(self) -> int:
        """The fencing token, higher than those of all earlier holders.

        Raises LockLost if the lock was not acquired.
        """
        self._needs_test = False  # work that takes the token cannot begin without the lock
        return self._acquired().token()

    def held(self) -> bool:
        """Return whether the caller still has the lock. Each call reads the clock.

        It is also false if the caller is inside another hold that has told it to stop.
        """
        self._needs_test = False
        return self._run is not None and report_held(self._rank, self._run.is_held)

    def _acquired(self) -> NativeRun:
        """Return the run of the lock. Raises LockLost if it was not acquired."""
        if self._run is None:
            raise LockLost("the lock was not acquired: use the result of try_lock under `if lock:`")
        return self._run

    def _hold_for_block(self) -> Hold:
        """Return the hold for a block that begins, and whose end releases the lock."""
        self._owner.loose_locks.pop(id(self), None)
        return Hold.of_run("lock", self._acquired())

    @contextmanager
    def _requiring_test(self, block_error: BaseException | None) -> Iterator[None]:
        """Raise RuntimeError after a release if the application has not tested the result.

        That includes an acquired lock, so that the mistake shows before two callers ever meet. A
        block that has failed may not have reached its test.
        """
        is_untested, self._needs_test = self._needs_test, False
        yield
        if is_untested and block_error is None:
            raise RuntimeError(_UNTESTED)

    def __del__(self) -> None:
        """Report a result that was neither tested nor released, as for an unawaited coroutine."""
        if self._needs_test:
            warnings.warn(_UNTESTED, RuntimeWarning, stacklevel=2)

    def __repr__(self) -> str:
        """Return a text with the token or the holder."""
        if self._run is None:
            return f"<lock, held by {self._holder}>"
        return f"<lock, token {self._run.token()}>"


class BaseLocking:
    """The result of `Cluster.lock`. It has one open block at a time, so it knows which one ends."""

    def __init__(self, owner: RunningWork, begin: Callable[[], NativeRunner]) -> None:
        """Store the call. Nothing happens before the block is entered."""
        self._owner, self._begin = owner, begin
        self._block = threading.Lock()

    def _open_block(self, lock: BaseLock) -> None:
        """Prepare for the block, which runs only with the lock and so needs no test."""
        if not lock:
            raise LockLost("the wait for the lock has ended without it")
        if not self._block.acquire(blocking=False):
            lock._runner.end(None)
            raise LockLost(
                "another block of this object has lost the lock and is still running: to begin "
                "nevertheless, call `cluster.lock` for each block"
            )
