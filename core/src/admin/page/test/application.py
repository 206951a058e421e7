"""An application for the tests of the page. Its arguments name the kinds of work that it does."""

import asyncio
import contextlib
import sys
import time

import seafoam


async def work(_: seafoam.Run) -> None:
    """Run until cancelled."""
    await asyncio.Event().wait()


async def fail(_: seafoam.Run) -> None:
    """Fail with a text that must not become markup."""
    raise RuntimeError("<b>disk full</b>")


async def main(kinds: list[str]) -> None:
    """Work until the process is killed."""
    async with seafoam.Cluster() as cluster, contextlib.AsyncExitStack() as stack:
        if "leader" in kinds:
            await stack.enter_async_context(cluster.run_as_leader(work))
        if "job" in kinds:
            await stack.enter_async_context(cluster.run_as_leader(work, job="ticker"))
        if "failing" in kinds:
            await stack.enter_async_context(cluster.run_as_leader(fail, job="broken"))
        if "lock" in kinds:
            await stack.enter_async_context(cluster.lock("migration"))
        if "task" in kinds:
            with contextlib.suppress(RuntimeError):
                await cluster.run_task("report", time.time(), fail)
        await asyncio.Event().wait()


asyncio.run(main(sys.argv[1:]))
