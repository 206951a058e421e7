"""Shared maps for threads."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._map import MapCalls, Payload, WatchPosition
from seafoam._native import MapCounter, MapEntry, MapEvent, NativeMap
from seafoam._words import ErrorCode

if TYPE_CHECKING:
    from seafoam._map_asyncio import Map as AsyncMap


class Map(MapCalls):
    """A map from text to bytes in the memory of the members, for threads. `Cluster.map` opens one.

    Calls that wait are linearizable. The map stays open until the cluster closes.
    """

    @cached_property
    def asyncio(self) -> AsyncMap:
        """This map with the calls for asyncio."""
        from seafoam._map_asyncio import Map as AsyncMap

        return AsyncMap(self._native)

    def ready(self, timeout: Duration | None = 30.0) -> None:
        """Wait until the map accepts calls, and this process has its copy."""
        self._native.ready(to_seconds("timeout", timeout)).wait()

    def get(self, key: str) -> MapEntry | None:
        """Return the entry of a key, or None if there is none."""
        entry: MapEntry | None = self._native.get(key).wait()
        return entry

    def set(
        self,
        key: str,
        value: Payload,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
    ) -> int | None:
        """Write an entry, and return its version, or None if `if_version` does not match."""
        pending = self._native.set(key, value, to_seconds("ttl", ttl), if_version)
        version: int | None = pending.wait()
        return version

    def delete(self, key: str, *, if_version: int | None = None) -> MapEntry | None:
        """Remove an entry and return it, to one caller only."""
        entry: MapEntry | None = self._native.delete(key, if_version).wait()
        return entry

    def add(self, key: str, amount: int = 1, *, ttl: Duration | None = None) -> MapCounter:
        """Add to a counter, and return the sum."""
        counter: MapCounter = self._native.add(key, amount, to_seconds("ttl", ttl)).wait()
        return counter

    def watch(self, prefix: str = "", timeout: Duration | None = None) -> MapWatch:
        """Watch the keys that begin with a prefix: the existing entries, and then each change.

        Note: Write `for event in map.watch():`. The loop ends when the cluster closes. An iteration
        raises `timeout` if no event arrives within `timeout` seconds, and can then be retried.
        """
        return MapWatch(self._native, prefix, to_seconds("timeout", timeout))


class MapWatch(WatchPosition):
    """The events of `Map.watch`, for one thread at a time. A watch needs no closing."""

    def __init__(self, native: NativeMap, prefix: str, timeout: float | None) -> None:
        """Begin before the existing entries. Applications call `Map.watch`."""
        super().__init__(native, prefix)
        self._timeout = timeout

    def __iter__(self) -> MapWatch:
        """Return the watch."""
        return self

    def __next__(self) -> MapEvent:
        """Wait for the next event."""
        while not self._events:
            call = self._take_call()
            try:
                done = call.wait_for(self._timeout, gives_up=False)
            except SeafoamError as error:
                if error.code is ErrorCode.CLOSED:
                    raise StopIteration from None
                raise
            if done is None:
                self._call = call
                name = self._native.name()
                raise SeafoamTimeoutError(f"map {name} had no event within {self._timeout} s")
            self._advance(*done[0])
        return self._events.popleft()


Map.__module__ = MapWatch.__module__ = "seafoam.blocking"
