"""Shared maps for asyncio."""

from __future__ import annotations

import asyncio
from functools import cached_property
from typing import TYPE_CHECKING

from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError
from seafoam._loop import arrival_within, result
from seafoam._map import MapCalls, Payload, WatchPosition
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
        """Wait until the map accepts calls, and this process has its copy."""
        await result(self._native.ready(to_seconds("timeout", timeout)))

    async def get(self, key: str) -> MapEntry | None:
        """Return the entry of a key, or None if there is none."""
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
        """Write an entry, and return its version, or None if `if_version` does not match."""
        pending = self._native.set(key, value, to_seconds("ttl", ttl), if_version)
        version: int | None = await result(pending)
        return version

    async def delete(self, key: str, *, if_version: int | None = None) -> MapEntry | None:
        """Remove an entry and return it, to one caller only."""
        entry: MapEntry | None = await result(self._native.delete(key, if_version))
        return entry

    async def add(self, key: str, amount: int = 1, *, ttl: Duration | None = None) -> MapCounter:
        """Add to a counter, and return the sum."""
        counter: MapCounter = await result(self._native.add(key, amount, to_seconds("ttl", ttl)))
        return counter

    def watch(self, prefix: str = "") -> MapWatch:
        """Watch the keys that begin with a prefix: the existing entries, and then each change.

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
