"""The blocks and groups whose work `leave` waits for."""

from __future__ import annotations

import weakref
from typing import Protocol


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

    def add(self, work: Work) -> None:
        """Add a block or a group, until it is garbage collected."""
        self._all.add(weakref.ref(work, self._all.discard))

    def before_leave(self) -> None:
        """Avoid that `leave` waits for the task or thread that calls it."""
        for reference in self._all.copy():
            work = reference()
            if work is not None:
                work._skip_if_idle()
