"""Blocking functions that a lock or a run outlasts, for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import copy_context
from typing import TYPE_CHECKING, Any, TypeVar

from seafoam._cancellation import (
    count_cancellations,
    is_postponed,
    postpone,
    wait_despite_cancellation,
)
from seafoam._runs import reject_coroutine

if TYPE_CHECKING:
    from seafoam._native import NativeRun

T = TypeVar("T")


class Threads:
    """The calls of `to_thread` of one lock or run."""

    def __init__(self, run: NativeRun | None) -> None:
        """Create an empty set. `run` is None if a lock was not acquired."""
        self._run = run
        self.running = set[asyncio.Future[Any]]()
        self.owner: asyncio.Future[Any] | None = None
        """The task that does the work of the lock or run."""

    async def call(self, function: Callable[[], T], lost: Exception) -> T:
        """Call a function in a thread, and keep the hold for it. Raise `lost` if that has ended."""
        task = asyncio.current_task()
        if is_postponed(task):
            await asyncio.sleep(0)  # a loop over `to_thread` must receive its cancellation too
        earlier = 0 if task is None else count_cancellations(task)
        thread = self._start(function, lost)
        cancellation = await wait_despite_cancellation([thread])
        if cancellation is None:
            return thread.result()
        # If another task returned a result, the owner that awaits it would never be cancelled.
        if task is not None and task is self.owner and self._keeps_results():
            postpone(task, cancellation, earlier)
            return thread.result()
        error = None if thread.cancelled() else thread.exception()
        if error is not None and error is not lost:
            message = "a function of to_thread has failed after its caller was cancelled"
            thread.get_loop().call_exception_handler({"message": message, "exception": error})
        raise cancellation

    async def join(self) -> None:
        """Wait until all functions have ended, and only then raise a cancellation of the caller."""
        cancellation = await wait_despite_cancellation(self.running)
        if cancellation is not None:
            raise cancellation

    def _keeps_results(self) -> bool:
        """Return whether the library tells a function that stops early from one that completes."""
        return self._run is not None and self._run.fails_if_stopped()

    def _start(self, function: Callable[[], T], lost: Exception) -> asyncio.Future[T]:
        run = self._run

        def call() -> T:
            if run is None or not run.begin_blocking():
                raise lost
            try:
                value = function()
            except StopIteration as error:  # the future would never complete
                raise RuntimeError("the function raised StopIteration") from error
            except SystemExit as error:  # asyncio would pass it out of the event loop
                if not run.retries_after_panic():
                    raise
                raise RuntimeError("the function raised SystemExit") from error
            finally:
                run.end_blocking()
            reject_coroutine(value)
            return value

        # A task would not do, because `asyncio.run` cancels all tasks at its end.
        thread = asyncio.get_running_loop().run_in_executor(None, copy_context().run, call)
        self.running.add(thread)
        thread.add_done_callback(self.running.discard)
        return thread
