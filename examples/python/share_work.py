#!/usr/bin/env python3
"""Workers that share feeds: each feed is polled by one of them. Start it in three terminals."""

import asyncio
import contextlib
import sys

import seafoam

FEEDS = [f"feed-{number}" for number in range(24)]
WORKERS = 3
TAGS = {"role": "worker"}


async def poll(feed: str, name: str) -> None:
    """Poll one feed. Two workers may do so at once for a moment, which must do no harm."""
    print(f"{name} polls {feed}", flush=True)


async def work() -> None:
    """Poll the feeds that this worker owns, again and again."""
    async with seafoam.Cluster(tags=TAGS) as cluster:  # configured by SEAFOAM_...
        name = cluster.local_node().name
        # A node that has just started would take the feeds of members that start later.
        with contextlib.suppress(seafoam.SeafoamTimeoutError):
            await cluster.ready(WORKERS, timeout=10)
        while True:
            for feed in FEEDS:
                owner = cluster.owner(feed, TAGS)  # without tags, every member would count
                if owner is not None and owner.name == name:
                    await poll(feed, name)
            await asyncio.sleep(1)


if __name__ == "__main__":
    try:
        asyncio.run(work())
    except KeyboardInterrupt:
        pass
    except seafoam.SeafoamError as error:
        sys.exit(str(error))
