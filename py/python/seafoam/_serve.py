"""`Group.serve` for asyncio: the two loops of the core's dispatcher."""

from __future__ import annotations

import asyncio
import inspect
from typing import TYPE_CHECKING, Any

from seafoam._events import Reader
from seafoam._handlers import END_SECONDS, Handlers, fail, report, steps
from seafoam._native import MessageEvent, RequestEvent

if TYPE_CHECKING:
    from seafoam import Event
    from seafoam._native import NativeGroup


class Server:
    """Calls the handlers in a task of their own, so that a cancellation does not interrupt them."""

    def __init__(self, group: NativeGroup, reader: Reader, handlers: Handlers) -> None:
        """Begin to serve."""
        self._group, self._handlers = group, handlers
        self._overdue = Reader(group.serve())
        self._responses = set[asyncio.Task[None]]()
        self._over = asyncio.get_running_loop().create_future()
        self.task = asyncio.create_task(self._handle_all(reader))
        self.task.add_done_callback(lambda it: group.end(it.cancelled() or bool(it.exception())))

    async def run(self) -> None:
        """Serve until the group ends. A cancellation leaves the group, and serving ends with it."""
        try:
            await self._start_overdue()
            await self.task
        except asyncio.CancelledError:
            self._group.cancel()
            await self._start_overdue()
            raise
        finally:
            self._over.set_result(None)
            for task in (self.task, *self._responses):
                task.cancel()

    async def join(self) -> None:
        """Wait until `run` has ended, unless a handler calls this."""
        is_handler = asyncio.current_task() in (self.task, *self._responses)
        if not is_handler and self.task.get_loop() is asyncio.get_running_loop():
            await asyncio.wait([self._over], timeout=END_SECONDS)

    async def _start_overdue(self) -> None:
        while await self._overdue.fill():
            for event in self._overdue.ready:
                if isinstance(event, RequestEvent):
                    self._start(event)

    async def _handle_all(self, reader: Reader) -> None:
        message, has_events = self._handlers.message, True
        while has_events:
            for event in reader.ready:
                try:
                    if isinstance(event, MessageEvent):  # the most frequent kind
                        made = None if message is None else message(event.sender, event.bytes)
                        if made is not None and inspect.isawaitable(made):
                            await made
                    elif isinstance(event, RequestEvent):
                        self._start(event)
                    else:
                        await self._handle(event)
                except (Exception, asyncio.CancelledError) as error:
                    if isinstance(error, asyncio.CancelledError) and self._is_cancelled():
                        raise
                    fail(self._group, self._handlers, event, error)
            has_events = await reader.fill(has_small_batches=reader.subscription.has_events())

    async def _handle(self, event: Event) -> None:
        calls = steps(self._group, self._handlers, event)
        done: Any = None
        while True:
            try:
                made = calls.send(done)
            except StopIteration:
                return
            done = await made if inspect.isawaitable(made) else made

    def _is_cancelled(self) -> bool:
        """Return whether the task was cancelled, and not only what a handler awaited."""
        # Python 3.10 cannot tell who cancelled the task.
        return self._over.done() or getattr(self.task, "cancelling", int)() > 0

    def _start(self, request: RequestEvent) -> None:
        task = asyncio.create_task(self._respond(request))
        self._responses.add(task)
        task.add_done_callback(self._responses.discard)

    async def _respond(self, request: RequestEvent) -> None:
        try:
            if self._handlers.request is None:
                self._group.reject(request.id, None)
            else:
                made = self._handlers.request(request.sender, request.bytes)
                self._group.respond(request.id, await made if inspect.isawaitable(made) else made)
        except asyncio.CancelledError:
            self._group.reject(request.id, "the function was cancelled")
            raise
        except Exception as error:  # noqa: BLE001 - a handler can raise anything
            report(self._group, request, error)
