"""A process with all integrations of Python. It runs with the released or the current package.

It prints events and reads commands in the format of `member.c`, and `peer.mjs` does the same in
Node. With arguments, it is a script that runs this one command and exits.

Events: `evicted CACHE KEY`, `cleared CACHE`, `received TEXT` (Channels), `heard TEXT` (Socket.IO).
Commands: `invalidate CACHE KEY`, `channel`, `send CHANNEL TEXT`, `group TEXT`, `emit TEXT [ROOM]`,
`client` (its id), `enter CLIENT ROOM`, `add CHANNEL GROUP`. `group` also takes a name.
"""

import asyncio
import json
import os
import sys
from functools import partial
from typing import Any

import seafoam
import socketio
from seafoam.caches import Invalidator
from seafoam.channels import ChannelLayer
from seafoam.socketio import AsyncManager


def say(*words: object) -> None:
    """Print an event in one write, because several threads do so."""
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


caches = {
    name: Invalidator(
        name, evict=partial(say, "evicted", name), clear=partial(say, "cleared", name)
    )
    for name in os.environ["CACHES"].split()
}
options: dict[str, Any] = {"route_by_room": True} if os.environ.get("ROUTE_BY_ROOM") else {}
layer = ChannelLayer(**options)
server = socketio.AsyncServer(async_mode="asgi", client_manager=AsyncManager(**options))


async def obey(command: str, *words: str) -> None:
    """Run a command that sends something."""
    if command == "invalidate":
        caches[words[0]].invalidate(words[1])
    elif command == "send":
        await layer.send(words[0], {"text": words[1]})
    elif command == "group":
        await layer.group_send(words[1] if words[1:] else "room", {"text": words[0]})
    elif command == "emit":
        await server.emit("line", *words)
    elif command == "enter":
        await server.enter_room(*words)
    elif command == "add":
        await layer.group_add(words[1], words[0])
    else:
        raise ValueError(f"{command} is not a command")


async def deliver(_sid: str, packet: Any) -> None:  # noqa: ANN401 - Socket.IO has no types
    """Stand in for the socket of the only client."""
    say("heard", json.loads(packet.data[1:])[1])


async def receive(channel: str) -> None:
    """Report the messages of a channel."""
    while True:
        say("received", (await layer.receive(channel))["text"])


async def serve() -> None:
    """Be a server with one consumer and one client, until the input ends."""
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    reader = asyncio.create_task(receive(channel))
    server.eio.send_packet = deliver
    server.manager.initialize()
    client = await server.manager.connect("client", "/")
    await server.enter_room(client, "room")
    say("started", seafoam.__file__)
    while words := (await asyncio.to_thread(sys.stdin.readline)).split():
        if words[0] not in ("channel", "client"):
            await obey(*words)
        say("done", words[0], client if words[0] == "client" else channel)
    reader.cancel()


asyncio.run(obey(*sys.argv[1:]) if sys.argv[1:] else serve())
