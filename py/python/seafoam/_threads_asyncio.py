"""Blocking functions that a lock or a run outlasts, for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import ContextVar, copy_context
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

from seafoam._cancellation import (
    deliver,
    is_in_cancelled_scope,
    is_postponed,
    postpone,
    wait_despite_cancellation,
)
from seafoam._runs import reject_coroutine

if TYPE_CHECKING:
    from seafoam._native import NativeRun

T = TypeVar("T")


@dataclass
class _Call:
    """One call of `to_thread`. Its cancellation can be a timeout that concerns no other call."""

    run: NativeRun | None
    is_cancelled: bool = False
    has_seen_cancellation: bool = False
    """Whether `held` has told the function to stop, so that its result may be incomplete."""


_current_call = ContextVar[_Call]("seafoam_call")


async def _wait_until_cancelled(thread: asyncio.Future[Any]) -> asyncio.CancelledError | None:
    """Wait for a function. Return the cancellation of the caller if that comes first."""
    try:
        await asyncio.wait([thread])
    except asyncio.CancelledError as error:
        return error
    return None


class Threads:
    """The calls of `to_thread` of one lock or run."""

    def __init__(self, run: NativeRun | None) -> None:
        """Create an empty set. `run` is None if a lock was not acquired."""
        self._run = run
        self.running = set[asyncio.Future[Any]]()
        self._owner: asyncio.Future[Any] | None = None
        self._message: str | None = None

    def keep_results_for(self, owner: asyncio.Future[Any] | None, message: str | None) -> None:
        """Let `owner`, the task that does the work, get a function's result if seafoam cancels it.

        `message` identifies seafoam's cancellation. Without one, the caller must cancel `owner`
        immediately. Any other cancellation is raised as usual: it can be the timeout of one step,
        or concern the code after the work.
        """
        self._owner, self._message = owner, message

    def is_held(self) -> bool:
        """Return whether work may continue. A thread learns of its cancellation in this way."""
        run, call = self._run, _current_call.get(None)
        if run is None:
            return False
        # Only the function of a cancelled call is told to stop.
        if call is not None and call.run is run and call.is_cancelled:
            call.has_seen_cancellation = True
            return False
        return run.is_held()

    async def call(self, function: Callable[[], T], lost: Exception) -> T:
        """Call a function in a thread, and keep the hold for it. Raise `lost` if that has ended."""
        task = asyncio.current_task()
        if task is not None and is_postponed(task):
            deliver(task)  # cancelled work must not begin a further function
            await asyncio.sleep(0)
        call = _Call(self._run)
        thread = self._start(call, function, lost)
        first = await _wait_until_cancelled(thread)
        if first is None:
            return thread.result()
        # A thread cannot be interrupted, so the hold must last until the function has returned.
        call.is_cancelled = True
        cancellation = await wait_despite_cancellation([thread], first) or first
        is_from_seafoam = self._message is None or (
            cancellation is first and first.args == (self._message,)
        )
        # If another task returned a result, the owner that awaits it would never be cancelled.
        if (
            task is not None
            and task is self._owner
            and is_from_seafoam
            and self._can_complete(call)
        ):
            postpone(task, cancellation)
            return thread.result()
        error = None if thread.cancelled() else thread.exception()
        # The caller gets the cancellation, so nothing else would report this error.
        if error is not None and error is not lost:
            message = "a function of to_thread has failed after its caller was cancelled"
            thread.get_loop().call_exception_handler({"message": message, "exception": error})
        raise cancellation

    async def join(self) -> None:
        """Wait until all functions have ended, and only then raise a cancellation of the caller."""
        cancellation = await wait_despite_cancellation(self.running)
        if cancellation is not None:
            raise cancellation

    def _can_complete(self, call: _Call) -> bool:
        """Return whether the work would succeed if it continued, and still excludes all others."""
        if call.has_seen_cancellation or is_in_cancelled_scope():
            return False
        return self._run is not None and self._run.can_complete()

    def _start(self, call: _Call, function: Callable[[], T], lost: Exception) -> asyncio.Future[T]:
        """Start the function in the default executor, and add its future to `running`."""
        run = self._run

        def in_thread() -> T:
            _current_call.set(call)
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
        thread = asyncio.get_running_loop().run_in_executor(None, copy_context().run, in_thread)
        self.running.add(thread)
        thread.add_done_callback(self.running.discard)
        return thread
