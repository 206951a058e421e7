"""Shared maps for asyncio."""

import asyncio
from functools import cached_property

from seafoam._arguments import Payload
from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError
from seafoam._loop import arrival_within, result
from seafoam._map import MapCalls, WatchPosition
from seafoam._native import MapCounter, MapEntry, MapEvent, NativeMap
from seafoam._words import ErrorCode
lazy from seafoam._map_blocking import Map as BlockingMap


class Map(MapCalls):
    """A map from text to bytes in the memory of the members, for asyncio. `Cluster.map` opens one.

    Calls that wait are linearizable. The map stays open until the cluster closes.
    """

    @cached_property
    def blocking(self) -> BlockingMap:
        """This map with the calls for threads."""
        return BlockingMap(self._native)

    async def ready(self, timeout: Duration | None = 30.0) -> None:
        """Wait until the map accepts calls, and this process has its copy.

        A new replica should not report that it is ready until this call has returned, because the
        replica that it replaces may have the only copy of the map.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout`, whose message gives the reason why the map is not ready.
        """
        await result(self._native.ready(to_seconds("timeout", timeout)))

    async def get(self, key: str) -> MapEntry | None:
        """Return the entry of a key.

        The result reflects each write that has completed before the call, in any process.

        Returns None if the key has no entry.

        Raises `invalid_config` unless the key has 1 to 1024 bytes and no NUL; `timeout` if the call
        does not complete within the map's timeout; `not_available`, immediately, if the map has
        been unavailable for longer than that timeout and than 5 s; `busy` if too many calls are
        waiting.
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
        version; the version 0 means that the key must have no entry.

        Returns None if `if_version` does not match.

        Raises the same as `get`; `payload_too_large` for a value of more than 1 MiB;
        `invalid_config` unless `ttl` is between 1 ms and 3650 days; `busy` if the map is full.
        After a timeout, a cancellation or a shutdown, the write may have happened.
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

        A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If
        the key has no entry, the counter starts at 0. `ttl` applies only if the call creates the
        counter.

        Raises the same as `set`; `conflict` if the existing value or the sum is not a signed 64-bit
        integer.
        """
        counter: MapCounter = await result(self._native.add(key, amount, to_seconds("ttl", ttl)))
        return counter

    async def touch(self, key: str, ttl: Duration | None) -> int | None:
        """Change only the expiry of an entry, and return its new version.

        The entry now expires after `ttl`. Without `ttl`, it never expires.

        Returns None if the key has no entry.

        Raises the same as `get`; `invalid_config` unless `ttl` is between 1 ms and 3650 days. After
        a timeout, a cancellation or a shutdown, the expiry may have been changed.
        """
        version: int | None = await result(self._native.touch(key, to_seconds("ttl", ttl)))
        return version

    async def scan(self, prefix: str = "") -> list[MapEntry]:
        """Return the entries whose keys begin with a prefix, sorted by key.

        The result reflects each write that has completed before the call, in any process. A long
        result is not an atomic snapshot: it can include writes that happen during the call.

        Raises the same as `get`; `not_available` if this process keeps no copy of the map.
        """
        entries: list[MapEntry] = await result(self._native.scan(prefix))
        return entries

    def watch(self, prefix: str = "") -> MapWatch:
        """Report the entries whose keys begin with a prefix, and then each change, in order.

        The watch begins when the application first reads from it. While the application does not
        read, the watch keeps at most 1024 events. If the watch falls too far behind, it starts over
        and reports the existing entries again. Reading fails with `not_available` if this process
        keeps no copy of the map.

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
