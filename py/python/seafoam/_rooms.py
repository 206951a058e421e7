"""The subscriptions by which an integration receives the messages of its own rooms, or of all."""

import threading
from contextlib import suppress
from zlib import crc32

from seafoam._errors import SeafoamError, failure
from seafoam._loop import arrival_within
from seafoam._native import NativeGroup, NativeRooms, Pending
from seafoam._words import ErrorCode


def hash_of(room: str) -> int:
    """Return the hash from which all processes derive the subject of a room."""
    return crc32(room.encode("utf-8", "surrogatepass"))


def checked_route_by_room(value: object) -> bool:
    """Return the value of the option `route_by_room`. Raises `invalid_config`."""
    if not isinstance(value, bool):
        raise failure(
            ErrorCode.INVALID_CONFIG,
            f"route_by_room = {value!r} is refused: it takes True or False",
        )
    return value


class Rooms:
    """Makes the subscriptions that the core chooses, and waits for them. Any thread can use it."""

    def __init__(self, group: NativeGroup) -> None:
        self._group = group
        self._rules = NativeRooms()
        self._lock = threading.RLock()
        """Keeps the calls of the group in the order of the decisions of `_rules`."""
        self._all_pending: Pending | None = None
        self.has_all = False
        """Whether this process gets all rooms. `add`, `remove` and `confirm` then do nothing."""

    def add_all(self) -> None:
        """Subscribe to all rooms until the group ends, without waiting."""
        with self._lock:
            self._all_pending = self._group.subscribe(">")
            self.has_all = True
            for subject in self._rules.add_all():
                self._group.unsubscribe(subject)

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
        with self._lock:
            if subject := self._rules.add(hash_of(room)):
                self._group.subscribe(subject)

    def remove(self, room: str) -> None:
        """Undo one call of `add`."""
        with self._lock:
            if subject := self._rules.remove(hash_of(room)):
                with suppress(SeafoamError):  # the group has ended, with all its subscriptions
                    self._group.unsubscribe(subject)

    async def confirm(self, room: str) -> None:
        """Wait until the other processes send the messages of a room here, if it was added."""
        if (pending := self._unconfirmed(room)) is not None:
            seconds = self._patience()
            if await arrival_within(pending, seconds) is None:
                self._rules.give_up(seconds)

    def confirm_blocking(self, room: str) -> None:
        """Like `confirm`, for threads."""
        if (pending := self._unconfirmed(room)) is not None:
            seconds = self._patience()
            if pending.wait_for(seconds) is None:
                self._rules.give_up(seconds)

    def expect_join(self, room: str) -> None:
        """Send the messages of a room to all processes while one of them may be subscribing."""
        self._rules.expect_join(hash_of(room))

    def route(self, room: str) -> str | None:
        """Return the subject for a message to a room, or None if all processes must get it."""
        return self._rules.route(hash_of(room))

    def _unconfirmed(self, room: str) -> Pending | None:
        """Return the subscription of a room if it was added and is not complete yet."""
        with self._lock:
            if (subject := self._rules.subscription(hash_of(room))) is None:
                return None
            pending = self._group.subscribe(subject)  # a result wakes only one caller
        return pending if pending.take() is None else None

    def _patience(self) -> float:
        return self._rules.join_timeout()
