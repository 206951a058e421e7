"""Enters a chat room and greets the others. Start it in several terminals.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Print who is in the room, and their messages."""
    async with seafoam.Cluster() as cluster, cluster.group("chat") as chat:
        user = cluster.local_node().name
        await chat.ready()
        await chat.subscribe("room.lobby")
        await chat.announce("room.lobby", user, "online")
        chat.watch_presence("room.lobby")

        def on_message(sender: seafoam.Node, subject: str, data: bytes) -> None:
            print(f"{sender.name} in {subject}: {data.decode()}")

        def on_presence(entry: seafoam.PresenceEntry, joined: bool) -> None:
            print(entry.key, "is here" if joined else "has left")
            if joined and entry.key != user:
                chat.post("hello", subject="room.lobby")

        await chat.serve(subject_message=on_message, presence=on_presence)


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())
