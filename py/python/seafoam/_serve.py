"""`Group.serve` for asyncio: the two loops of the core's dispatcher."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable
from contextvars import copy_context
from typing import TYPE_CHECKING, Any

from seafoam._cancellation import count_cancellations
from seafoam._events import Reader
from seafoam._handlers import END_SECONDS, UNHANDLED, Handlers, Request, fail, report, steps
from seafoam._native import MessageEvent, RequestEvent, SubjectMessageEvent, SubjectRequestEvent

if TYPE_CHECKING:
    from seafoam import Event
    from seafoam._native import NativeGroup


class Server:
    """Calls the handlers in a task of their own, so that a cancellation does not interrupt them."""

    def __init__(self, group: NativeGroup, reader: Reader, handlers: Handlers) -> None:
        """Begin to serve."""
        self._group, self._handlers = group, handlers
        self._overdue = Reader(group.serve())
        self._responses: dict[asyncio.Task[None], Awaitable[Any]] = {}
        self._finished = asyncio.get_running_loop().create_future()
        self.task = asyncio.create_task(self._handle_all(reader))
        self.task.add_done_callback(
            lambda task: group.end(has_failed=task.cancelled() or bool(task.exception()))
        )

    async def run(self) -> None:
        """Serve until the group ends. A cancellation leaves the group, and serving ends with it."""
        try:
            await self._serve_overdue()
            await self.task
        except asyncio.CancelledError:
            self._group.cancel()
            await self._serve_overdue()
            raise
        finally:
            self._finished.set_result(None)
            for task in (self.task, *self._responses):
                task.cancel()

    async def join(self) -> None:
        """Wait until `run` has ended, unless a handler calls this."""
        is_handler = asyncio.current_task() in (self.task, *self._responses)
        if not is_handler and self.task.get_loop() is asyncio.get_running_loop():
            await asyncio.wait([self._finished], timeout=END_SECONDS)

    async def _serve_overdue(self) -> None:
        """Start the requests that slow handlers would delay, until the dispatcher has finished."""
        while await self._overdue.fill():
            for event in self._overdue.ready:
                if isinstance(event, Request):
                    copy_context().run(self._start, event)

    async def _handle_all(self, reader: Reader) -> None:
        """Call the handlers for the events of the group, in order."""
        message, has_events = self._handlers.message, True
        subject_message = self._handlers.subject_message
        while has_events:
            for event in reader.ready:
                try:
                    if type(event) is MessageEvent:  # a failing `isinstance` is much slower
                        returned = None if message is None else message(event.sender, event.bytes)
                        if returned is not None and inspect.isawaitable(returned):
                            await returned
                    elif type(event) is SubjectMessageEvent:
                        if subject_message is not None:
                            returned = subject_message(event.sender, event.subject, event.bytes)
                            if returned is not None and inspect.isawaitable(returned):
                                await returned
                    elif type(event) is RequestEvent or type(event) is SubjectRequestEvent:
                        copy_context().run(self._start, event)
                    else:
                        await self._handle(event)
                except (Exception, asyncio.CancelledError) as error:
                    if isinstance(error, asyncio.CancelledError) and self._is_cancelled():
                        raise
                    fail(self._group, self._handlers, event, error)
            has_events = await reader.fill(served=self._group)

    async def _handle(self, event: Event) -> None:
        """Run the `steps` of an event, and await the results of coroutine handlers."""
        calls = steps(self._group, self._handlers, event)
        done: Any = None
        while True:
            try:
                returned = calls.send(done)
            except StopIteration:
                return
            done = await returned if inspect.isawaitable(returned) else returned

    def _is_cancelled(self) -> bool:
        """Return whether the task was cancelled, and not only what a handler awaited."""
        # Python 3.10 cannot tell who cancelled the task.
        return self._finished.done() or count_cancellations(self.task) > 0

    def _start(self, request: Request) -> None:
        """Call the handler of a request. Only an awaitable needs a task and a turn of the loop."""
        try:
            returned = self._handlers.call(request)
            if returned is UNHANDLED:
                self._group.reject(request.id, None)
            elif isinstance(returned, (bytes, str)) or not inspect.isawaitable(returned):
                self._group.respond(request.id, returned)
            else:
                task = asyncio.create_task(self._respond(request, returned))
                self._responses[task] = returned
                task.add_done_callback(self._forget)
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - from a handler
            report(self._group, self._handlers.log, request, error)

    async def _respond(self, request: Request, response: Awaitable[Any]) -> None:
        try:
            self._group.respond(request.id, await response)
        except asyncio.CancelledError:
            self._group.reject(request.id, "the function was cancelled")
            raise
        except Exception as error:  # noqa: BLE001 - a handler can raise anything
            report(self._group, self._handlers.log, request, error)

    def _forget(self, task: asyncio.Task[None]) -> None:
        response = self._responses.pop(task)
        if task.cancelled() and inspect.iscoroutine(response):
            response.close()  # it may not have started, which Python would warn of
