"""One-time download links and a rate limit that all replicas share.

Both are lost when the last replica stops, and a user then asks for a new link.
Run `PASSWORD=sesame uvicorn downloads:app --port 8001`, and the same with the ports 8002 and 8003.
All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.

    curl localhost:8001/link --json '{"user": "ada", "password": "sesame"}'
    curl -X POST localhost:8002/download --header 'Token: ...'
"""

import hashlib
import math
import os
import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Annotated

import seafoam
from fastapi import Body, FastAPI, Header, HTTPException, Request, Response

PASSWORD = os.environ["PASSWORD"]
"""Stands for the user database of a real application."""
MAX_ATTEMPTS = 5

cluster = seafoam.shared().asyncio
links = cluster.map("links")
attempts = cluster.map("attempts")


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    """Load the maps before the server listens, and hand them over when it stops."""
    async with cluster:
        await links.ready()
        await attempts.ready()
        yield


app = FastAPI(lifespan=lifespan)


def digest(text: str) -> str:
    """Return a key of fixed length, which does not reveal a token to readers of the map."""
    return hashlib.sha256(text.encode()).hexdigest()


@app.post("/link")
async def link(user: Annotated[str, Body(max_length=100)], password: Annotated[str, Body()]) -> str:
    """Return a token. Each user has five attempts in 15 minutes, on all replicas together."""
    count = await attempts.add(digest(user), ttl=timedelta(minutes=15))
    if count.value > MAX_ATTEMPTS:
        raise HTTPException(429, headers={"Retry-After": str(math.ceil(count.ttl or 0))})
    if not secrets.compare_digest(digest(password), digest(PASSWORD)):
        raise HTTPException(401)
    token = secrets.token_urlsafe()
    await links.set(digest(token), user, ttl=timedelta(hours=1))
    return token


@app.get("/link")
async def owner(token: Annotated[str, Header()]) -> str:
    """Return the user of an unused link. `get` never misses a download on another replica."""
    entry = await links.get(digest(token))
    if entry is None:
        raise HTTPException(401)
    return entry.value.decode()


@app.post("/download")
async def download(token: Annotated[str, Header()]) -> str:
    """Use the link up. Only one caller gets the entry."""
    entry = await links.delete(digest(token))
    if entry is None:
        raise HTTPException(401)
    return f"the report for {entry.value.decode()}"


@app.get("/ready")
async def ready() -> None:
    """Respond to the readiness probe, which succeeds as soon as the server listens."""


@app.exception_handler(seafoam.SeafoamError)
async def unavailable(_: Request, error: seafoam.SeafoamError) -> Response:
    """Let nobody in while a map is unavailable or full."""
    seafoam.log("warn", str(error))
    return Response(status_code=503)
