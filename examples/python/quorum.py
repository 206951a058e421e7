"""Prints the validity of the cluster, and its leader."""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Print the present state, and then each change."""
    async with seafoam.Cluster() as cluster:
        async for event in cluster.events(initial=True):
            if isinstance(event, seafoam.ValidityEvent):
                print("validity:", event.state)
            elif isinstance(event, seafoam.LeaderEvent):
                print("leader:", event.leader.name if event.leader else "none")


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
