"""Gives the cancellations of asyncio and AnyIO one effect: work is told to stop, and awaited."""

from __future__ import annotations

import asyncio
import math
import sys
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, nullcontext
from typing import Any
from weakref import WeakKeyDictionary

GRACE_SECONDS = 1.0
"""Delay of a postponed cancellation, in which the task can commit, clean up and complete."""

_postponed = WeakKeyDictionary["asyncio.Future[Any]", tuple[object, ...]]()
"""The cancellations that `postpone` has not delivered, each with its message."""


def _anyio() -> Any:  # noqa: ANN401 - AnyIO is optional
    """Return the module AnyIO if one of its cancel scopes can be open, and otherwise None."""
    return sys.modules.get("anyio") if "anyio._backends._asyncio" in sys.modules else None


def shielded() -> AbstractContextManager[object]:
    """Return a context in which a cancel scope of AnyIO has no effect.

    AnyIO repeats its cancellation at each `await`, which would end every wait of a cleanup. A
    second cancellation by asyncio, such as a second Ctrl-C, still arrives.
    """
    anyio = _anyio()
    return nullcontext() if anyio is None else anyio.CancelScope(shield=True)


async def wait_despite_cancellation(
    futures: Collection[asyncio.Future[Any]],
    cancellation: asyncio.CancelledError | None = None,
    on_repetition: Callable[[], object] = lambda: None,
) -> asyncio.CancelledError | None:
    """Wait until the futures are done. Return the last cancellation, for the caller to pass on.

    `cancellation` is one that has already arrived. `on_repetition` is called for each further one.
    """
    while not all(future.done() for future in futures):
        try:
            with nullcontext() if cancellation is None else shielded():
                await asyncio.wait(futures)
        except asyncio.CancelledError as error:
            if cancellation is not None:
                on_repetition()
            cancellation = error
    return cancellation


def count_cancellations(task: asyncio.Task[Any]) -> int:
    """Return the number of requests to cancel a task. Python 3.10 does not count them."""
    return task.cancelling() if hasattr(task, "cancelling") else 0


def is_in_cancelled_scope() -> bool:
    """Return whether AnyIO will cancel the running task again at its next `await`."""
    anyio = _anyio()
    return anyio is not None and anyio.current_effective_deadline() == -math.inf


def postpone(task: asyncio.Task[Any], cancellation: asyncio.CancelledError) -> None:
    """Cancel a task again after `GRACE_SECONDS`. It has just caught a cancellation by seafoam."""
    _postponed[task] = cancellation.args[:1]
    task.get_loop().call_later(GRACE_SECONDS, deliver, task)


def deliver(task: asyncio.Task[Any]) -> None:
    """Deliver the postponed cancellation of a task, if it has one and is still running."""
    if not task.done() and task in _postponed:
        if hasattr(task, "uncancel"):
            task.uncancel()  # so that the request counts once
        task.cancel(*_postponed.pop(task))


def is_postponed(task: asyncio.Future[Any]) -> bool:
    """Return whether a task has not seen its cancellation, because `postpone` still has it."""
    return task in _postponed


def withdraw(task: asyncio.Future[Any]) -> None:
    """Drop the postponed cancellation of a task."""
    _postponed.pop(task, None)
