"""What the shared maps for asyncio and for threads have in common."""

from collections import deque

from seafoam._native import MapEntry, MapEvent, NativeMap, Pending


class MapCalls:
    """The calls of a map that do not wait."""

    def __init__(self, native: NativeMap) -> None:
        """Wrap an open map. Applications call `Cluster.map`."""
        self._native = native

    @property
    def name(self) -> str:
        """The name of the map."""
        return self._native.name()

    def peek(self, key: str) -> MapEntry | None:
        """Return the entry of a key from this process's copy.

        The copy is usually some milliseconds behind the writes of other processes. While this
        process cannot reach the others, the copy stays out of date.

        Returns None if the key has no entry.

        Raises `invalid_config` for a key that is not accepted; `not_available` if this process
        keeps no copy of the map, or has not loaded its copy yet.
        """
        return self._native.peek(key)

    def entries(self, prefix: str = "") -> list[MapEntry]:
        """Return the entries of this process's copy whose keys begin with a prefix.

        The entries are sorted by key. A long result is not an atomic snapshot: it can include
        writes that happen during the call.

        Raises the same as `peek`.
        """
        return self._native.entries(prefix)

    def __repr__(self) -> str:
        """Return the class and the name."""
        return f"<{type(self).__module__}.Map {self.name}>"


class WatchPosition:
    """The cursor of a watch, and the events before it that were not read yet."""

    def __init__(self, native: NativeMap, prefix: str) -> None:
        """Begin before the existing entries. Applications call `Map.watch`."""
        self._native = native
        self._prefix = prefix
        self._cursor = b""
        self._events = deque[MapEvent]()
        self._call: Pending | None = None
        """The call that an interrupted wait has left. A new one would skip other keys again."""

    def _take_call(self) -> Pending:
        """Return the call that an interrupted wait has left, or start a new one."""
        call, self._call = self._call, None
        return call or self._native.changes(self._prefix, self._cursor)

    def _advance(self, events: list[MapEvent], cursor: bytes) -> None:
        self._cursor = cursor
        self._events.extend(events)
