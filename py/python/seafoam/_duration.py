"""Durations, which the application passes as seconds or as a `timedelta`."""

from datetime import timedelta
from typing import Literal, NamedTuple, overload

type Duration = float | timedelta
type Forever = Literal["forever"]


@overload
def to_seconds(name: str, value: Duration) -> float: ...
@overload
def to_seconds(name: str, value: None) -> None: ...
def to_seconds(name: str, value: Duration | None) -> float | None:
    """Convert the argument with this name. The engine checks its range."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    is_number = hasattr(value, "__float__") or hasattr(value, "__index__")
    # True would count as one second, although `remember=True` reads like "forever".
    if value is None or (is_number and not isinstance(value, bool)):
        return value
    raise TypeError(f"{name} takes seconds or a timedelta, not {type(value).__name__}")


class Remember(NamedTuple):
    """The `remember` of a claim, which the native module reads."""

    seconds: float | None
    is_forever: bool


def to_remember(value: Duration | Forever | None) -> Remember:
    """Convert the `remember` of a claim. The core rejects None, and explains the choice."""
    if not isinstance(value, str):
        return Remember(to_seconds("remember", value), is_forever=False)
    if value != "forever":
        raise TypeError('remember takes seconds, a timedelta or "forever", and no other str')
    return Remember(None, is_forever=True)
