"""Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals."""

import asyncio
import sys

import seafoam


async def main() -> None:
    """Run until another member has sent a broadcast."""
    async with seafoam.Cluster() as cluster:  # configured by SEAFOAM_...; leaves at the end
        events = cluster.events()
        print(f"{cluster.local_node().name} waits for another member")
        await cluster.ready(2, timeout=60)
        cluster.broadcast("hello")
        async for event in events:
            match event:
                case seafoam.StatusEvent(node=node, status=status):
                    print(f"{node.name} is {status}")
                case seafoam.BroadcastEvent(origin=origin, bytes=data):
                    print(f"{origin.name} says {data.decode(errors='replace')}")
                    break
                case seafoam.ClosedEvent(error=str(reason)):  # such as a duplicate name
                    raise SystemExit(reason)


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except seafoam.SeafoamError as error:
        sys.exit(str(error))
