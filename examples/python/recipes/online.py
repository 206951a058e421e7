"""Who is online, over websockets: `uvicorn online:app --workers 3`.

A client connects to `/online/NAME`, and gets the sorted names of all users at each change.
All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from uuid import uuid4

import seafoam
from fastapi import FastAPI, WebSocket, WebSocketDisconnect

changes: set[asyncio.Event] = set()
"""One event for each connection, so that a slow client delays only itself."""


def changed(_entry: seafoam.PresenceEntry, _joined: bool) -> None:
    """Wake all connections of this process."""
    for change in changes:
        change.set()


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Watch the users of all processes."""
    cluster = seafoam.shared().asyncio
    async with cluster, cluster.group("online") as group:
        group.watch_presence("users")
        serving = group.serve(presence=changed)
        app.state.group, task = group, asyncio.create_task(serving)
        task.add_done_callback(lambda it: it.cancelled() or it.result())  # logs an error
        yield


app = FastAPI(lifespan=lifespan)


async def push(socket: WebSocket, change: asyncio.Event) -> None:
    """Send the list of users after each change."""
    with suppress(WebSocketDisconnect):
        while await change.wait():
            change.clear()
            entries = await app.state.group.presence("users")
            await socket.send_json(sorted({entry.value.decode() for entry in entries}))


@app.websocket("/online/{user}")
async def online(socket: WebSocket, user: str) -> None:
    """Announce one entry for each connection, because a user can have several."""
    await socket.accept()
    changes.add(change := asyncio.Event())
    key, pushing = uuid4().hex, asyncio.create_task(push(socket, change))
    try:
        await app.state.group.announce("users", key, user)
        async for _ in socket.iter_text():
            pass
    finally:
        pushing.cancel()
        changes.discard(change)
        app.state.group.withdraw("users", key)
