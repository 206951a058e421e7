"""Runs the job, task or lock that WORK names, until it is cancelled."""

import asyncio
import os
import time

import anyio
import seafoam


async def main() -> None:
    """Be a member, and work."""

    async def work(_: object = None) -> None:
        try:
            print("working:", cluster.local_node().name)
            await anyio.sleep_forever()
        finally:
            with anyio.CancelScope(shield=True):
                await anyio.sleep(0.3)
            print("cleaned up")

    async with seafoam.Cluster() as cluster:
        await cluster.ready(2)
        if os.environ["WORK"] == "job":
            async with cluster.run_as_leader(work, job="work"):
                await anyio.sleep_forever()
        elif os.environ["WORK"] == "task":
            await cluster.run_task("work", time.time(), work)
        else:
            async with cluster.lock("work"):
                await work()


asyncio.run(main())
