"""Blocking functions that a lock or a run outlasts, for asyncio."""

import asyncio
from collections.abc import Callable
from contextlib import closing
from contextvars import copy_context
from typing import Any

from seafoam._cancellation import wait_despite_cancellation
from seafoam._native import NativeRun
from seafoam._runs import reject_coroutine
from seafoam._stop import (
    BlockStop,
    Step,
    can_complete,
    due_stops,
    raise_due_stops,
    request_seen_stops,
)
from seafoam._work import Hold, Work, continue_here, entered


class _Call:
    """One call of `to_thread`. Its cancellation can be a timeout that concerns no other call."""

    is_cancelled = False
    has_seen_stop = False
    """Whether `held` has told the function to stop, so that its result may be incomplete."""

    def cancel(self) -> None:
        self.is_cancelled = True


class _Function(Work):
    """The function of a call, on its thread."""

    def __init__(self, call: _Call) -> None:
        super().__init__(None, Hold("call", lambda: not call.is_cancelled, lambda: None))
        self._call = call

    def note_stop(self) -> None:
        self._call.has_seen_stop = True


class Threads:
    """The calls of `to_thread` of one lock or run."""

    def __init__(self, run: NativeRun | None) -> None:
        """Create an empty set. `run` is None if a lock was not acquired."""
        self._run = run
        self.running = set[asyncio.Future[Any]]()

    async def call[T](self, function: Callable[[], T], lost: Exception) -> T:
        """Call a function in a thread, and keep the hold for it. Raise `lost` if that has ended."""
        await raise_due_stops()  # stopped work must not begin a further function
        call = _Call()
        thread = self._start(call, function, lost)
        async with Step(call.cancel):
            # A thread cannot be interrupted, so the hold must last until the function has returned.
            cancellation = await wait_despite_cancellation([thread], call.cancel)
            if call.has_seen_stop:
                request_seen_stops()
            # The application's own cancellation can be a timeout, or concern the code after a
            # block. Only the stop of a run includes it, because that ends the whole task.
            is_stop = cancellation is None or any(not isinstance(s, BlockStop) for s in due_stops())
            if not call.is_cancelled or (is_stop and self._can_complete(call)):
                return thread.result()
            error = None if thread.cancelled() else thread.exception()
            # The caller gets the cancellation, so nothing else would report this error.
            if error is not None and error is not lost:
                message = "a function of to_thread has failed after its caller was cancelled"
                thread.get_loop().call_exception_handler({"message": message, "exception": error})
        await raise_due_stops()
        raise cancellation or lost

    async def join(self) -> None:
        """Wait until all functions have ended, and only then raise a cancellation of the caller."""
        cancellation = await wait_despite_cancellation(self.running)
        if cancellation is not None:
            raise cancellation

    def _can_complete(self, call: _Call) -> bool:
        """Return whether the work would succeed if it continued, and still excludes all others."""
        if call.has_seen_stop or not can_complete():
            return False
        return self._run is not None and self._run.can_complete()

    def _start[T](
        self, call: _Call, function: Callable[[], T], lost: Exception
    ) -> asyncio.Future[T]:
        """Start the function in the default executor, and add its future to `running`."""
        run, works = self._run, entered(self._run)

        def in_thread() -> T:
            continue_here(works)
            if run is None or not run.is_held():
                raise lost
            try:
                with closing(_Function(call)):
                    value = function()
            except StopIteration as error:  # the future would never complete
                raise RuntimeError("the function raised StopIteration") from error
            except SystemExit as error:  # asyncio would pass it out of the event loop
                if not run.retries_after_panic():
                    raise
                raise RuntimeError("the function raised SystemExit") from error
            reject_coroutine(value)
            return value

        # A task would not do, because `asyncio.run` cancels all tasks at its end.
        thread = asyncio.get_running_loop().run_in_executor(None, copy_context().run, in_thread)
        self.running.add(thread)
        thread.add_done_callback(self.running.discard)
        return thread
