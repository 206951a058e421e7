import asyncio
import contextlib

import seafoam


async def main() -> None:
    async with seafoam.Cluster() as cluster:
        async for event in cluster.events(initial=True):
            if isinstance(event, seafoam.StatusEvent):
                print(event.node.name, event.status)
            elif isinstance(event, seafoam.ClosedEvent) and event.error:
                raise SystemExit(event.error)


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
