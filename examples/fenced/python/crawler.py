#!/usr/bin/env python3
"""A crawler: its processes share feeds, and each feed is polled by one of them.

Configuration: SEAFOAM_* for the cluster, PG* for the database. ../README.md explains the program.
"""

import asyncio
import contextlib
import signal
from pathlib import Path

import psycopg
import seafoam

SECONDS = 0.2  # between two polls of a feed


def fetch(feed: str) -> str:
    """Return what a feed contains, or why that is unknown. A real crawler sends an HTTP request."""
    try:
        return Path(feed).read_text(encoding="utf-8")
    except OSError as error:
        return str(error)


# This writes the token before it reads. From then on, the row refuses earlier processes.
TAKE = """UPDATE feed SET token = %(token)s WHERE name = %(feed)s AND token <= %(token)s
          RETURNING polls + 1"""
WRITE = """UPDATE feed SET polls = %(polls)s, content = %(content)s
           WHERE name = %(feed)s AND token = %(token)s"""


class Crawler:
    """Polls the feeds that this process has got."""

    def __init__(self, group: seafoam.Group, database: psycopg.AsyncConnection) -> None:
        """Begin without feeds."""
        self.group, self.database = group, database
        self.polling: dict[str, asyncio.Task[None]] = {}

    async def work(self, added: list[str], removed: list[str]) -> None:
        """Stop the removed feeds, then start the added ones. Other processes begin after this."""
        await self.stop(removed)
        for feed in added:
            self.polling[feed] = asyncio.create_task(self.repeat(feed))

    async def stop(self, feeds: list[str]) -> None:
        """Stop polling feeds, and wait until that is done."""
        tasks = [self.polling.pop(feed) for feed in feeds]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def repeat(self, feed: str) -> None:
        """Poll a feed again and again until this is cancelled."""
        try:
            while True:
                await self.poll(feed)
                await asyncio.sleep(SECONDS)
        except Exception as error:  # noqa: BLE001 - `stop` would discard it
            raise SystemExit(f"{feed}: {error!r}") from None  # others poll this process's feeds

    async def poll(self, feed: str) -> None:
        """Fetch a feed, and write what it contains into its row."""
        values = {"feed": feed, "token": self.group.token(feed)}
        row = await (await self.database.execute(TAKE, values)).fetchone()
        if row is None:
            return  # no token, or a later process was here first
        content = await asyncio.to_thread(fetch, feed)
        done = await self.database.execute(WRITE, {**values, "polls": row[0], "content": content})
        print(f"{feed}: poll {row[0]}" if done.rowcount else f"{feed}: too late", flush=True)


async def crawl() -> None:
    """Share the feeds of the database until this is cancelled."""
    async with (
        await psycopg.AsyncConnection.connect(autocommit=True) as database,
        seafoam.Cluster() as cluster,
        cluster.group("crawler") as group,
    ):
        feeds = await (await database.execute("SELECT name FROM feed")).fetchall()
        group.share_exclusively(name for (name,) in feeds)
        await group.serve(work=Crawler(group, database).work)  # stops the feeds before it ends


async def main() -> None:
    """Leave at a signal, before the process ends."""
    loop, task = asyncio.get_running_loop(), asyncio.create_task(crawl())
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: loop.call_soon_threadsafe(task.cancel))
    with contextlib.suppress(asyncio.CancelledError):
        await task


if __name__ == "__main__":
    asyncio.run(main())
