"""`Group.serve` for threads: the two loops of the core's dispatcher."""

from __future__ import annotations

import threading
from contextlib import suppress
from typing import TYPE_CHECKING
from weakref import WeakSet

from seafoam._handlers import END_SECONDS, UNHANDLED, Handlers, Request, fail, report, steps
from seafoam._native import MessageEvent, RequestEvent, SubjectMessageEvent, SubjectRequestEvent

if TYPE_CHECKING:
    from seafoam import Event
    from seafoam._native import Events, NativeGroup


class Server:
    """Calls the handlers on this thread. Each request that they would delay gets another one."""

    def __init__(self, group: NativeGroup, events: Events, handlers: Handlers) -> None:
        """Prepare to serve. `run` does it."""
        self._group, self._events, self._handlers = group, events, handlers
        self.thread = threading.current_thread()
        self._responders = WeakSet[threading.Thread]()
        self._finished = threading.Event()
        self._is_finished = False
        """Whether `_finished` is set. This flag is cheap enough to read after each event."""

    def run(self) -> None:
        """Serve until the group ends. After Ctrl-C, leave the group and serve to its end."""
        overdue = self._group.serve_blocking()
        has_failed = True
        try:
            threading.Thread(
                target=self._serve_overdue, name="seafoam-serve", args=(overdue,), daemon=True
            ).start()
            self._handle_all()
            has_failed = False
        except KeyboardInterrupt:
            self._group.cancel()
            self._handle_all()
            raise
        finally:
            self._group.end(has_failed)
        self._finished.wait()

    def join(self) -> None:
        """Wait until `run` has ended, unless a handler calls this."""
        current = threading.current_thread()
        if current is not self.thread and current not in self._responders:
            self._finished.wait(END_SECONDS)

    def _handle_all(self) -> None:
        message, subject_message = self._handlers.message, self._handlers.subject_message
        for event in self._events:  # keeps the rest of a batch that Ctrl-C interrupts
            try:
                if type(event) is MessageEvent:  # a failing `isinstance` is much slower
                    if message is not None:
                        message(event.sender, event.bytes)
                elif type(event) is SubjectMessageEvent:
                    if subject_message is not None:
                        subject_message(event.sender, event.subject, event.bytes)
                elif type(event) is RequestEvent or type(event) is SubjectRequestEvent:
                    self._respond(event, Exception)
                else:
                    self._handle(event)
            except Exception as error:  # noqa: BLE001 - a handler can raise anything
                fail(self._group, self._handlers, event, error)
            if self._is_finished:
                return

    def _handle(self, event: Event) -> None:
        """Run the `steps` of an event. Nothing needs to be awaited here."""
        calls, returned = steps(self._group, self._handlers, event), None
        with suppress(StopIteration):
            while True:
                returned = calls.send(returned)

    def _serve_overdue(self, overdue: Events) -> None:
        """Start a thread for each request that slow handlers would delay, until serving ends."""
        for event in overdue:
            if isinstance(event, Request):
                thread = threading.Thread(
                    target=self._respond, name="seafoam-answer", args=(event,)
                )
                self._responders.add(thread)
                try:
                    thread.start()  # a daemon, as this thread is
                except RuntimeError as error:
                    report(self._group, self._handlers.log, event, error)
        self._is_finished = True
        self._finished.set()

    def _respond(self, request: Request, caught: type[BaseException] = BaseException) -> None:
        """Respond to a request. On a thread of its own, even SystemExit must reject it."""
        try:
            if (response := self._handlers.call(request)) is UNHANDLED:
                self._group.reject(request.id, None)
            else:
                self._group.respond(request.id, response)
        except caught as error:
            report(self._group, self._handlers.log, request, error)
