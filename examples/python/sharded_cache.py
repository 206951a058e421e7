#!/usr/bin/env python3
"""One shard of a cache. Start several, and type `get KEY` or `invalidate KEY`."""

import asyncio
import contextlib
import signal
import sys
import threading
import time

import seafoam

SHARD = {"role": "cache"}  # members without this tag own no keys
entries: dict[str, int] = {}


def load(key: str) -> int:
    """Stand in for a database."""
    print("loading", key, flush=True)
    return int(time.time())


def get(cluster: seafoam.Cluster, key: str) -> str:
    """Return the entry, or the name of the shard that has it."""
    # Ask for each request. A ring that the application does not copy cannot drift.
    owner = cluster.owner(key, SHARD)
    if owner is None or owner.name != cluster.local_node().name:
        return f"{key} belongs to {owner.name if owner else 'nobody'}"
    if key not in entries:
        entries[key] = load(key)
    return f"{key} = {entries[key]}"


def execute(cluster: seafoam.Cluster, line: str) -> None:
    """Handle one line of the input."""
    try:
        match line.split():
            case ["get", key]:
                print(get(cluster, key), flush=True)
            case ["invalidate", key]:
                entries.pop(key, None)  # the sender does not receive its own broadcast
                cluster.broadcast(key)  # to all shards, because a former owner can get the key back
            case _:
                print("type `get KEY` or `invalidate KEY`", file=sys.stderr)
    except seafoam.SeafoamError as error:
        print(error, file=sys.stderr)


def read_input(cluster: seafoam.Cluster, loop: asyncio.AbstractEventLoop) -> None:
    """Pass each line to the event loop, as a web server would pass requests."""
    for line in sys.stdin:
        loop.call_soon_threadsafe(execute, cluster, line)


async def serve() -> None:
    """Be a shard until SIGTERM or Ctrl-C."""
    loop, task = asyncio.get_running_loop(), asyncio.current_task()
    assert task is not None
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: loop.call_soon_threadsafe(task.cancel))
    # It also reads SEAFOAM_..., and leaves at the end.
    async with seafoam.Cluster(tags=SHARD) as cluster:
        events = cluster.events(initial=True)
        await cluster.ready()  # until then, no key has an owner
        threading.Thread(target=read_input, args=(cluster, loop), daemon=True).start()
        async for event in events:
            match event:
                case seafoam.StatusEvent(node=node, status=status):
                    print(node.name, "is", status, flush=True)
                case seafoam.BroadcastEvent(bytes=payload):
                    key = payload.decode(errors="replace")
                    entries.pop(key, None)
                    print("dropped", key, flush=True)
                case seafoam.LaggedEvent():  # invalidations were lost, so any entry can be stale
                    entries.clear()
                    print("cleared", flush=True)
                case seafoam.ClosedEvent(error=str(reason)):  # such as a duplicate name
                    sys.exit(reason)


if __name__ == "__main__":
    try:
        with contextlib.suppress(asyncio.CancelledError):
            asyncio.run(serve())
    except seafoam.SeafoamError as failure:
        sys.exit(str(failure))
