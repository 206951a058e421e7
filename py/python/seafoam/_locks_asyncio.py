"""Locks for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import closing
from functools import cached_property, partial
from types import TracebackType
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from seafoam._cancellation import shielded
from seafoam._duration import Duration, to_seconds
from seafoam._errors import LockLost
from seafoam._forked import left_to_parent
from seafoam._locks import BaseLock, is_interruption, reporting_loss, take_block
from seafoam._loop import result
from seafoam._loss_watch import LossWatch
from seafoam._threads_asyncio import Threads

if TYPE_CHECKING:
    from typing_extensions import Self

    from seafoam._native import NativeRunner

_P = ParamSpec("_P")
_T = TypeVar("_T")

_LOSS = "the lock was lost"


class Lock(BaseLock):
    """The lock of a `lock` block, or the result of `try_lock`. It is true if it was acquired.

    `async with await cluster.try_lock(name) as lock:` releases it at the end of the block, which
    is entered in either case. Garbage collection does not release it.
    """

    @cached_property
    def _threads(self) -> Threads:
        return Threads(self._run)

    def held(self) -> bool:
        """Return whether the caller still has the lock. Each call reads the clock.

        The function of a cancelled `to_thread` gets false too.
        """
        return self._threads.is_held()

    async def to_thread(
        self, function: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs
    ) -> _T:
        """Call a blocking function as `asyncio.to_thread` does, and keep the lock until it ends.

        A thread cannot be interrupted, so a cancellation, the end of the block and `release` wait
        for the function, and the lock outlasts `leave`. The lease can still expire: a long function
        should check `held()`.

        Raises LockLost, without calling the function, if the lock is not held.
        """
        lost = LockLost("the function was not called, because the lock is not held")
        return await self._threads.call(partial(function, *args, **kwargs), lost)

    async def wait_lost(self) -> None:
        """Wait until the caller no longer has the lock, for any reason."""
        if self._run is not None:
            await result(self._run.lost())

    async def extend(self, *, at_most: Duration, at_least: Duration = 0.0) -> bool:
        """Replace the hold times of a lock that has `at_most`. They count from now.

        Return false if the lock has expired or nobody can decide in time. It then counts as lost.
        Raises `invalid_config` if the lock has a lease.
        """
        least, most = to_seconds("at_least", at_least), to_seconds("at_most", at_most)
        is_extended: bool = await result(self._runner.extend(least, most))
        return is_extended

    async def release(self) -> None:
        """Release the lock if it was acquired. Wait until that is recorded, for 2 s at most."""
        try:
            await self._threads.join()  # the functions of `to_thread` still need the lock
        finally:
            ended = self._runner.end(None)
        await result(ended)

    async def __aenter__(self) -> Self:
        """Return this object."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Release the lock."""
        with left_to_parent(), shielded():
            await self.release()


async def acquire(runner: NativeRunner) -> Lock:
    """Wait for the decision about a lock."""
    try:
        while await result(runner.ready()):
            # None means that the offer has expired meanwhile.
            if (run := runner.start()) is not None:
                return Lock(runner, run)
    except BaseException:
        runner.close()
        raise
    return Lock(runner, None)


class Locking:
    """The result of `Cluster.lock`: `async with cluster.lock(name) as lock:`.

    Each block acquires the lock anew. Several tasks can share this object.
    """

    def __init__(self, begin: Callable[[], NativeRunner]) -> None:
        """Store the call. Nothing happens before the block is entered."""
        self._begin = begin
        # After a loss, the next block can begin before the last one has ended.
        self._blocks: dict[object, tuple[Lock, LossWatch]] = {}

    async def __aenter__(self) -> Lock:
        """Wait for the lock."""
        task = asyncio.current_task()
        if task in self._blocks:
            raise RuntimeError("this task is in the block already: a lock is not reentrant")
        lock = await acquire(self._begin())
        lock._threads.keep_results_for(task, _LOSS)
        self._blocks[task] = (lock, LossWatch(lock._acquired().watch(), _LOSS))
        return lock

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Release the lock. Raise LockLost if it was not held until now."""
        lock, watch = take_block(self._blocks, asyncio.current_task())
        # A block that has caught its cancellation may have stopped early, so it has not succeeded.
        if watch.was_seen():
            lock._acquired().note_stop()
        is_cancelled_by_loss = watch.leave(error)
        is_interrupted = is_interruption(error) and not is_cancelled_by_loss
        with closing(lock._runner), reporting_loss(error, is_interrupted=is_interrupted):
            await lock._threads.join()
            with shielded():
                await result(lock._runner.unlock())


Lock.__module__ = Locking.__module__ = "seafoam"
