"""Runs a job in one process at a time. Start it in two terminals, and kill the one that works.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Send mail whenever this process has the job."""
    async with seafoam.Cluster() as cluster:
        await cluster.ready()
        name = cluster.local_node().name

        async def send_mail(_: seafoam.Run) -> None:
            while True:
                print(f"{name} sends mail", flush=True)
                await asyncio.sleep(1)

        print(f"{name} waits for the job", flush=True)
        async with cluster.run_as_leader(send_mail, job="mailer") as worker:
            await worker.wait()  # stands for the rest of the application


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
