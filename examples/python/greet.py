"""Greets the other members every two seconds. Start it in two terminals."""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Print the broadcasts of the others, and send our own."""
    async with seafoam.Cluster() as cluster:
        cluster.on_broadcast(lambda origin, data: print(origin.name, "says", data.decode()))
        await cluster.ready()
        print("ready")
        while True:
            cluster.broadcast("hello")
            await asyncio.sleep(2)


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
