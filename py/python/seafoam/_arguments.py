"""Types of arguments that several classes accept."""

from __future__ import annotations

from collections.abc import Iterable

from seafoam._words import EventKind

Payload = bytes | bytearray | memoryview | str
Kinds = Iterable[EventKind | int | str] | EventKind | int | str
