"""The parts of a response: what the forms for asyncio and for threads share."""

from seafoam._errors import failure
from seafoam._native import ClosedEvent
from seafoam._words import ErrorCode
lazy from seafoam import Event


class BaseParts:
    """Keeps the error of a response. A generator would look complete after it has raised."""

    _error: str | None = "closed: the response was cancelled before it was complete"

    def _check_complete(self, last: Event | None) -> None:
        """Raise unless the response is complete. `last` is None after the last event."""
        if isinstance(last, ClosedEvent):
            self._error = last.error
        if self._error is not None:
            code, _, message = self._error.partition(": ")
            raise failure(ErrorCode[code.upper()], message)
