"""Allows three requests per minute, in all processes together. Start it in two terminals.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Count two requests, and keep running."""
    async with seafoam.Cluster() as cluster:
        requests = cluster.map("requests")
        await requests.ready()
        for _ in range(2):
            count = await requests.add("alice", ttl=60)
            print(count.value, "allowed" if count.value <= 3 else "rejected")
        await asyncio.Event().wait()


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
