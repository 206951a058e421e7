"""The parts of a response, for asyncio."""

from seafoam._native import AnswerEvent
from seafoam._parts import BaseParts
lazy from seafoam._events import Reader


class Parts(BaseParts):
    """The parts of a response: `async for part in group.stream(...)`.

    The iteration ends only if the response is complete, and otherwise raises. The request is
    cancelled if the application drops this object, calls `aclose`, or cancels a read.
    """

    def __init__(self, reader: Reader) -> None:
        """Create the iterator. Applications call `Group.stream` instead."""
        self._reader = reader

    def __aiter__(self) -> Parts:
        """Return this iterator."""
        return self

    async def __anext__(self) -> bytes:
        """Wait for the next part."""
        reader = self._reader
        event = next(reader.ready, None)
        if event is None:
            try:
                await reader.fill()
            except BaseException as error:
                # The traceback of a cancellation can keep this object alive for a long time.
                if not isinstance(error, Exception):
                    reader.close()
                raise
            event = next(reader.ready, None)
        if type(event) is AnswerEvent:
            return event.bytes
        self._check_complete(event)
        raise StopAsyncIteration

    async def aclose(self) -> None:
        """Cancel the request, unless its response is complete."""
        self._reader.close()


Parts.__module__ = "seafoam"
