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
from seafoam._native import MapEntry, NativeMap, NativeMapLink, Pending
from seafoam.blocking import Cluster, Map

type Steps[T] = Generator[Pending | float, Any, T]
"""An operation for threads and asyncio. It yields calls for their results, or times to sleep."""

_MAP_OPTIONS = ("max_bytes", "evict", "copy", "lease", "timeout")
_UPDATE_SECONDS = 10.0
_LONGEST_BACKOFF_SECONDS = 0.25

fitted_ttl = NativeMapLink.fitted_ttl


class MapLink:
    """Opens a map at its first use, and again after a fork or after the cluster was closed."""

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        """Take options of the map and configuration keys. Raises ValueError for unknown ones."""
        self._name = name
        self._config = dict(settings)
        self._options = {key: self._config.pop(key) for key in _MAP_OPTIONS if key in settings}
        self._opened: tuple[Cluster, Map, NativeMapLink] | None = None
        self._warnings = set[str]()
        Cluster(**self._config)  # raises for an unknown key or an invalid value

    def open(self) -> Map:
        """Return the open map. Raises the errors of `shared` and `Cluster.map`."""
        return self._open()[1]

    def _open(self) -> tuple[Cluster, Map, NativeMapLink]:
        if self._opened is None or self._opened[0].is_closed():
            cluster = _shared.shared(**self._config)
            opened = cluster.map(self._name, **self._options)
            self._opened = (cluster, opened, NativeMapLink(opened._native))
        return self._opened

    @property
    def _link(self) -> NativeMapLink:
        return self._open()[2]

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
        if warning := (yield self._link.load(awaits_replicas)):
            records.warning("%s", warning)

    def get_all(self, keys: Sequence[str]) -> Steps[list[bytes | None]]:
        """Return the value of each key."""
        return cast("list[bytes | None]", (yield self._link.get_all(keys)))

    def set_all(self, values: Mapping[str, bytes], ttl: float | None) -> Steps[None]:
        """Store each value.

        A key whose value is oversized loses its old value. That error is raised after all writes.
        """
        yield self._link.set_all(list(values.items()), ttl)

    def delete_all(self, keys: Sequence[str]) -> Steps[None]:
        """Remove the entry of each key."""
        yield self._link.delete_all(keys)

    def clear(self) -> Steps[int]:
        """Remove all entries that were written before this call, and return their number."""
        return cast("int", (yield self._link.clear()))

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
    if NativeMapLink.accepts_keys((key,)):
        return key
    encoded = key.encode(errors="surrogatepass")
    return f"sha256:{hashlib.sha256(encoded).hexdigest()}"


def fitted_keys(keys: list[str]) -> list[str]:
    """Return `fitted_key` of each key."""
    return keys if NativeMapLink.accepts_keys(keys) else [fitted_key(key) for key in keys]
