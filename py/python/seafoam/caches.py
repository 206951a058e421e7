"""Invalidation of caches of which each process has its own copy.

prices = seafoam.caches.Invalidator("prices", clear=load.cache_clear, cluster_name="shop")
prices.invalidate_all()  # in this process and in all others
"""

import itertools
import weakref
from collections.abc import Callable
from typing import Any, Unpack

from seafoam import _uwsgi
from seafoam._cache_link import CacheLink
from seafoam._errors import SeafoamError
from seafoam._forked import call_in_child, will_execute
from seafoam._log import records
from seafoam._threads import as_application, start_without_waiting
lazy from seafoam._options import Options

__all__ = ["Invalidator"]


class Invalidator:
    """Removes entries from the caches that have the same name in all processes.

    `evict(key)` removes an entry from the cache of this process, and `clear()` all of them. Without
    `evict`, each invalidation calls `clear`. Both functions run on a thread of seafoam too, so they
    must be thread-safe and quick.

    `clear` is also called whenever entries may be stale: after this process has missed messages or
    was cut off, when a process that has made invalidations dies, after a message that it cannot
    read or a failure of `evict`, after a fork, and when the cluster closes.

    The keyword arguments after `clear` are configuration keys of `seafoam.shared`, which starts at
    once, and again in each forked child, except those of `subprocess`. Keep a reference to the
    object for as long as the cache is used.
    """

    def __init__(
        self,
        name: str,
        /,
        *,
        evict: Callable[[str], object] | None = None,
        clear: Callable[[], object],
        **config: Unpack[Options],
    ) -> None:
        """Join the other processes. Raises the errors of `shared` and `Cluster.group`.

        The name has up to 58 letters, digits and `._:/@-`.
        """
        self.name = str(name)
        """Name of the cache."""
        self._version = 0
        self._versions = itertools.count(1)
        self._evict = evict
        self._clear = clear
        self._config: dict[str, Any] = dict(config)
        _invalidators[id(self)] = self
        self._link()

    @property
    def version(self) -> int:
        """A number that changes before each call of `evict` or `clear`.

        A value can be stale if this number changed while it was loaded. Make the number part of the
        cache key, or remove the entry again in that case. While the cluster is closed, it changes
        at each read.
        """
        return next(self._versions) if self._last_link.has_ended else self._version

    def invalidate(self, key: str) -> None:
        """Remove an entry in this process immediately, and then in the others.

        It can be called from any thread, and never blocks an event loop. Outside of a loop, the
        first invalidation of a process blocks until the others are found and have received it.
        Processes that are found later get the message too.

        Inside a loop, the first invalidation waits in the default executor instead, which delays
        the end of `asyncio.run`. To wait for it, use
        `await asyncio.to_thread(invalidator.invalidate, key)`.

        A call that blocks raises `timeout` if the node has not found its cluster, and `conflict` if
        it waits for its name. The invalidation stays queued, and the next call blocks too.
        """
        if not isinstance(key, str):
            raise TypeError(f"key {key!r} is refused: it takes a str")
        self._link().send(self.name, key)

    def invalidate_all(self) -> None:
        """Empty the cache in all processes. Otherwise like `invalidate`."""
        self._link().send(self.name, None)

    def _link(self) -> CacheLink:
        self._last_link = CacheLink.open(self.name, self._config, _apply)
        return self._last_link

    def _apply(self, key: str | None) -> None:
        """Remove an entry from this cache, or all entries if the key is None."""
        self._version = next(self._versions)
        if key is None or self._evict is None:
            self._clear()
            return
        try:
            self._evict(key)
        except Exception:
            self._clear()  # the entry may still be there
            raise


_invalidators = weakref.WeakValueDictionary[int, Invalidator]()


@as_application
def _apply(name: str | None, key: str | None) -> None:
    """Remove an entry from the caches of this process. None means all caches, or all keys."""
    for reference in _invalidators.valuerefs():
        if (cache := reference()) is not None and name in (None, cache.name):
            try:
                cache._apply(key)
            except Exception:  # noqa: BLE001 - a failure of the application affects one cache
                records.exception("cache %s: an invalidation failed", cache.name)


def _rejoin_after_fork() -> None:
    """Make a forked child a member, because it has a copy of each cache."""

    def join() -> None:
        for cache in caches:
            try:
                cache._link()
            except SeafoamError:
                records.exception("cache %s gets no invalidations in this process", cache.name)
            _apply(cache.name, None)

    # On a thread, so that the handlers of other libraries do not wait, and locks are free again.
    if (caches := list(_invalidators.values())) and not will_execute():
        start_without_waiting(join)


call_in_child(_rejoin_after_fork)
# The master of uWSGI applies no invalidations, so its copies can be of any age.
_uwsgi.call_in_worker(lambda: _apply(None, None))
