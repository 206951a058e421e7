"""`Group.serve` for threads: the two loops of the core's dispatcher."""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from contextvars import copy_context
from functools import partial

from seafoam._handlers import (
    REQUEST_EVENTS,
    UNHANDLED,
    AnyRequestEvent,
    Handlers,
    decline_if_cancelled,
    fail,
    report,
    steps,
)
from seafoam._native import (
    Events,
    MessageEvent,
    NativeGroup,
    RequestEvent,
    SubjectMessageEvent,
    SubjectRequestEvent,
    WorkEvent,
)
from seafoam._parts_blocking import Parts
from seafoam._threads import Thread, as_application
from seafoam._work import continue_here
lazy from seafoam import Event
lazy from seafoam._arguments import Payload

_IDLE_READERS = 64
"""Maximum number of threads that wait for overdue requests."""


type Classes = tuple[type[BaseException], ...]


def _failures() -> Classes:
    """Return what a handler can raise without ending `serve`. Green timeouts are no `Exception`."""
    modules = filter(None, map(sys.modules.get, ("gevent.timeout", "eventlet.timeout")))
    return (Exception, *(module.Timeout for module in modules))


class Server:
    """Calls the handlers on this thread. Each request that they would delay gets another one."""

    def __init__(self, group: NativeGroup, events: Events, handlers: Handlers) -> None:
        """Prepare to serve. `run` does it."""
        self._group, self._events, self._handlers = group, events, handlers
        self._context, self._pid = copy_context(), os.getpid()
        self._failure: BaseException | None = None
        self._relayed: dict[int, Parts] = {}
        """The streams that handlers have returned. Unlike a generator, any thread can close one."""
        self._turn = threading.Lock()
        """Lets one thread read, so that a request wakes only the thread that handles it."""
        self._idle_lock = threading.Lock()
        self._idle_readers = 1
        self._finished = threading.Event()
        self._is_finished = False
        """Whether `_finished` is set. This flag is cheap enough to read after each event."""

    def run(self) -> None:
        """Serve until the group ends. After Ctrl-C, leave the group and serve to its end."""
        has_failed = True
        try:
            self._start_reader(self._group.serve_blocking())
            self._handle_all()
            if self._failure is not None:
                raise self._failure
            has_failed = False
        except KeyboardInterrupt:
            self._group.cancel()
            self._handle_all()
            raise
        finally:
            self._group.end(has_failed)
            if has_failed:
                self._finished.set()  # there may be no reader that would do it
        self._finished.wait()

    def join(self) -> None:
        """End `run` as a cancellation does, and wait for that."""
        if os.getpid() == self._pid:  # a forked child has no `run`
            self._group.cancel()
            self._finished.wait()

    def _handle_all(self) -> None:
        message, subject_message = self._handlers.message, self._handlers.subject_message
        failures = _failures()
        for event in self._events:  # keeps the rest of a batch that Ctrl-C interrupts
            try:
                # A failing `isinstance` is much slower.
                if type(event) is MessageEvent and message is not None:
                    copy_context().run(message, event.sender, event.bytes)
                elif type(event) is SubjectMessageEvent and subject_message is not None:
                    copy_context().run(subject_message, event.sender, event.subject, event.bytes)
                elif type(event) is RequestEvent or type(event) is SubjectRequestEvent:
                    copy_context().run(self._respond, event, failures)
                else:
                    copy_context().run(self._handle, event)
            except failures as error:
                fail(self._group, self._handlers, event, error)
                if self._handlers.stop_on_error:
                    self._failure, self._handlers = error, self._handlers.after_failure()
                    message = subject_message = None
                    self._group.leave()
            if self._is_finished:
                return

    def _handle(self, event: Event) -> None:
        """Run the `steps` of an event. Nothing needs to be awaited here."""
        calls, returned = steps(self._group, self._handlers, event), None
        with suppress(StopIteration):
            while True:
                returned = calls.send(returned)

    def _start_reader(self, overdue: Events) -> None:
        """Start a thread for overdue requests. The caller must have counted it as idle."""
        Thread("seafoam-serve", partial(self._serve_overdue, overdue)).start()

    def _serve_overdue(self, overdue: Events) -> None:
        """Respond to requests that slow handlers would delay. Another thread reads meanwhile."""
        while (event := self._read(overdue)) is not None:
            if isinstance(event, WorkEvent):  # here, the notice to stop a handler
                if (parts := self._relayed.get(event.id)) is not None:
                    self._group.is_cancelled(event.id)  # the handler's error is then no failure
                    parts.close()
            elif isinstance(event, REQUEST_EVENTS) and self._replace_reader(overdue, event):
                context = self._context.copy()
                context.run(continue_here)
                context.run(as_application(self._respond), event)
                with self._idle_lock:
                    if self._idle_readers >= _IDLE_READERS:
                        return
                    self._idle_readers += 1
        self._is_finished = True
        self._finished.set()

    def _read(self, overdue: Events) -> Event | None:
        with self._turn:
            return next(overdue, None)

    def _replace_reader(self, overdue: Events, request: AnyRequestEvent) -> bool:
        """Ensure that another thread reads. If that fails, decline the request and return false."""
        with self._idle_lock:
            if self._idle_readers > 1:
                self._idle_readers -= 1
                return True
        try:
            self._start_reader(overdue)  # it takes the place of this thread in the count
        except RuntimeError as error:
            self._group.decline(request.id, "it cannot start a thread")
            self._handlers.log.write(error, "%s", "a request was declined for lack of a thread")
            return False
        return True

    def _respond(self, request: AnyRequestEvent, caught: Classes = (BaseException,)) -> None:
        """Respond to a request. On a thread of its own, even SystemExit must reject it."""
        if decline_if_cancelled(self._group, request):
            return
        try:
            if (response := self._handlers.call(request)) is UNHANDLED:
                self._group.reject(request.id, None)
            elif type(response) is bytes or not isinstance(response, Iterator):
                self._group.respond(request.id, response)
            else:
                self._group.respond(request.id, self._send_parts(request.id, response))
        except caught as error:
            report(self._group, self._handlers.log, request, error)

    def _send_parts(self, id: int, parts: Iterator[Payload]) -> Payload:
        """Send the parts of a response, and close their generator. Return its last part."""
        try:
            if isinstance(parts, Parts):
                self._relayed[id] = parts
                if self._group.is_cancelled(id):  # the notice can have come before the entry
                    parts.close()
            while True:
                if not self._group.part(id, next(parts)):
                    self._group.room(id).wait()
        except StopIteration as end:
            return b"" if end.value is None else end.value
        finally:
            self._relayed.pop(id, None)
            if hasattr(parts, "close"):
                parts.close()
