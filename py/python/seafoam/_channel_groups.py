"""The table of which channels belong to which groups of a channel layer."""

from time import monotonic
from typing import NamedTuple

from seafoam._errors import failure
from seafoam._rooms import Rooms
from seafoam._words import ErrorCode

MAX_MEMBERSHIPS = 1_000_000


class Change(NamedTuple):
    """A call of `group_add` or `group_discard`."""

    group: str
    channel: str
    version: float
    """Orders the changes of a membership that several processes store."""
    seconds: float
    """Remaining time of the membership. 0 or less ends it."""
    capacity: int


class _Membership(NamedTuple):
    until: float
    capacity: int
    version: float


class Memberships:
    """The channels of each group. The caller provides the locking."""

    def __init__(self, remember_seconds: float, rooms: Rooms | None = None) -> None:
        """Keep ended memberships for this time, so that an older change cannot restore them.

        `rooms` subscribes to the groups that have channels.
        """
        self._rooms = rooms
        self._remember = remember_seconds
        self._groups: dict[str, dict[str, _Membership]] = {}
        self._count = 0

    def apply(self, change: Change) -> None:
        """Store a change unless a later one is known. Raises `busy` if the table is full."""
        group, channel, version, seconds, capacity = change
        if version < self.version(group, channel):
            return
        # An ended membership stays for `_remember` seconds, so that its version is still known.
        if seconds + self._remember <= 0:
            self._remove(group, channel)
            return
        if channel not in self._groups.get(group, ()):
            if self._count >= MAX_MEMBERSHIPS:
                raise failure(
                    ErrorCode.BUSY, f"this process has {self._count} group memberships, the limit"
                )
            self._count += 1
        if self._rooms is not None and group not in self._groups:
            self._rooms.add(group)
        membership = _Membership(monotonic() + seconds, capacity, version)
        self._groups.setdefault(group, {})[channel] = membership

    def version(self, group: str, channel: str) -> float:
        """Return the version of the last change, or 0."""
        membership = self._groups.get(group, {}).get(channel)
        return 0.0 if membership is None else membership.version

    def channels(self, group: str, now: float) -> list[tuple[str, int]]:
        """Return the channels of a group, each with its capacity."""
        members = self._groups.get(group)
        if members is None:
            return []
        return [
            (channel, capacity) for channel, (until, capacity, _) in members.items() if until > now
        ]

    def changes(self) -> list[Change]:
        """Return changes that recreate this table."""
        now = monotonic()
        return [
            Change(group, channel, each.version, each.until - now, each.capacity)
            for group, members in self._groups.items()
            for channel, each in members.items()
        ]

    def expire(self) -> None:
        """Remove the memberships that have ended."""
        ended = monotonic() - self._remember
        for group, members in list(self._groups.items()):
            for channel in [channel for channel, each in members.items() if each.until <= ended]:
                self._remove(group, channel)

    def clear(self) -> None:
        """Remove all memberships."""
        if self._rooms is not None:
            for group in self._groups:
                self._rooms.remove(group)
        self._groups.clear()
        self._count = 0

    def _remove(self, group: str, channel: str) -> None:
        members = self._groups.get(group)
        if members is not None and members.pop(channel, None) is not None:
            self._count -= 1
            if not members:
                del self._groups[group]
                if self._rooms is not None:
                    self._rooms.remove(group)
