"""A background task in one of the workers: `uvicorn background_job:app --workers 3`.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import seafoam
from fastapi import FastAPI


# snippet
async def poll_mailbox(run: seafoam.Run) -> None:
    """Do what only one process at a time may do."""
    print(f"process {os.getpid()} polls, term {run.token}", flush=True)
    await asyncio.Event().wait()


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    """Poll whenever this process leads the job, and leave the cluster at the end."""
    cluster = seafoam.shared().asyncio
    async with cluster, cluster.run_as_leader(poll_mailbox, job="mailbox"):
        yield


app = FastAPI(lifespan=lifespan)
# end
