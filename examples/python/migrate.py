"""Runs a block under a lock. Start it in two terminals: the second process waits for the first.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Wait for the lock, and work for a minute."""
    async with seafoam.Cluster() as cluster:
        name = cluster.local_node().name
        print(f"{name} waits for the lock")
        async with cluster.lock("migrate", lease=90):
            print(f"{name} migrates")
            await asyncio.sleep(60)  # stands for the work


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
