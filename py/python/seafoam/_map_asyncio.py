"""Shared maps for asyncio."""

from __future__ import annotations

import asyncio
from functools import cached_property
from typing import TYPE_CHECKING

from seafoam._arguments import Payload
from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError
from seafoam._loop import arrival_within, result
from seafoam._map import MapCalls, WatchPosition
from seafoam._native import MapCounter, MapEntry, MapEvent, NativeMap
from seafoam._words import ErrorCode

if TYPE_CHECKING:
    from seafoam._map_blocking import Map as BlockingMap


class Map(MapCalls):
    """A map from text to bytes in the memory of the members, for asyncio. `Cluster.map` opens one.

    Calls that wait are linearizable. The map stays open until the cluster closes.
    """

    @cached_property
    def blocking(self) -> BlockingMap:
        """This map with the calls for threads."""
        from seafoam._map_blocking import Map as BlockingMap

        return BlockingMap(self._native)

    async def ready(self, timeout: Duration | None = 30.0) -> None:
        """Wait until the map accepts calls, and this process has its copy.

        A replica should not report that it is ready before that, because its predecessor may have
        the only copy.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout`, with the reason.
        """
        await result(self._native.ready(to_seconds("timeout", timeout)))

    async def get(self, key: str) -> MapEntry | None:
        """Return the entry of a key.

        The result reflects each write that has completed before the call, in any process.

        Returns None if the key has no entry.

        Raises `invalid_config` unless the key has 1 to 1024 bytes and no NUL; `timeout` after the
        map's timeout; `not_available`, immediately, if the map has been unavailable for longer than
        that; `busy` if too many calls wait.
        """
        entry: MapEntry | None = await result(self._native.get(key))
        return entry

    async def set(
        self,
        key: str,
        value: Payload,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
    ) -> int | None:
        """Write an entry of up to 1 MiB, and return its version.

        The entry expires after `ttl`. With `if_version`, the call writes only if the entry has that
        version, where 0 stands for no entry.

        Returns None if `if_version` does not match.

        Raises the same as `get`; `payload_too_large` for a longer value; `invalid_config` unless
        `ttl` is 1 ms to 3650 days; `busy` if the map is full. After a timeout, a cancellation or a
        shutdown, the write may have happened.
        """
        pending = self._native.set(key, value, to_seconds("ttl", ttl), if_version)
        version: int | None = await result(pending)
        return version

    async def delete(self, key: str, *, if_version: int | None = None) -> MapEntry | None:
        """Remove an entry and return it, to one caller only.

        With `if_version`, the call removes the entry only if it has that version.

        Returns None if nothing was removed.

        Raises the same as `get`. After a timeout, a cancellation or a shutdown, the entry may have
        been removed.
        """
        entry: MapEntry | None = await result(self._native.delete(key, if_version))
        return entry

    async def add(self, key: str, amount: int = 1, *, ttl: Duration | None = None) -> MapCounter:
        """Add to a counter, and return the sum.

        The value of a counter is a signed 64-bit integer in decimal digits. A missing one starts at
        0, and only then does `ttl` apply.

        Raises the same as `set`; `conflict` if the value or the sum is no such integer.
        """
        counter: MapCounter = await result(self._native.add(key, amount, to_seconds("ttl", ttl)))
        return counter

    async def touch(self, key: str, ttl: Duration | None) -> int | None:
        """Change only the expiry of an entry, and return its new version.

        The entry then expires after `ttl`, or never if there is none.

        Returns None if the key has no entry.

        Raises the same as `get`; `invalid_config` unless `ttl` is 1 ms to 3650 days. After a
        timeout, a cancellation or a shutdown, the expiry may have been changed.
        """
        version: int | None = await result(self._native.touch(key, to_seconds("ttl", ttl)))
        return version

    async def scan(self, prefix: str = "") -> list[MapEntry]:
        """Return the entries whose keys begin with a prefix, sorted by key.

        The result reflects each write that has completed before the call, in any process. A long
        list is no snapshot: it can include writes that happen during the call.

        Raises the same as `get`; `not_available` if this process keeps no copy.
        """
        entries: list[MapEntry] = await result(self._native.scan(prefix))
        return entries

    def watch(self, prefix: str = "") -> MapWatch:
        """Report the entries whose keys begin with a prefix, and then each change, in order.

        The watch begins when it is first read. A watch that is not read keeps at most 1024 events,
        and starts over if it falls too far behind. Reading fails with `not_available` if this
        process keeps no copy.

        Note: Write `async for event in map.watch():`. The loop ends when the cluster closes.
        """
        return MapWatch(self._native, prefix)


class MapWatch(WatchPosition):
    """The events of `Map.watch`. A watch needs no closing."""

    def __init__(self, native: NativeMap, prefix: str) -> None:
        """Begin before the existing entries. Applications call `Map.watch`."""
        super().__init__(native, prefix)
        self._reading = asyncio.Lock()

    def __aiter__(self) -> MapWatch:
        """Return the watch."""
        return self

    async def __anext__(self) -> MapEvent:
        """Wait for the next event. A cancellation loses none."""
        async with self._reading:
            while not self._events:
                call = self._take_call()
                try:
                    done = await arrival_within(call, None)
                except asyncio.CancelledError:
                    self._call = call
                    raise
                except SeafoamError as error:
                    if error.code is ErrorCode.CLOSED:
                        raise StopAsyncIteration from None
                    raise
                if done is not None:
                    self._advance(*done[0])
            return self._events.popleft()


Map.__module__ = MapWatch.__module__ = "seafoam"
