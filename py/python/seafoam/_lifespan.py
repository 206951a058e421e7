"""The lifespan protocol of ASGI, for the shared cluster."""

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from seafoam import _shared
from seafoam._errors import SeafoamError


async def leave_shared() -> None:
    """Leave and close the shared cluster, without blocking the event loop."""
    # Work that only this leave stops can occupy all threads of the default executor.
    await asyncio.get_running_loop().run_in_executor(ThreadPoolExecutor(1), _shared.leave)


async def run_lifespan(
    start: Callable[[], Awaitable[None]],
    receive: Callable[[], Awaitable[object]],
    send: Callable[[dict[str, Any]], Awaitable[None]],
) -> None:
    """Call `start` when the server starts, and leave the cluster when it stops."""
    await receive()
    try:
        await start()
    except (SeafoamError, ValueError) as error:
        await send({"type": "lifespan.startup.failed", "message": f"seafoam: {error}"})
        return
    await send({"type": "lifespan.startup.complete"})
    await receive()
    await leave_shared()
    await send({"type": "lifespan.shutdown.complete"})
