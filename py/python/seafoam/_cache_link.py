"""Connects the invalidations of the core with the threads, event loops and exit of Python."""

import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from seafoam import _exit, _shared, _uwsgi
from seafoam._errors import SeafoamError
from seafoam._forked import call_in_child
from seafoam._log import records
from seafoam._threads import Thread
lazy from seafoam.blocking import Cluster

type Apply = Callable[[str | None, str | None], None]
"""Takes a cache and a key, and removes the entry. None means all caches, or all keys."""


class CacheLink:
    """The invalidations of all caches of this process."""

    def __init__(self, cluster: Cluster, cache: str, apply: Apply) -> None:
        self._native = cluster._caches(cache)
        self._cluster = cluster
        self._apply = apply
        self.has_ended = False
        self._has_sent = False
        self._is_confirming = False
        self._is_confirmed = False
        self._thread = Thread("seafoam-caches", self._run)
        _uwsgi.when_threads_may_run(self._start)
        _shared.before_leave(self._confirm_or_log)

    def _start(self) -> None:
        self._thread.start()
        _exit.join_at_exit(self)

    @classmethod
    def open(cls, cache: str, config: Mapping[str, Any], apply: Apply) -> CacheLink:
        """Return the link, with this cache. Start the cluster if necessary."""
        global _link
        cluster = _shared.shared(**config)
        with _locks.setdefault(None, threading.Lock()):
            if _link is None or _link._cluster is not cluster:
                _link = cls(cluster, cache, apply)
            _link._native.add(cache)
            return _link

    def send(self, cache: str, key: str | None) -> None:
        """Apply an invalidation here, and send it.

        The first call waits until the members have it. They then clear their caches if this process
        dies, so later calls need not wait. An event loop never waits. A wait that fails raises.
        """
        self._native.send(cache, key)
        self._has_sent = True
        self._apply(cache, key)
        if self._is_confirmed:
            return
        if not _is_in_event_loop():
            self._confirm()
        elif not self._is_confirming and (asyncio := sys.modules.get("asyncio")):
            # `asyncio.run` waits for this executor, which covers a later `os._exit`.
            with suppress(RuntimeError):  # the loop is of another kind, or is shutting down
                asyncio.get_running_loop().run_in_executor(None, self._confirm_or_log)
                self._is_confirming = True

    def join(self) -> None:
        """Wait for the end of the thread, after the cluster was closed."""
        self._thread.join(1.0)

    def _confirm(self) -> None:
        """Wait until the members have the invalidations, unless an earlier call has done so."""
        if self._has_sent and not self._is_confirmed:
            self._native.flush().wait()
            self._is_confirmed = True

    def _confirm_or_log(self) -> None:
        """Like `_confirm`, where no caller could handle the error."""
        try:
            self._confirm()
        except SeafoamError as error:
            records.warning("an invalidation may not have arrived: %s", error)

    def _run(self) -> None:
        """Apply the invalidations of other processes until the link ends."""
        with suppress(SeafoamError):  # the node has left, or the cluster has closed
            while True:
                self._native.readable().wait_in_background()
                while (invalidation := self._native.take()) is not None:
                    self._apply(*invalidation)
        # No more invalidations arrive, so any entry could become stale unnoticed.
        self.has_ended = True
        self._apply(None, None)


_link: CacheLink | None = None
# The lock is created at its first use in a process, so that gevent can patch `threading` before.
_locks: dict[None, threading.Lock] = {}
call_in_child(_locks.clear)

# A forked child has the hooks of its parent's loop, but not that loop.
_inherited_finalizers: list[object] = []
call_in_child(lambda: _inherited_finalizers.append(sys.get_asyncgen_hooks().finalizer))


def _is_in_event_loop() -> bool:
    """Return whether this thread runs asyncio, trio or another loop, which all set these hooks."""
    finalizer = sys.get_asyncgen_hooks().finalizer
    return finalizer is not None and finalizer not in _inherited_finalizers
