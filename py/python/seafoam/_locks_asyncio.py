"""Locks for asyncio."""

from collections.abc import Callable
from contextlib import closing
from functools import cached_property, partial
from types import TracebackType
from typing import Self

from seafoam._cancellation import shielded
from seafoam._duration import Duration, to_seconds
from seafoam._errors import LockLost
from seafoam._forked import left_to_parent
from seafoam._locks import BaseLock, BaseLocking, is_interruption, reporting_loss
from seafoam._loop import result
from seafoam._native import NativeRunner, Pending
from seafoam._stop import BlockStop, Step
from seafoam._threads_asyncio import Threads
lazy from seafoam._work import RunningWork, note_end

_LOSS = "the lock was lost"


class Lock(BaseLock):
    """The lock of a `lock` block, or the result of `try_lock`. It is true if it was acquired.

    `async with await cluster.try_lock(name) as lock:` releases it at the end of the block. A loss
    cancels the block, which then raises LockLost. The block is entered in either case, so it must
    test the result with `if lock:`. Garbage collection does not release it.
    """

    _watch: BlockStop | None = None
    """Cancels the open block of `try_lock`. That of `lock` has its watch in `Locking`."""

    @cached_property
    def _threads(self) -> Threads:
        return Threads(self._run)

    async def to_thread[**P, T](
        self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call a blocking function as `asyncio.to_thread` does, and keep the lock until it ends.

        A thread cannot be interrupted, so a cancellation, the end of the block and `release` wait
        for the function, and the lock outlasts `leave`. The lease can still expire: a long function
        should check `held()`.

        Raises LockLost, without calling the function, if the lock is not held.
        """
        self._needs_test = False  # the function runs only with the lock
        lost = LockLost("the function was not called, because the lock is not held")
        return await self._threads.call(partial(function, *args, **kwargs), lost)

    async def wait_lost(self) -> None:
        """Wait until the caller no longer has the lock, for any reason."""
        if self._run is not None:
            await result(self._run.lost())
            note_end(self._rank)

    async def extend(self, *, at_most: Duration, at_least: Duration = 0.0) -> bool:
        """Replace the hold times of a lock that has `at_most`. They count from now.

        Return false if the lock has expired or nobody can decide in time. It then counts as lost.
        Raises `invalid_config` if the lock has a lease.
        """
        least, most = to_seconds("at_least", at_least), to_seconds("at_most", at_most)
        is_extended: bool = await result(self._runner.extend(least, most))
        return is_extended

    async def release(self) -> None:
        """Release the lock if it was acquired. Wait until that is recorded, for 2 s at most.

        Raises LockLost if the lock was lost, and RuntimeError if the result of `try_lock` was never
        tested. Further calls do nothing.
        """
        with self._requiring_test(None), reporting_loss(None, is_interrupted=False):
            try:
                await self._threads.join()  # the functions of `to_thread` still need the lock
            finally:
                if self._watch is not None:
                    self._note_stop(self._watch)
                    self._watch.close()  # the rest of the block may run without the lock
                ended = self._runner.end(None)
            async with Step():
                await result(ended)

    async def __aenter__(self) -> Self:
        """Return this object. From now on, a loss cancels the current task."""
        if self._run is not None and self._watch is None:
            self._watch = self._watch_block()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Release the lock, with the errors of `release`."""
        watch, self._watch = self._watch, None
        with self._requiring_test(error):
            if watch is not None:
                await self._end_block(watch, error, lambda: self._runner.end(None))

    def _watch_block(self) -> BlockStop:
        """Make a loss cancel the current task."""
        stop = BlockStop(self._owner, self._hold_for_block(), _LOSS)
        stop.watch(stop.caller, self._acquired().watch())
        return stop

    def _note_stop(self, watch: BlockStop) -> None:
        # A block that has caught its cancellation may have stopped early, so it has not succeeded.
        if watch.was_delivered:
            self._acquired().note_stop()

    async def _end_block(
        self, watch: BlockStop, error: BaseException | None, release: Callable[[], Pending]
    ) -> None:
        """Release the lock after a block that has ended with `error`. Raise LockLost for a loss."""
        self._note_stop(watch)
        is_cancelled_by_loss = watch.leave(error)
        is_interrupted = is_interruption(error) and not is_cancelled_by_loss
        reporting = reporting_loss(error, is_interrupted=is_interrupted)
        with closing(self._runner), reporting, left_to_parent():
            async with Step():
                await self._threads.join()
                with shielded():
                    await result(release())
            # An earlier `release` has taken the error, but the cancellation must not escape.
            if is_cancelled_by_loss:
                raise LockLost(_LOSS) from error


async def acquire(owner: RunningWork, runner: NativeRunner) -> Lock:
    """Wait for the decision about a lock."""
    try:
        while await result(runner.ready()):
            # None means that the offer has expired meanwhile.
            if (run := runner.start()) is not None:
                return Lock(owner, runner, run)
    except BaseException:
        runner.close()
        raise
    return Lock(owner, runner, None)


class Locking(BaseLocking):
    """The result of `Cluster.lock`: `async with cluster.lock(name) as lock:`.

    Each block acquires the lock anew. Several tasks can share this object.
    """

    async def __aenter__(self) -> Lock:
        """Wait for the lock."""
        lock = await acquire(self._owner, self._begin())
        self._open_block(lock)
        self._lock, self._watch = lock, lock._watch_block()
        return lock

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Release the lock. Raise LockLost if it was not held until now."""
        lock, watch = self._lock, self._watch
        self._block.release()
        await lock._end_block(watch, error, lock._runner.unlock)


Lock.__module__ = Locking.__module__ = "seafoam"
