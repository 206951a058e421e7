"""`Group.serve` for asyncio: the two loops of the core's dispatcher."""

import asyncio
import inspect
import types
from collections.abc import Awaitable, Generator
from contextvars import Context, copy_context
from typing import Any

from seafoam._events import Reader
from seafoam._handlers import REQUEST_EVENTS, Handlers, fail, steps
from seafoam._native import (
    MessageEvent,
    NativeGroup,
    RequestEvent,
    SubjectMessageEvent,
    SubjectRequestEvent,
    WorkEvent,
)
from seafoam._responder import Responder
from seafoam._work import continue_here
lazy from seafoam import Event


class Server:
    """Calls the handlers in a task of their own, so that a cancellation does not interrupt them."""

    def __init__(self, group: NativeGroup, reader: Reader, handlers: Handlers) -> None:
        """Begin to serve."""
        self._group, self._handlers = group, handlers
        self._overdue = Reader(group.serve())
        self._responder = Responder(group, handlers.log)
        self._failure: BaseException | None = None
        self._is_joined = False
        self._finished = asyncio.get_running_loop().create_future()
        self.task = asyncio.create_task(self._handle_all(reader))
        self.task.add_done_callback(
            lambda task: group.end(has_failed=task.cancelled() or bool(task.exception()))
        )

    async def run(self) -> None:
        """Serve until the group ends. A cancellation leaves the group, and serving ends with it."""
        try:
            await self._serve_overdue()
            if self.task.done() or not self._is_joined:
                await self.task
        except asyncio.CancelledError:
            self._group.cancel()
            await self._serve_overdue()
            raise
        finally:
            self._finished.set_result(None)
            self.task.cancel()
            self._responder.cancel_all()

    async def join(self) -> None:
        """End `run` as a cancellation does, and wait for that."""
        if self.task.get_loop() is asyncio.get_running_loop():
            self._is_joined = True
            self._group.cancel()
            await asyncio.wait([self._finished])

    async def _serve_overdue(self) -> None:
        """Handle what slow handlers must not delay, until the dispatcher has finished."""
        while await self._overdue.fill():
            for event in self._overdue.ready:
                if isinstance(event, REQUEST_EVENTS):
                    copy_context().run(self._responder.start, event, self._handlers)
                elif isinstance(event, WorkEvent):  # here, the notice to stop a handler
                    self._responder.cancel(event.id)

    async def _handle_all(self, reader: Reader) -> None:
        """Call the handlers for the events of the group, in order."""
        continue_here()
        message, has_events = self._handlers.message, True
        subject_message = self._handlers.subject_message
        while has_events:
            for event in reader.ready:
                try:
                    # A failing `isinstance` is much slower.
                    if type(event) is MessageEvent and message is not None:
                        context = copy_context()
                        returned = context.run(message, event.sender, event.bytes)
                        if returned is not None and inspect.isawaitable(returned):
                            await _await_in(context, returned)
                    elif type(event) is SubjectMessageEvent and subject_message is not None:
                        context = copy_context()
                        returned = context.run(
                            subject_message, event.sender, event.subject, event.bytes
                        )
                        if returned is not None and inspect.isawaitable(returned):
                            await _await_in(context, returned)
                    elif type(event) is RequestEvent or type(event) is SubjectRequestEvent:
                        copy_context().run(self._responder.start, event, self._handlers)
                    else:
                        await _await_in(copy_context(), self._handle(event))
                except (Exception, asyncio.CancelledError) as error:
                    # Otherwise only what a handler awaited was cancelled.
                    if isinstance(error, asyncio.CancelledError) and self.task.cancelling():
                        raise
                    fail(self._group, self._handlers, event, error)
                    if self._handlers.stop_on_error:
                        self._failure, self._handlers = error, self._handlers.after_failure()
                        message = subject_message = None
                        self._group.leave()
            has_events = await reader.fill(served=self._group)
        if self._failure is not None:
            raise self._failure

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


@types.coroutine
def _await_in(context: Context, awaitable: Awaitable[object]) -> Generator[Any, Any]:
    """Await a handler in a context of its own. A task would cost a turn of the event loop."""
    steps = awaitable if isinstance(awaitable, types.CoroutineType) else _as_coroutine(awaitable)
    resume: Any = steps.send
    value = None
    while True:
        try:
            request = context.run(resume, value)
        except StopIteration:
            return
        try:
            resume, value = steps.send, (yield request)
        except BaseException as error:  # noqa: BLE001 - the handler gets it
            resume, value = steps.throw, error


async def _as_coroutine(awaitable: Awaitable[object]) -> None:
    await awaitable
