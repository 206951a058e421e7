"""Blocking functions that a lock or a run outlasts, for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextvars import copy_context
from typing import Any, TypeVar

from seafoam._runs import reject_coroutine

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


async def call_in_thread(function: Callable[[], T], threads: set[asyncio.Future[Any]]) -> T:
    """Call a function in a thread, which is in `threads` until it ends."""

    def call() -> T:
        try:
            value = function()
        except StopIteration as error:  # the future would never complete
            raise RuntimeError("the function raised StopIteration") from error
        reject_coroutine(value)
        return value

    # A task would not do, because `asyncio.run` cancels all tasks at its end.
    thread = asyncio.get_running_loop().run_in_executor(None, copy_context().run, call)
    threads.add(thread)
    thread.add_done_callback(threads.discard)
    await join([thread])
    return thread.result()
