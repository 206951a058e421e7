"""The base class of all enumerations."""

from enum import IntEnum
from typing import TYPE_CHECKING


class Word(IntEnum):
    """An enumeration whose members print as words, and equal both their word and their number.

    `status == "dead"` and `status in ("dead", "left")` work. But a member has the hash of its
    number, so a set of words does not contain it, and `json` writes the number. `str(status)` is
    the plain word for both.

    A strict type checker reports each comparison of a member with a text. Compare with members,
    as in `status in {NodeStatus.DEAD, NodeStatus.LEFT}`, and it also finds misspellings.
    """

    def __str__(self) -> str:
        """Return the lower-case word that every language prints."""
        return self._name_.lower()

    def __format__(self, spec: str, /) -> str:
        """Format the word."""
        return format(str(self), spec)

    # If mypy sees `__eq__`, it accepts `status in {"dead"}`, and `==` narrows no type.
    if not TYPE_CHECKING:

        def __eq__(self, other: object, /) -> bool:
            """Compare with a word, a number or a member."""
            return str(self) == other if isinstance(other, str) else int.__eq__(self, other)

        def __ne__(self, other: object, /) -> bool:
            """Compare with a word, a number or a member."""
            return str(self) != other if isinstance(other, str) else int.__ne__(self, other)

        def __hash__(self) -> int:
            """Return the hash of the number."""
            return int.__hash__(self)

    @classmethod
    def _missing_(cls, value: object) -> Word | None:
        return next((member for member in cls if member == value), None)
