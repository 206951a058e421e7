"""The parts of a response, for threads."""

from seafoam._native import AnswerEvent, Events, NativeGroup
from seafoam._parts import BaseParts


class Parts(BaseParts):
    """The parts of a response: `for part in group.stream(...)`.

    The iteration ends only if the response is complete, and otherwise raises. The request is
    cancelled if the application drops this object or calls `close`, and if Ctrl-C ends a read.
    """

    def __init__(self, events: Events, group: NativeGroup) -> None:
        """Create the iterator. Applications call `Group.stream` instead."""
        self._events = events
        self._group = group  # the node would leave a group that is collected

    def __iter__(self) -> Parts:
        """Return this iterator."""
        return self

    def __next__(self) -> bytes:
        """Wait for the next part."""
        try:
            event = next(self._events, None)
        except BaseException:
            self.close()
            raise
        if type(event) is AnswerEvent:
            return event.bytes
        self._check_complete(event)
        raise StopIteration

    def close(self) -> None:
        """Cancel the request, unless its response is complete. Any thread can call this."""
        self._events.close()


Parts.__module__ = "seafoam.blocking"
