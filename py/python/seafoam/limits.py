"""Storages for the package `limits`, and so for Flask-Limiter and SlowAPI, on a shared map.

Importing this module registers the URIs `seafoam://` and `async+seafoam://`. The name of a map can
follow; the default is "limits". The options of a storage are those of `Cluster.map`, and the
configuration keys of `seafoam.shared`.
"""

from __future__ import annotations

import time

from limits import storage
from limits.aio import storage as aio
from limits.storage.base import TimestampedSlidingWindow

from seafoam._duration import Duration
from seafoam._errors import SeafoamError
from seafoam._map_link import run_async, run_blocking
from seafoam._rate_windows import RateWindows

__all__ = ["AsyncStorage", "Storage"]


class Storage(
    storage.Storage,
    storage.MovingWindowSupport,
    storage.SlidingWindowCounterSupport,
    TimestampedSlidingWindow,
):
    """Rate limits that all processes share. Calls raise SeafoamError if the map is unavailable."""

    STORAGE_SCHEME = ["seafoam"]  # noqa: RUF012 - the base class demands a list

    def __init__(
        self, uri: str | None = None, wrap_exceptions: bool = False, **options: object
    ) -> None:
        """Start the shared cluster and open the map, so that even an idle process has a copy."""
        super().__init__(uri, wrap_exceptions)
        self._windows = RateWindows(_map_name(uri), options)
        self._windows.open()

    @property
    def base_exceptions(self) -> type[Exception]:
        """The class of the errors that `wrap_exceptions` wraps."""
        return SeafoamError

    def ready(self, timeout: Duration | None = 30.0) -> None:
        """Wait until this process has a copy, so that a deployment keeps the counts."""
        self._windows.open().ready(timeout)

    def load(self) -> None:
        """Like `ready`, for the start of a server: an unavailable map only causes a warning."""
        run_blocking(self._windows.load())

    def check(self) -> bool:
        """Return whether the map is available."""
        try:
            self._windows.open().get("any")
        except SeafoamError:
            return False
        return True

    def incr(self, key: str, expiry: int, amount: int = 1) -> int:
        """Count a hit in a fixed window, and return the sum."""
        return run_blocking(self._windows.add(key, expiry, amount))

    def get(self, key: str) -> int:
        """Return the count of a fixed window."""
        return run_blocking(self._windows.count(key))

    def get_expiry(self, key: str) -> float:
        """Return the end of a fixed window."""
        return run_blocking(self._windows.end(key))

    def clear(self, key: str) -> None:
        """Remove a fixed or a moving window."""
        run_blocking(self._windows.remove(key))

    def reset(self) -> int:
        """Remove all entries of the map, and return their number."""
        return run_blocking(self._windows.clear())

    def acquire_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        """Record a hit if the moving window has capacity for it."""
        return run_blocking(self._windows.hit_moving(key, limit, expiry, amount))

    def get_moving_window(self, key: str, limit: int, expiry: int) -> tuple[float, int]:
        """Return the start and the count of a moving window."""
        return run_blocking(self._windows.moving(key, expiry))

    def acquire_sliding_window_entry(
        self, key: str, limit: int, expiry: int, amount: int = 1
    ) -> bool:
        """Count a hit if the sliding window has capacity for it."""
        return run_blocking(self._windows.hit_sliding(key, limit, expiry, amount))

    def get_sliding_window(self, key: str, expiry: int) -> tuple[int, float, int, float]:
        """Return the count and the remaining seconds of the previous and the current period."""
        return run_blocking(self._windows.sliding(key, expiry, time.time()))

    def clear_sliding_window(self, key: str, expiry: int) -> None:
        """Remove a sliding window."""
        run_blocking(self._windows.remove_sliding(key, expiry))


class AsyncStorage(
    aio.Storage, aio.MovingWindowSupport, aio.SlidingWindowCounterSupport, TimestampedSlidingWindow
):
    """Like `Storage`, for asyncio. Both can use the same map."""

    STORAGE_SCHEME = ["async+seafoam"]  # noqa: RUF012 - the base class demands a list

    def __init__(
        self, uri: str | None = None, wrap_exceptions: bool = False, **options: object
    ) -> None:
        """Start the shared cluster and open the map, so that even an idle process has a copy."""
        super().__init__(uri, wrap_exceptions)
        self._windows = RateWindows(_map_name(uri), options)
        self._windows.open()

    @property
    def base_exceptions(self) -> type[Exception]:
        """The class of the errors that `wrap_exceptions` wraps."""
        return SeafoamError

    async def ready(self, timeout: Duration | None = 30.0) -> None:
        """Wait until this process has a copy, so that a deployment keeps the counts."""
        await self._windows.open().asyncio.ready(timeout)

    async def load(self) -> None:
        """Like `ready`, for the start of a server: an unavailable map only causes a warning."""
        await run_async(self._windows.load())

    async def check(self) -> bool:
        """Return whether the map is available."""
        try:
            await self._windows.open().asyncio.get("any")
        except SeafoamError:
            return False
        return True

    async def incr(self, key: str, expiry: int, amount: int = 1) -> int:
        """Count a hit in a fixed window, and return the sum."""
        return await run_async(self._windows.add(key, expiry, amount))

    async def get(self, key: str) -> int:
        """Return the count of a fixed window."""
        return await run_async(self._windows.count(key))

    async def get_expiry(self, key: str) -> float:
        """Return the end of a fixed window."""
        return await run_async(self._windows.end(key))

    async def clear(self, key: str) -> None:
        """Remove a fixed or a moving window."""
        await run_async(self._windows.remove(key))

    async def reset(self) -> int:
        """Remove all entries of the map, and return their number."""
        return await run_async(self._windows.clear())

    async def acquire_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        """Record a hit if the moving window has capacity for it."""
        return await run_async(self._windows.hit_moving(key, limit, expiry, amount))

    async def get_moving_window(self, key: str, limit: int, expiry: int) -> tuple[float, int]:
        """Return the start and the count of a moving window."""
        return await run_async(self._windows.moving(key, expiry))

    async def acquire_sliding_window_entry(
        self, key: str, limit: int, expiry: int, amount: int = 1
    ) -> bool:
        """Count a hit if the sliding window has capacity for it."""
        return await run_async(self._windows.hit_sliding(key, limit, expiry, amount))

    async def get_sliding_window(self, key: str, expiry: int) -> tuple[int, float, int, float]:
        """Return the count and the remaining seconds of the previous and the current period."""
        return await run_async(self._windows.sliding(key, expiry, time.time()))

    async def clear_sliding_window(self, key: str, expiry: int) -> None:
        """Remove a sliding window."""
        await run_async(self._windows.remove_sliding(key, expiry))


def _map_name(uri: str | None) -> str:
    return (uri or "").rpartition("://")[2] or "limits"
