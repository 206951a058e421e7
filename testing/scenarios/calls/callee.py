"""Serves the groups in its arguments, and holds each response back until the command `release`.

It prints `begun` for each request. The other commands are `leave_group`, `leave` and `close`.
"""

import asyncio
import sys
from collections.abc import AsyncIterator

import seafoam


async def main() -> None:
    """Serve, and obey the commands."""
    released = asyncio.Event()

    async def whole() -> bytes:
        await released.wait()
        return b"last"

    async def parts() -> AsyncIterator[bytes]:
        yield b"first"
        yield await whole()

    def respond(_: seafoam.Node, payload: bytes) -> object:
        print("begun", flush=True)
        return parts() if payload == b"drip" else whole()

    cluster = await seafoam.Cluster.start()
    groups = [cluster.group(name) for name in sys.argv[1:]]
    tasks = [asyncio.ensure_future(group.serve(request=respond)) for group in groups]
    print("started", flush=True)
    while command := (await asyncio.to_thread(sys.stdin.readline)).strip():
        if command == "release":
            released.set()
        elif command == "leave_group":
            for group in groups:
                group.leave()
        else:
            tasks.append(asyncio.ensure_future(getattr(cluster, command)()))


asyncio.run(main())
