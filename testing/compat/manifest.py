"""Compares the manifest of a release with today's.

Additions are fine. What a program can name, pass or receive must stay, with the same number and
meaning.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

# Texts for people, the version itself, and flags of 0.1.0 that were true everywhere.
_FREE = frozenset({"doc", "accepts", "version", "available", "callable", "description", "summary"})
# Lists whose order matters, because a program may pass or match the entries by position. New
# entries come last.
_POSITIONAL = frozenset({"arguments", "fields"})


def differences(released: object, current: object, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path of each entry that a program of the release would miss, and what happened."""
    if isinstance(released, Mapping):
        if not isinstance(current, Mapping):
            yield path, "is no longer a table"
            return
        for key, value in released.items():
            if key in _FREE:
                continue
            if key not in current:
                yield f"{path}/{key}", "is gone"
            else:
                yield from differences(value, current[key], f"{path}/{key}")
    elif isinstance(released, list):
        if not isinstance(current, list):
            yield path, "is no longer a list"
        else:
            yield from _in_lists(released, current, path)
    elif released != current:
        yield path, f"was {released!r} and is {current!r}"


def _in_lists(
    released: Sequence[Any], current: Sequence[Any], path: str
) -> Iterator[tuple[str, str]]:
    named = {_name(entry): entry for entry in current}
    for place, entry in enumerate(released):
        name = _name(entry)
        if name not in named:
            yield f"{path}/{name}", "is gone"
            continue
        if path.rpartition("/")[2] in _POSITIONAL and _name(current[place]) != name:
            yield f"{path}/{name}", f"has another place than {place + 1}"
        yield from differences(entry, named[name], f"{path}/{name}")


def _name(entry: object) -> str:
    if isinstance(entry, Mapping):
        names = (entry[key] for key in ("name", "key", "$ref", "type") if key in entry)
        return str(next(names, entry))
    return str(entry)
