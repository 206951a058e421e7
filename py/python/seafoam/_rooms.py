"""The subscriptions by which an integration receives the messages of its own rooms, or of all."""

import threading
from contextlib import suppress
from time import monotonic
from zlib import crc32

from seafoam._errors import SeafoamError, failure
from seafoam._loop import arrival_within
from seafoam._native import NativeGroup, Pending
from seafoam._words import ErrorCode

JOIN_SECONDS = 0.5
"""Maximum time that a join waits until all processes have its subscription."""

_SHORT_JOIN_SECONDS = 0.02
"""Replaces `JOIN_SECONDS` for `_LATE_SECONDS` after a timeout, because a process may be stopped."""

_LATE_SECONDS = 10.0

REMOTE_JOIN_SECONDS = 10.0
"""Time that another process has to subscribe after it was told to add a client to a room."""

_SLOTS = 4096
"""Bounds the table of expected joins. Rooms that share a slot only cause extra traffic."""


def subject_of(room: str) -> str:
    """Return the subject of a room. Rooms can share one, because each message names its room."""
    return f"{crc32(room.encode('utf-8', 'surrogatepass')):x}"


def checked_route_by_room(value: object) -> bool:
    """Return the value of the option `route_by_room`. Raises `invalid_config`."""
    if not isinstance(value, bool):
        raise failure(
            ErrorCode.INVALID_CONFIG,
            f"route_by_room = {value!r} is refused: it takes True or False",
        )
    return value


class Rooms:
    """Counts the rooms of this process for each subject. Any thread can use it."""

    def __init__(self, group: NativeGroup) -> None:
        self._group = group
        self._lock = threading.RLock()
        self._counts: dict[str, int] = {}
        self._short_joins_until = 0.0
        self._unrouted_until: dict[int, float] = {}
        self._all_pending: Pending | None = None
        self.has_all = False
        """Whether this process gets all rooms. `add`, `remove` and `confirm` then do nothing."""

    def add_all(self) -> None:
        """Subscribe to all rooms until the group ends, without waiting."""
        with self._lock:
            self._all_pending = self._group.subscribe(">")
            self.has_all = True
            while self._counts:
                self._group.unsubscribe(self._counts.popitem()[0])

    def is_adding_all(self) -> bool:
        """Return whether another process may still lack the subscription of `add_all`."""
        with self._lock:
            pending, self._all_pending = self._all_pending, None
            with suppress(SeafoamError):  # the group has ended
                if pending is not None and pending.take() is None:
                    self._all_pending = pending
            return self._all_pending is not None

    def add(self, room: str) -> None:
        """Subscribe to a room, without waiting. `confirm` raises the errors."""
        subject = subject_of(room)
        with self._lock:
            if self.has_all:
                return
            count = self._counts[subject] = self._counts.get(subject, 0) + 1
            if count == 1:
                self._group.subscribe(subject)

    def remove(self, room: str) -> None:
        """Undo one call of `add`."""
        subject = subject_of(room)
        with self._lock:
            if self.has_all:
                return
            self._counts[subject] -= 1
            if self._counts[subject] == 0:
                del self._counts[subject]
                with suppress(SeafoamError):  # the group has ended, with all its subscriptions
                    self._group.unsubscribe(subject)

    async def confirm(self, room: str) -> None:
        """Wait until the other processes send the messages of a room here, if it was added."""
        if (pending := self._unconfirmed(room)) is not None:
            seconds = self._patience()
            if await arrival_within(pending, seconds) is None:
                self._note_timeout(seconds)

    def confirm_blocking(self, room: str) -> None:
        """Like `confirm`, for threads."""
        if (pending := self._unconfirmed(room)) is not None:
            seconds = self._patience()
            if pending.wait_for(seconds) is None:
                self._note_timeout(seconds)

    def expect_join(self, room: str) -> None:
        """Send the messages of a room to all processes while one of them may be subscribing."""
        self._unrouted_until[hash(room) % _SLOTS] = monotonic() + REMOTE_JOIN_SECONDS

    def route(self, room: str) -> str | None:
        """Return the subject for a message to a room, or None if all processes must get it."""
        is_routed = self._unrouted_until.get(hash(room) % _SLOTS, 0.0) <= monotonic()
        return subject_of(room) if is_routed else None

    def _unconfirmed(self, room: str) -> Pending | None:
        """Return the subscription of a room if it was added and is not complete yet."""
        subject = subject_of(room)
        with self._lock:
            if subject not in self._counts:
                return None
            pending = self._group.subscribe(subject)  # a result wakes only one caller
        return pending if pending.take() is None else None

    def _patience(self) -> float:
        return _SHORT_JOIN_SECONDS if monotonic() < self._short_joins_until else JOIN_SECONDS

    def _note_timeout(self, seconds: float) -> None:
        # The timeout of a short wait must not prolong the period of short waits.
        if seconds == JOIN_SECONDS:
            self._short_joins_until = monotonic() + _LATE_SECONDS
