"""The three strategies of the package `limits` on a map, for both of its storage classes."""

import struct
import time

from limits.storage.base import TimestampedSlidingWindow

from seafoam._map_link import MapLink, Steps, fitted_key, fitted_ttl
from seafoam._native import MapCounter, MapEntry

_HIT = struct.Struct("<dq")
"""A hit of a moving window: seconds since the epoch, and its cost."""


class RateWindows(MapLink):
    """A map with a counter for each fixed or sliding window, and the hits of each moving one."""

    def add(self, key: str, expiry: int, amount: int) -> Steps[int]:
        """Add to a counter, and return the sum."""
        counter: MapCounter = yield self.native.add(fitted_key(key), amount, fitted_ttl(expiry))
        return counter.value

    def count(self, key: str) -> Steps[int]:
        """Return the value of a counter."""
        (value,) = yield from self.get_all([fitted_key(key)])
        return _count(value)

    def end(self, key: str) -> Steps[float]:
        """Return when a counter expires, in seconds since the epoch."""
        entry: MapEntry | None = yield self.native.get(fitted_key(key))
        return time.time() + ((entry and entry.ttl) or 0)

    def remove(self, key: str) -> Steps[None]:
        """Remove a fixed or a moving window."""
        yield from self.delete_all([fitted_key(key), _moving_key(key)])

    def hit_moving(self, key: str, limit: int, expiry: int, amount: int) -> Steps[bool]:
        """Record a hit if the moving window has capacity for it."""

        def with_hit(entry: MapEntry | None) -> bytes | None:
            hits = [*_recent_hits(entry, expiry), (time.time(), amount)]
            if sum(cost for _, cost in hits) > limit:
                return None
            return b"".join(_HIT.pack(at, cost) for at, cost in hits if cost)

        return self.update(_moving_key(key), with_hit, fitted_ttl(expiry))

    def moving(self, key: str, expiry: int) -> Steps[tuple[float, int]]:
        """Return the time of the oldest hit of a moving window, and the cost of all."""
        hits = _recent_hits((yield self.native.get(_moving_key(key))), expiry)
        return min((at for at, _ in hits), default=time.time()), sum(cost for _, cost in hits)

    def hit_sliding(self, key: str, limit: int, expiry: int, amount: int) -> Steps[bool]:
        """Count a hit if the sliding window has capacity for it."""
        now = time.time()
        previous, overlap, current, _ = yield from self.sliding(key, expiry, now)
        # The previous period counts in proportion to its overlap with the window.
        capacity = limit - int(previous * overlap / expiry)
        if current + amount > capacity:
            return False
        _, current_key = _sliding_keys(key, expiry, now)
        # A counter lasts for two periods: as the current one, and then as the previous one.
        if (yield from self.add(current_key, 2 * expiry, amount)) <= capacity:
            return True
        yield from self.add(current_key, 2 * expiry, -amount)  # concurrent hits were first
        return False

    def sliding(self, key: str, expiry: int, now: float) -> Steps[tuple[int, float, int, float]]:
        """Return the count and the remaining seconds of the previous and the current period."""
        previous, current = map(_count, (yield from self.get_all(_sliding_keys(key, expiry, now))))
        remaining = expiry - now % expiry
        return previous, remaining if previous else 0.0, current, remaining + expiry

    def remove_sliding(self, key: str, expiry: int) -> Steps[None]:
        """Remove both counters of a sliding window."""
        yield from self.delete_all(_sliding_keys(key, expiry, time.time()))


def _count(value: bytes | None) -> int:
    return 0 if value is None else int(value)


def _moving_key(key: str) -> str:
    return fitted_key(f"{key}/moving")


def _sliding_keys(key: str, expiry: int, now: float) -> list[str]:
    return list(map(fitted_key, TimestampedSlidingWindow.sliding_window_keys(key, expiry, now)))


def _recent_hits(entry: MapEntry | None, expiry: int) -> list[tuple[float, int]]:
    start = time.time() - expiry
    return [
        (at, cost) for at, cost in _HIT.iter_unpack(entry.value if entry else b"") if at > start
    ]
