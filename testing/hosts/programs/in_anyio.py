"""Runs a program for asyncio in a task group of AnyIO, which a signal cancels."""

import runpy
import signal
import sys
from collections.abc import Awaitable
from unittest import mock

import anyio


async def serve(main: Awaitable[None]) -> None:
    """Await the coroutine that the program has passed to `asyncio.run`."""

    async def cancel_at_signal() -> None:
        with anyio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
            await anext(signals)
            tasks.cancel_scope.cancel()

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(cancel_at_signal)
        await main
        tasks.cancel_scope.cancel()


with mock.patch("asyncio.run") as run:
    runpy.run_path(sys.argv[1], run_name="__main__")
anyio.run(serve, *run.call_args.args)
