"""Gives the cancellations of asyncio and AnyIO one effect: work is told to stop, and awaited."""

import asyncio
import sys
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, nullcontext
from typing import Any


def shielded() -> AbstractContextManager[object]:
    """Return a context in which a cancel scope of AnyIO has no effect.

    AnyIO repeats its cancellation at each `await`, which would end every wait of a cleanup. A
    second cancellation by asyncio, such as a second Ctrl-C, still arrives.
    """
    anyio = sys.modules.get("anyio") if "anyio._backends._asyncio" in sys.modules else None
    return nullcontext() if anyio is None else anyio.CancelScope(shield=True)


async def wait_despite_cancellation(
    futures: Collection[asyncio.Future[Any]],
    on_first: Callable[[], object] = lambda: None,
    on_repetition: Callable[[], object] = lambda: None,
) -> asyncio.CancelledError | None:
    """Wait until the futures are done. Return the last cancellation, for the caller to pass on."""
    cancellation = None
    while not all(future.done() for future in futures):
        try:
            with nullcontext() if cancellation is None else shielded():
                await asyncio.wait(futures)
        except asyncio.CancelledError as error:
            (on_first if cancellation is None else on_repetition)()
            cancellation = error
    return cancellation
