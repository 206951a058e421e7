"""One process has the job, and sends messages to the others. Start it in several terminals."""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Print the messages, and send them whenever this process has the job."""
    async with seafoam.Cluster(cluster_name="ticker") as cluster, cluster.group("news") as news:

        async def tick(_: seafoam.Run) -> None:
            print("this process has the job")
            while True:
                news.post("tick")
                await asyncio.sleep(1)

        await news.ready()
        async with cluster.run_as_leader(tick, job="ticker"):
            await news.serve(message=lambda sender, data: print(sender.name, data.decode()))


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
