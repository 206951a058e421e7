"""A replica of the production rig that calls a shared map, and reports each call.

It is configured and stopped as `replica.py` is. With `RIG_DEFECT=adds twice`, it is a control.
"""

import asyncio
import os
import random
import signal
import sys
import time
from functools import partial

import seafoam

from replica import report

KEYS = "abcdef"
EXPIRING_KEYS = "ef"
CALLERS = 2
PERIOD_S = 0.25
TIMEOUT_S = 10.0
LEASE_S = 20.0
"""Longer than a fault, and shorter than the rig's patience after the last copy was killed."""


class MapUser:
    """Reports `MapCall` and `MapState` of `rig/production/history.py`."""

    def __init__(self, cluster: seafoam.Cluster) -> None:
        """Open the map."""
        self.map = cluster.map("sessions", lease=LEASE_S, timeout=TIMEOUT_S)
        self._cluster = cluster
        self._versions = dict.fromkeys(KEYS, 0)

    async def _execute(
        self, kind: str, key: str, argument: int, ttl: float | None, if_version: int | None
    ) -> tuple[int, int]:
        if kind == "set":
            version = await self.map.set(key, b"%d" % argument, ttl=ttl, if_version=if_version)
            return (argument, version) if version else (0, 0)
        if kind == "add":
            if os.environ.get("RIG_DEFECT") == "adds twice":
                await self.map.add(key, argument, ttl=ttl)
            counter = await self.map.add(key, argument, ttl=ttl)
            return counter.value, counter.version
        call = self.map.get(key) if kind == "get" else self.map.delete(key, if_version=if_version)
        entry = await call
        return (int(entry.value), entry.version) if entry else (0, 0)

    async def _call(self) -> None:
        kind, key = (
            random.choice(["get", "get", "set", "set", "add", "add", "delete"]),
            random.choice(KEYS),
        )
        argument = random.randrange(1_000_000)
        ttl = random.choice([0.1, 0.5, 3]) if key in EXPIRING_KEYS else None
        conditions = {
            "set": [None, 0, self._versions[key]],
            "delete": [None, self._versions[key] or None],
        }
        if_version = random.choice(conditions.get(kind, [None]))
        begin = time.monotonic()
        note = partial(
            report,
            "call",
            kind=kind,
            key=key,
            begin=begin,
            argument=argument,
            ttl=ttl or 0,
            if_version=if_version,
        )
        note(end=begin + TIMEOUT_S, error="open")  # this report stays if the process is killed
        try:
            value, self._versions[key] = await self._execute(kind, key, argument, ttl, if_version)
        except seafoam.SeafoamError as error:
            note(end=time.monotonic(), error=f"{error.code.name.lower()}: {error}")
            return
        note(end=time.monotonic(), value=value, version=self._versions[key])
        (info,) = self._cluster.maps()
        is_primary = self._cluster.local_node().name in info.copies[:1]
        report("state", at=begin, copies=len(info.copies), is_primary=is_primary)

    async def keep_calling(self, stopping: asyncio.Task[bytes]) -> None:
        """Call at the same instants as all other callers, and complete the last call."""
        while not stopping.done():
            await self._call()
            await asyncio.sleep(PERIOD_S - time.monotonic() % PERIOD_S)


async def main() -> None:
    """Call until SIGTERM or the end of the input."""
    loop, lines = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    loop.add_signal_handler(signal.SIGTERM, lines.feed_eof)
    stopping = asyncio.create_task(lines.read())
    async with seafoam.Cluster() as cluster:
        user = MapUser(cluster)
        await user.map.ready(timeout=55)
        report("ready")
        await asyncio.gather(*(user.keep_calling(stopping) for _ in range(CALLERS)))


if __name__ == "__main__":
    asyncio.run(main())
