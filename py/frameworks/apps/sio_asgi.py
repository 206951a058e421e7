"""A chat on python-socketio, for asyncio."""

import os

import socketio
from seafoam.socketio import AsyncManager

manager = AsyncManager()
sio = socketio.AsyncServer(async_mode="asgi", client_manager=manager)
application = socketio.ASGIApp(sio, on_shutdown=manager.close)


async def connect(sid: str, environ: object) -> None:
    """Send the process id to a new client."""
    await sio.emit("line", str(os.getpid()), to=sid)


async def say(sid: str, text: str) -> None:
    """Send a line to all clients."""
    await sio.emit("line", text)


sio.on("connect", connect)
sio.on("say", say)
