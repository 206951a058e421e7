"""`Group.serve` for threads: the two loops of the core's dispatcher."""

from __future__ import annotations

import threading
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING
from weakref import WeakSet

from seafoam._handlers import END_SECONDS, Handlers, fail, report, steps
from seafoam._native import MessageEvent, RequestEvent

if TYPE_CHECKING:
    from collections.abc import Iterator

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
        self._ready: Iterator[Event] = iter(())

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
        message = self._handlers.message
        # The first batch is the rest of one that Ctrl-C has interrupted.
        for batch in chain([self._ready], iter(self._events.next_batch, [])):
            self._ready = iter(batch)
            for event in self._ready:
                try:
                    if isinstance(event, MessageEvent):  # the most frequent kind
                        if message is not None:
                            message(event.sender, event.bytes)
                    elif isinstance(event, RequestEvent):
                        self._respond(event, Exception)
                    else:
                        self._handle(event)
                except Exception as error:  # noqa: BLE001 - a handler can raise anything
                    fail(self._group, self._handlers, event, error)
            if self._over.is_set():
                return

    def _handle(self, event: Event) -> None:
        calls, made = steps(self._group, self._handlers, event), None
        with suppress(StopIteration):
            while True:
                made = calls.send(made)

    def _start_all(self, overdue: Events) -> None:
        for event in overdue:
            if isinstance(event, RequestEvent):
                thread = threading.Thread(None, self._respond, "seafoam-answer", (event,))
                self._responders.add(thread)
                try:
                    thread.start()  # a daemon, as this thread is
                except RuntimeError as error:
                    report(self._group, event, error)
        self._over.set()

    def _respond(self, request: RequestEvent, caught: type[BaseException] = BaseException) -> None:
        """Respond to a request. On a thread of its own, even SystemExit must reject it."""
        handler = self._handlers.request
        try:
            if handler is None:
                self._group.reject(request.id, None)
            else:
                self._group.respond(request.id, handler(request.sender, request.bytes))
        except caught as error:
            report(self._group, request, error)
