"""The functions that `Group.serve` calls, and what happens if one of them fails."""

from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from seafoam._errors import SeafoamError, failure
from seafoam._native import (
    ClosedEvent,
    LaggedEvent,
    MemberEvent,
    NativeGroup,
    PresenceEvent,
    RequestEvent,
    StateEvent,
    SubjectRequestEvent,
    WorkEvent,
)
from seafoam._words import ErrorCode
lazy from seafoam import Event
lazy from seafoam._log import ErrorLog

type AnyRequestEvent = RequestEvent | SubjectRequestEvent
REQUEST_EVENTS = (RequestEvent, SubjectRequestEvent)
UNHANDLED = object()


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
    any_request: Callable[[AnyRequestEvent], Any] | None = None
    any_event: Callable[[Event], object] | None = None

    def call(self, request: AnyRequestEvent) -> Any:  # noqa: ANN401 - whatever a handler returns
        """Return the result of the handler for a request, or `UNHANDLED` if there is no handler."""
        if type(request) is RequestEvent:
            if self.request is not None:
                return self.request(request.sender, request.bytes)
        elif self.subject_request is not None:
            return self.subject_request(request.sender, request.subject, request.bytes)
        return UNHANDLED if self.any_request is None else self.any_request(request)

    def after_failure(self) -> Handlers:
        """Return what still runs after `stop_on_error`: work must stop before its keys move."""
        kept = ("work", "state", "merge", "log")
        dropped: dict[str, Any] = {name: None for name in self._fields if name not in kept}
        if self.work is None and (any_event := self.any_event) is not None:
            dropped["any_event"] = lambda it: any_event(it) if type(it) is WorkEvent else None
        return self._replace(**dropped)._replace(stop_on_error=False)


def decline_if_cancelled(group: NativeGroup, request: AnyRequestEvent) -> bool:
    """End a request that was cancelled while it waited in a batch. Return whether it was."""
    is_cancelled = group.is_cancelled(request.id)
    if is_cancelled:
        group.decline(request.id, "it has stopped serving")
    return is_cancelled


def steps(group: NativeGroup, handlers: Handlers, event: Event) -> Generator[Any, Any]:
    """Call the handlers for an event that the loop of `serve` leaves, and respond if needed.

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
        elif handlers.any_event is not None:
            yield handlers.any_event(event)
        group.respond(event.id, b"")  # confirms that the work on removed keys has stopped
    elif isinstance(event, MemberEvent) and handlers.member is not None:
        yield handlers.member(event.node, event.joined)
    elif isinstance(event, PresenceEvent) and handlers.presence is not None:
        yield handlers.presence(group.entry_of(event), event.joined)
    elif isinstance(event, LaggedEvent) and handlers.lagged is not None:
        yield handlers.lagged(event.missed)
    elif isinstance(event, ClosedEvent):
        if event.error is not None:
            raise failure(ErrorCode.CLOSED, f"the cluster closed itself: {event.error}")
    else:
        if isinstance(event, LaggedEvent):
            group.warn_of_lag(event.missed)
        if handlers.any_event is not None:
            yield handlers.any_event(event)


def fail(group: NativeGroup, handlers: Handlers, event: Event, error: BaseException) -> None:
    """Report the exception of a handler that runs in order."""
    if isinstance(event, ClosedEvent):
        raise error  # from `steps`, not from a handler: the cluster has closed itself
    report(group, handlers.log, event, error)


def report(group: NativeGroup, log: ErrorLog, event: Event, error: BaseException) -> None:
    """Pass the failure of a handler to the dispatcher, and log it."""
    node = getattr(event, "sender", None) or getattr(event, "node", None)
    origin = "" if node is None else node.name
    reason, code = f"{type(error).__name__}: {error}", 0
    if isinstance(error, SeafoamError) and error.application_code is not None:
        reason, code = error.message, error.application_code
    line = group.fail(str(event.kind), origin, getattr(event, "id", 0), reason, code)
    if line:  # otherwise the request was cancelled, or its handler has rejected it with a code
        log.write(error, "%s", line)
