"""Invalidation of caches of which each process has its own copy.

prices = seafoam.caches.Invalidator("prices", clear=price.cache_clear)
prices.invalidate_all()  # in this process and in all others
"""

from __future__ import annotations

import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._forked import call_in_child
from seafoam._link import Link
from seafoam._log import records
from seafoam._native import ClosedEvent, LaggedEvent, MemberEvent
from seafoam._words import ErrorCode, NodeStatus

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from seafoam import Event
    from seafoam._mailbox import Waiter
    from seafoam._options import Options
    from seafoam.blocking import Cluster

__all__ = ["Invalidator"]

# The messages are those of `seafoam/caches` in Node. An empty one means nothing.
_ALL = b"\0"
_KEY = b"\1"
"""The key follows, in UTF-8."""

_REPEATED_BYTES = 16 << 10
"""Size up to which invalidations are repeated for a new member. Beyond it, the member clears."""

_LAST_SECONDS = 4.0
"""Maximum time for which a process that ends right after its start looks for the others."""


class Invalidator:
    """Removes entries from the caches with one name in all processes.

    `evict(key)` removes an entry from the cache of this process, and `clear()` all of them. Without
    `evict`, each invalidation calls `clear`. Both functions run on a thread of seafoam too, so they
    must be thread-safe and quick.

    `clear` is also called whenever entries may be stale: after this process has missed messages or
    was cut off, when another one has died, after a message that it cannot read or a failure of
    `evict`, after a fork, and when the cluster closes.

    The keyword arguments after `clear` are configuration keys of `seafoam.shared`, which starts at
    once, and again in each forked child. Keep a reference to the object for as long as the cache
    is used.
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
        """Join the group `cache:NAME`. Raises the errors of `shared` and `Cluster.group`."""
        self.name = name
        """Name of the cache."""
        self._evict = evict
        self._clear = clear
        self._config: dict[str, Any] = dict(config)
        self._group = f"cache:{name}"
        _invalidators[id(self)] = self
        self._link()

    def invalidate(self, key: str) -> None:
        """Remove an entry in this process at once, and in the others without waiting for them.

        It can be called from any thread or event loop. Processes that are found later get the
        message too, even if this one ends right after the call.
        """
        if not isinstance(key, str):
            raise TypeError(f"key {key!r} is refused: it takes a str")
        self._link().send(_KEY + key.encode())

    def invalidate_all(self) -> None:
        """Empty the cache in all processes. Otherwise like `invalidate`."""
        self._link().send(_ALL)

    def _link(self) -> _CacheLink:
        return _CacheLink.open(self._group, self._config)

    def _apply(self, key: str | None) -> None:
        if key is None or self._evict is None:
            self._clear()
            return
        try:
            self._evict(key)
        except Exception:
            self._clear()  # the entry may still be there
            raise


_invalidators = weakref.WeakValueDictionary[int, Invalidator]()


def _apply(group: str, key: str | None) -> None:
    """Remove an entry, or all, from the caches of this process. A failure affects one cache."""
    for reference in _invalidators.valuerefs():
        if (cache := reference()) is not None and cache._group == group:
            try:
                cache._apply(key)
            except Exception:  # noqa: BLE001 - the functions are those of the program
                records.exception("cache %s: an invalidation failed", cache.name)


def _key(frame: bytes) -> str | None:
    """Return the key of a message. One that cannot be read may mean any key."""
    with suppress(UnicodeDecodeError):
        if frame.startswith(_KEY):
            return frame[1:].decode()
    return None


class _CacheLink(Link):
    """Sends the invalidations of this process, also to members that it finds later."""

    def __init__(self, cluster: Cluster, name: str, reads: bool) -> None:
        super().__init__(cluster, name, reads)
        # The cluster reports a long absence as missed broadcasts, even if the senders are gone.
        self._absences = cluster.events(kinds=["broadcast"])
        self._sending = threading.Lock()
        """Guards what follows. The functions of the program never run under it."""
        self._history: dict[bytes, None] = {}
        self._history_bytes = 0
        self._informed: set[str] = set()
        self._is_owed = False
        """Whether a message found no room, so that the others must clear."""

    def send(self, frame: bytes) -> None:
        """Apply an invalidation here, and send it to the members that are known."""
        with self._sending:
            self._remember(frame)
            self._post(frame, None)
        _apply(self.group.name, _key(frame))

    def _remember(self, frame: bytes) -> None:
        if frame not in self._history and _ALL not in self._history:
            self._history[frame] = None
            self._history_bytes += len(frame)
            if frame == _ALL or self._history_bytes > _REPEATED_BYTES:
                self._history = {_ALL: None}

    def _post(self, frame: bytes, to: list[str] | None) -> None:
        try:
            self.group.post(frame, to=to)
        except SeafoamError as error:
            if error.code not in (ErrorCode.BUSY, ErrorCode.PAYLOAD_TOO_LARGE):
                raise
            self._is_owed = True

    def _inform(self, name: str) -> None:
        with self._sending:
            if name not in self._informed:
                self._informed.add(name)
                for frame in self._history:
                    self._post(frame, [name])

    def _greeting(self) -> bytes:
        return b""

    def _receive(self, sender: str, frame: bytes, woken: list[Waiter], is_request: bool) -> bytes:
        if is_request:
            raise ValueError("caches answer no requests")
        if frame:
            _apply(self.group.name, _key(frame))
        return b""

    def _handle(self, event: Event, woken: list[Waiter]) -> None:
        # A member that has died may not have sent its last invalidations.
        is_dead = isinstance(event, MemberEvent) and _has_died(event)
        if is_dead or isinstance(event, LaggedEvent | ClosedEvent):
            _apply(self.group.name, None)
        super()._handle(event, woken)

    def _member(self, name: str, joined: bool) -> None:
        if joined:
            self._inform(name)
        else:
            with self._sending:
                self._informed.discard(name)

    def _tick(self) -> None:
        if any(isinstance(event, LaggedEvent) for event in self._absences.next_batch(0)):
            _apply(self.group.name, None)
        with self._sending:
            if self._is_owed:
                self._is_owed = False
                self._post(_ALL, None)

    def _hand_over(self) -> None:
        if self._history:
            with suppress(SeafoamTimeoutError):
                self.group.ready(timeout=_LAST_SECONDS)
            for name in self.others():
                self._inform(name)


def _has_died(event: MemberEvent) -> bool:
    return not event.joined and event.node.status is NodeStatus.DEAD


def _join_again() -> None:
    """Make a forked child a member, because it has a copy of each cache."""

    def join() -> None:
        for cache in caches:
            try:
                cache._link()
            except SeafoamError:
                records.exception("cache %s gets no invalidations in this process", cache.name)
            _apply(cache._group, None)

    # On a thread, so that the handlers of other libraries do not wait, and locks are free again.
    if caches := list(_invalidators.values()):
        threading.Thread(target=join, name="seafoam-caches", daemon=True).start()


call_in_child(_join_again)
