"""The blocks and groups whose work `leave` waits for."""

from __future__ import annotations

import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from seafoam._native import ClusterBase, Events

is_in_blocking_function = ContextVar("seafoam_blocking_function", default=False)
"""Whether `to_thread` of a lock or run has called the current code."""


class Work(Protocol):
    """A leadership block or a group."""

    def _skip_if_idle(self) -> None:
        """Declare that `leave` need not wait, if this work cannot continue meanwhile."""


class RunningWork:
    """The open blocks and groups of one cluster."""

    def __init__(self) -> None:
        """Create an empty set."""
        # Only operations that are atomic are used, because a signal handler can call `leave`.
        self._all = set[weakref.ref[Work]]()
        self._subscriptions: set[weakref.ref[Events]] = set()
        self._is_close_deferred = False

    def add(self, work: Work) -> None:
        """Add a block or a group, until it is garbage collected."""
        self._all.add(weakref.ref(work, self._all.discard))

    def before_leave(self) -> None:
        """Avoid that `leave` waits for the task or thread that calls it."""
        for reference in self._all.copy():
            work = reference()
            if work is not None:
                work._skip_if_idle()

    def note_subscription(self, events: Events) -> None:
        """Remember a subscription for `defer_close`, if a function of `to_thread` has opened it."""
        if is_in_blocking_function.get():
            self._subscriptions.add(weakref.ref(events, self._subscriptions.discard))
            if self._is_close_deferred:
                events.close()

    def defer_close(self, cluster: ClusterBase) -> bool:
        """Return whether the cluster closes by itself, after the functions of `to_thread`.

        If so, end their subscriptions: a function that reads until the close would never return.
        """
        if not cluster._defer_close():
            return False
        self._is_close_deferred = True
        for reference in self._subscriptions.copy():
            if (events := reference()) is not None:
                events.close()
        return True
