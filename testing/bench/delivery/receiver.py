"""The receiver of member.c, in asyncio."""

import asyncio
import os

import seafoam


async def main() -> None:
    """Read the events. `serve` sizes its batches by time, which valgrind distorts."""
    async with seafoam.Cluster() as cluster:
        print(cluster.local_node().address, flush=True)
        group = cluster.group("gate")
        async for event in group:
            if isinstance(event, seafoam.MessageEvent) and event.bytes[0]:
                os.write(1, b"\n")


asyncio.run(main())
