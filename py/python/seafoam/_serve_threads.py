"""`Group.serve` for threads: the two loops of the core's dispatcher."""

from __future__ import annotations

import threading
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
                if not isinstance(event, MessageEvent):
                    self._handle(event)
                elif message is not None:  # the most frequent kind
                    try:
                        message(event.sender, event.bytes)
                    except Exception as error:  # noqa: BLE001 - a handler can raise anything
                        fail(self._group, self._handlers, event, error)
            if self._over.is_set():
                return

    def _handle(self, event: Event) -> None:
        calls, made = steps(self._group, self._handlers, event), None
        try:
            while True:
                made = calls.send(made)
        except StopIteration:
            pass
        except Exception as error:  # noqa: BLE001 - a handler can raise anything
            fail(self._group, self._handlers, event, error)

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

    def _respond(self, request: RequestEvent) -> None:
        try:
            self._handle(request)
        except BaseException as error:  # noqa: BLE001 - SystemExit would end only this thread
            report(self._group, request, error)
