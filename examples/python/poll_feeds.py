#!/usr/bin/env python3
"""Polls each feed from one of the processes. Start it in several terminals.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import logging
import signal
import sys
from functools import partial

import seafoam

FEEDS = {"news": 0.5, "sports": 1.0, "traffic": 2.0, "weather": 3.0}  # seconds between two polls


async def poll(feed: str, seconds: float, name: str) -> None:
    """Poll a feed until it moves to another process."""
    while True:
        try:
            print(f"{name} polls {feed}", flush=True)
        except Exception:  # nobody awaits this task, so it must report its own errors
            logging.getLogger(__name__).exception("%s failed", feed)
        await asyncio.sleep(seconds)


def assign(
    running: dict[str, asyncio.Task[None]], name: str, added: list[str], removed: list[str]
) -> None:
    """Start polling the feeds that this process has gained, and stop those it has lost."""
    for feed in removed:
        running.pop(feed).cancel()
    for feed in added:
        running[feed] = asyncio.create_task(poll(feed, FEEDS[feed], name))


async def main() -> None:
    """Share the feeds with the other processes until SIGTERM."""
    async with seafoam.Cluster() as cluster, cluster.group("feeds") as group:
        loop = asyncio.get_running_loop()
        signal.signal(signal.SIGTERM, lambda *_: loop.call_soon_threadsafe(group.leave))
        group.share(FEEDS)
        await group.serve(work=partial(assign, {}, cluster.local_node().name))


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except KeyboardInterrupt:
        pass
    except seafoam.SeafoamError as error:
        sys.exit(str(error))
