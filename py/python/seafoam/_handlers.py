"""The functions that `Group.serve` calls, and what happens if one of them fails."""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any, NamedTuple

from seafoam._errors import failure
from seafoam._native import (
    ClosedEvent,
    LaggedEvent,
    MemberEvent,
    PresenceEvent,
    RequestEvent,
    StateEvent,
    SubjectRequestEvent,
    WorkEvent,
)
from seafoam._words import ErrorCode

if TYPE_CHECKING:
    from seafoam import Event
    from seafoam._log import ErrorLog
    from seafoam._native import NativeGroup

Request = RequestEvent | SubjectRequestEvent
UNHANDLED = object()

END_SECONDS = 10.0
"""Maximum time that the end of a `with` block waits for `serve`."""


class Handlers(NamedTuple):
    """The functions of the program, and what happens with their exceptions."""

    message: Callable[..., object] | None
    request: Callable[..., Any] | None
    state: Callable[[], Any] | None
    merge: Callable[..., object] | None
    work: Callable[..., object] | None
    member: Callable[..., object] | None
    lagged: Callable[[int], object] | None
    subject_message: Callable[..., object] | None
    subject_request: Callable[..., Any] | None
    presence: Callable[..., object] | None
    stop_on_error: bool
    log: ErrorLog

    def call(self, request: Request) -> Any:  # noqa: ANN401 - a payload or an awaitable
        """Return the result of the handler for a request, or `UNHANDLED` if there is no handler."""
        if type(request) is RequestEvent:
            if self.request is not None:
                return self.request(request.sender, request.bytes)
        elif self.subject_request is not None:
            return self.subject_request(request.sender, request.subject, request.bytes)
        return UNHANDLED


def steps(group: NativeGroup, handlers: Handlers, event: Event) -> Generator[Any, Any, None]:
    """Call the handlers for an event other than a message or request, and respond if needed.

    The generator yields each handler's return value. The caller sends it back, after awaiting it if
    necessary, so asyncio and threads share this code.
    """
    if isinstance(event, StateEvent):
        if event.node is not None and handlers.merge is not None:
            yield handlers.merge(event.node, event.bytes)
        state = (yield handlers.state()) if event.wanted and handlers.state is not None else b""
        group.respond(event.id, state)
    elif isinstance(event, WorkEvent):
        if handlers.work is not None:
            yield handlers.work(event.added, event.removed)
        group.respond(event.id, b"")  # confirms that the work on removed keys has stopped
    elif isinstance(event, MemberEvent) and handlers.member is not None:
        yield handlers.member(event.node, event.joined)
    elif isinstance(event, PresenceEvent) and handlers.presence is not None:
        yield handlers.presence(group.entry_of(event), event.joined)
    elif isinstance(event, LaggedEvent):
        on_lag = handlers.lagged or group.warn_of_lag
        yield on_lag(event.missed)
    elif isinstance(event, ClosedEvent) and event.error is not None:
        raise failure(ErrorCode.CLOSED, f"the cluster closed itself: {event.error}")


def fail(group: NativeGroup, handlers: Handlers, event: Event, error: BaseException) -> None:
    """Report the exception of a handler that runs in order, and raise it if it ends `serve`."""
    if isinstance(event, ClosedEvent):
        raise error  # from `steps`, not from a handler: the cluster has closed itself
    report(group, handlers.log, event, error)
    if handlers.stop_on_error:
        raise error


def report(group: NativeGroup, log: ErrorLog, event: Event, error: BaseException) -> None:
    """Pass the failure of a handler to the dispatcher, and log it."""
    node = getattr(event, "sender", None) or getattr(event, "node", None)
    origin = "" if node is None else node.name
    reason = f"{type(error).__name__}: {error}"
    line = group.fail(str(event.kind), origin, getattr(event, "id", 0), reason)
    log.write(error, "%s", line)
