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
        self._over = threading.Event()
        self._is_over = False
        """The same as `_over`, and cheap enough to read after each event."""

    def run(self) -> None:
        """Serve until the group ends. After Ctrl-C, leave the group and serve to its end."""
        overdue, has_failed = (self._group.serve_blocking(),), True
        try:
            threading.Thread(None, self._start_all, "seafoam-serve", overdue, daemon=True).start()
            self._handle_all()
            has_failed = False
        except KeyboardInterrupt:
            self._group.cancel()
            self._handle_all()
            raise
        finally:
            self._group.end(has_failed)
        self._over.wait()

    def join(self) -> None:
        """Wait until `run` has ended, unless a handler calls this."""
        current = threading.current_thread()
        if current is not self.thread and current not in self._responders:
            self._over.wait(END_SECONDS)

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
            if self._is_over:
                return

    def _handle(self, event: Event) -> None:
        calls, made = steps(self._group, self._handlers, event), None
        with suppress(StopIteration):
            while True:
                made = calls.send(made)

    def _start_all(self, overdue: Events) -> None:
        for event in overdue:
            if isinstance(event, Request):
                thread = threading.Thread(None, self._respond, "seafoam-answer", (event,))
                self._responders.add(thread)
                try:
                    thread.start()  # a daemon, as this thread is
                except RuntimeError as error:
                    report(self._group, self._handlers.log, event, error)
        self._is_over = True
        self._over.set()

    def _respond(self, request: Request, caught: type[BaseException] = BaseException) -> None:
        """Respond to a request. On a thread of its own, even SystemExit must reject it."""
        try:
            if (response := self._handlers.call(request)) is UNHANDLED:
                self._group.reject(request.id, None)
            else:
                self._group.respond(request.id, response)
        except caught as error:
            report(self._group, self._handlers.log, request, error)
