"""The responses to a request: what the forms for asyncio and for threads share."""

from typing import TypeIs

from seafoam._errors import failure
from seafoam._native import AnswerEvent, ClosedEvent
from seafoam._words import ErrorCode
lazy from seafoam import Event


def is_answer(event: Event) -> TypeIs[AnswerEvent]:
    """Return whether an event of `ask` is an answer. Raise if it reports that some are missing."""
    if isinstance(event, ClosedEvent) and (error := event.failure) is not None:
        raise error
    return isinstance(event, AnswerEvent)


class BaseParts:
    """Keeps the end of a response. A generator would look complete after it has raised."""

    _end: ClosedEvent | None = None

    def _check_complete(self, last: Event | None) -> None:
        """Raise unless the response is complete. `last` is None after the last event."""
        if isinstance(last, ClosedEvent):
            self._end = last
        if self._end is None:
            raise failure(ErrorCode.CLOSED, "the response was cancelled before it was complete")
        if (error := self._end.failure) is not None:
            raise error
