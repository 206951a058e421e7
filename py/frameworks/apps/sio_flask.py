"""A chat on Flask-SocketIO, as in docs/reference/python.md. As a script, it emits to a room."""

import os

from flask import Flask
from flask_socketio import SocketIO, emit, join_room
from seafoam.socketio import Manager

CLUSTER_NAME = os.environ["SEAFOAM_CLUSTER_NAME"]


def connect() -> None:
    """Add a client to the room, and send it the id of this process."""
    join_room("chat")
    emit("line", str(os.getpid()))


if __name__ == "__main__":
    emitter = Manager(cluster_name=CLUSTER_NAME, write_only=True)
    emitter.emit("line", "for nobody", room="empty")
    emitter.emit("line", "done", room="chat")
else:
    app = Flask(__name__)
    socketio = SocketIO(
        app,
        client_manager=Manager(cluster_name=CLUSTER_NAME),
        async_mode=os.environ["ASYNC_MODE"],
        async_handlers=False,
    )
    socketio.on_event("connect", connect)
    socketio.on_event("say", lambda text: emit("line", text, to="chat"))
