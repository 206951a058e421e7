"""Types of arguments that several classes accept."""

from collections.abc import Iterable

from seafoam._words import EventKind

type Payload = bytes | bytearray | memoryview | str
type Headers = dict[str, str]
type Kinds = Iterable[EventKind | int | str] | EventKind | int | str
