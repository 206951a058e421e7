"""A background task in one of the workers: `uvicorn background_job:app --workers 3`."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import seafoam
from fastapi import FastAPI


async def poll_mailbox(term: int) -> None:
    """Do what only one process at a time may do."""
    print(f"process {os.getpid()} polls, term {term}", flush=True)
    await asyncio.Event().wait()


# snippet
async def lead(cluster: seafoam.Cluster) -> None:
    """Poll whenever this process leads the job."""
    while True:
        with suppress(seafoam.LeadershipLost):
            async with cluster.leadership(job="mailbox") as tenure:
                await poll_mailbox(tenure.term)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    """Wait for the job while the worker runs, and leave the cluster at its end."""
    async with seafoam.shared().asyncio as cluster:
        task = asyncio.create_task(lead(cluster))
        yield
        task.cancel()
        await asyncio.wait([task])


app = FastAPI(lifespan=lifespan)
# end
