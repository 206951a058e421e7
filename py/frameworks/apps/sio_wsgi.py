"""A chat on python-socketio, for threads or greenlets."""

import os

import socketio
from seafoam.socketio import Manager

mode = os.environ.get("ASYNC_MODE", "threading")
sio = socketio.Server(async_mode=mode, client_manager=Manager(), async_handlers=False)
application = socketio.WSGIApp(sio)

sio.on("connect", lambda sid, environ: sio.emit("line", str(os.getpid()), to=sid))
sio.on("say", lambda sid, text: sio.emit("line", text))
