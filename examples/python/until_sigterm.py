#!/usr/bin/env python3
"""Prints what happens in the cluster until SIGTERM or Ctrl-C. Start it in two terminals."""

import asyncio
import contextlib
import signal
import sys

import seafoam


async def member() -> None:
    """Be a member until the task is cancelled."""
    async with seafoam.Cluster() as cluster:  # configured by SEAFOAM_...; leaves at the end
        events = cluster.events()
        print(f"{cluster.local_node().name} waits for another member")
        await cluster.ready(2, timeout=None)
        cluster.broadcast("hello")
        async for event in events:
            match event:
                case seafoam.StatusEvent(node=node, status=status):
                    print(f"{node.name} is {status}")
                case seafoam.BroadcastEvent(origin=origin, bytes=data):
                    print(f"{origin.name} says {data.decode(errors='replace')}")
                case seafoam.ClosedEvent(error=str(why)):  # such as a conflict of names
                    raise SystemExit(why)


async def main() -> None:
    """Cancel the member at a signal, so that it leaves before the process ends."""
    loop, task = asyncio.get_running_loop(), asyncio.create_task(member())
    for number in (signal.SIGTERM, signal.SIGINT):  # `kill`, `docker stop`; Ctrl-C
        signal.signal(number, lambda *_: loop.call_soon_threadsafe(task.cancel))
    with contextlib.suppress(asyncio.CancelledError):
        await task


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except seafoam.SeafoamError as error:
        sys.exit(str(error))
