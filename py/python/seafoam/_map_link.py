"""The map of a framework integration, in the cluster that the process shares."""

import asyncio
import hashlib
import random
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from typing import Any, cast

from seafoam import _shared
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._log import records
from seafoam._loop import result
from seafoam._native import MapEntry, NativeMap, Pending
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster, Map

type Steps[T] = Generator[Pending | float, Any, T]
"""An operation for threads and asyncio. It yields calls for their results, or times to sleep."""

_MAP_OPTIONS = ("max_bytes", "evict", "copy", "lease", "timeout")
_TTL_SECONDS = (0.001, 3650 * 86400.0)
_CONCURRENT_CALLS = 64
_CONCURRENT_BYTES = 2**19
_UPDATE_SECONDS = 10.0
_LONGEST_BACKOFF_SECONDS = 0.25
_LOAD_POLL_SECONDS = 0.2
_LOAD_IDLE_SECONDS = 2.0
_LONGEST_LOAD_SECONDS = 30.0


class MapLink:
    """Opens a map at its first use, and again after a fork or after the cluster was closed."""

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        """Take options of the map and configuration keys. Raises ValueError for unknown ones."""
        self._name = name
        self._config = dict(settings)
        self._options = {key: self._config.pop(key) for key in _MAP_OPTIONS if key in settings}
        self._opened: tuple[Cluster, Map] | None = None
        self._opened_at = 0.0
        self._warnings = set[str]()
        Cluster(**self._config)  # raises for an unknown key or an invalid value

    def open(self) -> Map:
        """Return the open map. Raises the errors of `shared` and `Cluster.map`."""
        if self._opened is None or self._opened[0].is_closed():
            cluster = _shared.shared(**self._config)
            opened = cluster.map(self._name, **self._options)
            opened._native.serve_as_cache()
            self._opened, self._opened_at = (cluster, opened), time.monotonic()
        return self._opened[1]

    @property
    def native(self) -> NativeMap:
        """The native map, whose calls return the `Pending` objects that `Steps` yield."""
        return self.open()._native

    def warn_once(self, text: str, *arguments: object) -> None:
        """Log a warning about the map, unless one with this format string was logged."""
        if text not in self._warnings:
            self._warnings.add(text)
            records.warning("map %s %s", self._name, text % arguments)

    def load(self, *, awaits_replicas: bool = False) -> Steps[None]:
        """Wait while this process receives its copy. Only log a warning if none arrives.

        With `awaits_replicas`, also wait while another process may have the map.
        """
        native = self.native
        # The idle time counts from the opening, so that the waits for several maps overlap.
        active_at, deadline = self._opened_at, time.monotonic() + _LONGEST_LOAD_SECONDS
        while True:
            try:
                yield native.ready(_LOAD_POLL_SECONDS)
            except SeafoamTimeoutError as error:
                if self._is_loading():
                    active_at = time.monotonic()
                is_awaited = awaits_replicas and native.may_be_held()
                idle_limit = _LONGEST_LOAD_SECONDS if is_awaited else _LOAD_IDLE_SECONDS
                if time.monotonic() < min(active_at + idle_limit, deadline):
                    continue
                records.warning("the application starts, although %s", error.message)
            return

    def get_all(self, keys: Sequence[str]) -> Steps[list[MapEntry | None]]:
        """Return the entry of each key."""
        return self._call_for_each(self.native.get_each, keys)

    def set_all(self, values: Mapping[str, bytes], ttl: float | None) -> Steps[list[int]]:
        """Store each value, and return the versions."""
        native = self.native
        # The timeouts of concurrent calls begin together, so fewer long values are sent at a time.
        longest = max(map(len, values.values()), default=0)
        concurrency = min(_CONCURRENT_CALLS, 1 + _CONCURRENT_BYTES // (longest + 1))
        return self._call_for_each(
            lambda keys: native.set_each([(key, values[key]) for key in keys], ttl),
            list(values),
            concurrency,
        )

    def delete_all(self, keys: Sequence[str]) -> Steps[list[MapEntry | None]]:
        """Remove and return the entry of each key."""
        return self._call_for_each(self.native.delete_each, keys)

    def clear(self) -> Steps[int]:
        """Remove all entries that were written before this call, and return their number."""
        entries = yield from self._scan()
        removed = yield from self.delete_all([entry.key for entry in entries])
        return sum(entry is not None for entry in removed)

    def update(
        self, key: str, change: Callable[[MapEntry | None], bytes | None], ttl: float | None
    ) -> Steps[bool]:
        """Atomically replace an entry by `change(entry)`. Return False if that returns None."""
        deadline, backoff = time.monotonic() + _UPDATE_SECONDS, 0.001
        while time.monotonic() < deadline:
            entry = yield self.native.get(key)
            value = change(entry)
            if value is None:
                return False
            expected_version = entry.version if entry else 0  # 0: the key must have no entry
            if (yield self.native.set(key, value, ttl, expected_version)):
                return True
            yield random.uniform(0, backoff)
            backoff = min(2 * backoff, _LONGEST_BACKOFF_SECONDS)
        raise SeafoamTimeoutError(
            f"map {self._name}: other callers kept changing the entry for {_UPDATE_SECONDS} s"
        )

    def _is_loading(self) -> bool:
        """Return whether the map is available, but this process has no complete copy yet."""
        info = next(info for info in _shared.shared().maps() if info.name == self._name)
        return info.problem is None and not info.has_copy

    def _scan(self) -> Steps[list[MapEntry]]:
        """Return all entries. The copy of a new process can take longer than one call may."""
        native, deadline = self.native, time.monotonic() + _LONGEST_LOAD_SECONDS
        while True:
            try:
                return cast("list[MapEntry]", (yield native.scan("")))
            except SeafoamTimeoutError:
                if time.monotonic() >= deadline or not self._is_loading():
                    raise

    def _call_for_each(
        self,
        start_calls: Callable[[Sequence[str]], list[Pending]],
        keys: Sequence[str],
        concurrency: int = _CONCURRENT_CALLS,
    ) -> Steps[list[Any]]:
        """Make a call for each key, in concurrent batches, and return the results.

        A key whose value is oversized loses its old value. That error is raised after all calls.
        """
        results, oversized = [], None
        for start in range(0, len(keys), concurrency):
            batch = keys[start : start + concurrency]
            for key, pending in zip(batch, start_calls(batch), strict=True):
                try:
                    results.append((yield pending))
                except SeafoamError as error:
                    if error.code is not ErrorCode.PAYLOAD_TOO_LARGE:
                        raise
                    yield self.native.delete(key, None)
                    reason = error.message.partition(";")[0]  # without "nothing was changed"
                    error.args = (f"{reason}; the key has no value now",)
                    oversized = error
        if oversized:
            raise oversized
        return results


def run_blocking[T](steps: Steps[T]) -> T:
    """Run an operation on this thread."""
    outcome = None
    try:
        step = next(steps)
        while True:
            try:
                if isinstance(step, Pending):
                    outcome = step.wait()
                else:
                    time.sleep(step)
            except SeafoamError as error:
                step = steps.throw(error)
            else:
                step = steps.send(outcome)
    except StopIteration as end:
        return cast("T", end.value)


async def run_async[T](steps: Steps[T]) -> T:
    """Run an operation on the event loop."""
    try:
        step = next(steps)
        while True:
            try:
                outcome = await (result(step) if isinstance(step, Pending) else asyncio.sleep(step))
            except SeafoamError as error:
                step = steps.throw(error)
            else:
                step = steps.send(outcome)
    except StopIteration as end:
        return cast("T", end.value)


def fitted_key(key: str) -> str:
    """Return the key, or its hash if a map would reject it. Clients can choose parts of keys."""
    if NativeMap.accepts_key(key):
        return key
    encoded = key.encode(errors="surrogatepass")
    return f"sha256:{hashlib.sha256(encoded).hexdigest()}"


def fitted_ttl(seconds: float) -> float:
    """Return the nearest time to live that a map accepts."""
    shortest, longest = _TTL_SECONDS
    return min(max(seconds, shortest), longest)
