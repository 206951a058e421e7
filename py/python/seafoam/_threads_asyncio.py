"""Blocking functions that a lock or a run outlasts, for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextvars import copy_context
from typing import TYPE_CHECKING, Any, TypeVar

from seafoam._runs import reject_coroutine

if TYPE_CHECKING:
    from seafoam._native import NativeRun

T = TypeVar("T")


async def join(threads: Collection[asyncio.Future[Any]]) -> None:
    """Wait until the threads have ended, and only then raise a cancellation of the caller."""
    cancellation = None
    while not all(thread.done() for thread in threads):
        try:
            await asyncio.wait(threads)
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation is not None:
        raise cancellation


def start_thread(
    function: Callable[[], T],
    run: NativeRun | None,
    lost: Exception,
    threads: set[asyncio.Future[Any]],
) -> asyncio.Future[T]:
    """Call a function in a thread, which is in `threads` until it ends, and keep `run` for it.

    The result is `lost` if the run is not held when the thread begins.
    """

    def call() -> T:
        if run is None or not run.is_held():
            raise lost
        run.set_blocking(True)
        try:
            value = function()
        except StopIteration as error:  # the future would never complete
            raise RuntimeError("the function raised StopIteration") from error
        finally:
            run.set_blocking(False)
        reject_coroutine(value)
        return value

    # A task would not do, because `asyncio.run` cancels all tasks at its end.
    thread = asyncio.get_running_loop().run_in_executor(None, copy_context().run, call)
    threads.add(thread)
    thread.add_done_callback(threads.discard)
    return thread
