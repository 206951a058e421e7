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
        """Wait until the map accepts calls, and this process has its copy.

        A replica should not report that it is ready before that, because its predecessor may have
        the only copy.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout`, with the reason.
        """
        self._native.ready(to_seconds("timeout", timeout)).wait()

    def get(self, key: str) -> MapEntry | None:
        """Return the entry of a key.

        The result reflects each write that has completed before the call, in any process.

        Returns None if the key has no entry.

        Raises `invalid_config` unless the key has 1 to 1024 bytes and no NUL; `timeout` after the
        map's timeout; `not_available`, immediately, if the map has been unavailable for longer than
        that; `busy` if too many calls wait.
        """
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
        """Write an entry of up to 1 MiB, and return its version.

        The entry expires after `ttl`. With `if_version`, the call writes only if the entry has that
        version, where 0 stands for no entry.

        Returns None if `if_version` does not match.

        Raises the same as `get`; `payload_too_large` for a longer value; `invalid_config` unless
        `ttl` is 1 ms to 3650 days; `busy` if the map is full. After a timeout, a cancellation or a
        shutdown, the write may have happened.
        """
        pending = self._native.set(key, value, to_seconds("ttl", ttl), if_version)
        version: int | None = pending.wait()
        return version

    def delete(self, key: str, *, if_version: int | None = None) -> MapEntry | None:
        """Remove an entry and return it, to one caller only.

        With `if_version`, the call removes the entry only if it has that version.

        Returns None if nothing was removed.

        Raises the same as `get`. After a timeout, a cancellation or a shutdown, the entry may have
        been removed.
        """
        entry: MapEntry | None = self._native.delete(key, if_version).wait()
        return entry

    def add(self, key: str, amount: int = 1, *, ttl: Duration | None = None) -> MapCounter:
        """Add to a counter, and return the sum.

        The value of a counter is a signed 64-bit integer in decimal digits. A missing one starts at
        0, and only then does `ttl` apply.

        Raises the same as `set`; `conflict` if the value or the sum is no such integer.
        """
        counter: MapCounter = self._native.add(key, amount, to_seconds("ttl", ttl)).wait()
        return counter

    def touch(self, key: str, ttl: Duration | None) -> int | None:
        """Change only the expiry of an entry, and return its new version.

        The entry then expires after `ttl`, or never if there is none.

        Returns None if the key has no entry.

        Raises the same as `get`; `invalid_config` unless `ttl` is 1 ms to 3650 days. After a
        timeout, a cancellation or a shutdown, the expiry may have been changed.
        """
        version: int | None = self._native.touch(key, to_seconds("ttl", ttl)).wait()
        return version

    def scan(self, prefix: str = "") -> list[MapEntry]:
        """Return the entries whose keys begin with a prefix, sorted by key.

        The result reflects each write that has completed before the call, in any process. A long
        list is no snapshot: it can include writes that happen during the call.

        Raises the same as `get`; `not_available` if this process keeps no copy.
        """
        entries: list[MapEntry] = self._native.scan(prefix).wait()
        return entries

    def watch(self, prefix: str = "", timeout: Duration | None = None) -> MapWatch:
        """Report the entries whose keys begin with a prefix, and then each change, in order.

        The watch begins when it is first read. A watch that is not read keeps at most 1024 events,
        and starts over if it falls too far behind. Reading fails with `not_available` if this
        process keeps no copy.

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
