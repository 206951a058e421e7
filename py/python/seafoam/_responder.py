"""Runs the request handlers of `Group.serve` for asyncio, and cancels them with their requests."""

import asyncio
import inspect
from collections.abc import AsyncIterable, Iterator
from functools import partial
from time import monotonic
from typing import Any

from seafoam._events import SLICE_SECONDS
from seafoam._handlers import UNHANDLED, AnyRequestEvent, Handlers, decline_if_cancelled, report
from seafoam._loop import result
from seafoam._native import NativeGroup
from seafoam._work import continue_here
lazy from seafoam._arguments import Payload
lazy from seafoam._log import ErrorLog

_STREAMS = (AsyncIterable, Iterator)


class Responder:
    """The requests of one call of `serve` whose handlers have not ended."""

    def __init__(self, group: NativeGroup, log: ErrorLog) -> None:
        self._group, self._log = group, log
        self.tasks: dict[int, asyncio.Task[None]] = {}
        """The task of each handler, by the id of its request."""
        self._stopped: set[int] = set()
        """The requests whose tasks must not be cancelled again."""

    def start(self, request: AnyRequestEvent, handlers: Handlers) -> None:
        """Call the handler of a request. A payload needs no task and no turn of the loop."""
        if decline_if_cancelled(self._group, request):
            return
        try:
            returned = handlers.call(request)
            if isinstance(returned, (bytes, str)):
                self._group.respond(request.id, returned)
            elif returned is UNHANDLED:
                self._group.reject(request.id, None)
            elif inspect.isawaitable(returned) or isinstance(returned, _STREAMS):
                task = self.tasks[request.id] = asyncio.create_task(self._finish(request, returned))
                task.add_done_callback(partial(self._forget, request.id, returned))
            else:
                self._group.respond(request.id, returned)
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - from a handler
            report(self._group, self._log, request, error)

    def cancel(self, id: int) -> None:
        """Cancel the handler of a request."""
        if id in self.tasks and id not in self._stopped:
            self._stopped.add(id)
            self.tasks[id].cancel()

    def cancel_all(self) -> None:
        """Cancel all handlers, because serving is over."""
        self._stopped.update(self.tasks)
        for task in self.tasks.values():
            task.cancel()

    async def _finish(self, request: AnyRequestEvent, returned: Any) -> None:  # noqa: ANN401
        """Send what a handler has returned: parts, or an awaitable of a payload or of parts."""
        # Tasks that were created earlier can have blocked the event loop since `start`. The code of
        # a coroutine has not begun yet, but a future is running, and only `await` can cancel it.
        if not asyncio.isfuture(returned) and self._group.is_cancelled(request.id):
            raise asyncio.CancelledError
        continue_here()
        try:
            response = await returned if inspect.isawaitable(returned) else returned
            if not isinstance(response, (bytes, str)) and isinstance(response, _STREAMS):
                response = await self._send_parts(request.id, response)
            self._group.respond(request.id, response)
        except Exception as error:  # noqa: BLE001 - a handler can raise anything
            report(self._group, self._log, request, error)

    async def _send_parts(
        self, id: int, parts: AsyncIterable[Payload] | Iterator[Payload]
    ) -> Payload:
        """Send the parts of a response, and close their generator. Return its last part."""
        source = aiter(parts) if isinstance(parts, AsyncIterable) else _Asynchronous(parts)
        slice_end = monotonic() + SLICE_SECONDS
        try:
            async for part in source:
                if not self._group.part(id, part):
                    await result(self._group.room(id))
                # With a fast reader, a generator that never waits would block the event loop.
                if monotonic() >= slice_end:
                    await asyncio.sleep(0)
                    slice_end = monotonic() + SLICE_SECONDS
            if id in self._stopped:
                # The generator has caught its cancellation. Its parts must not look complete.
                raise asyncio.CancelledError
        finally:
            # `part` can fail before the event of the cancellation, which would interrupt a cleanup.
            self._stopped.add(id)
            if hasattr(source, "aclose"):
                await source.aclose()
        return source.last if isinstance(source, _Asynchronous) else b""

    def _forget(self, id: int, returned: object, task: asyncio.Task[None]) -> None:
        """Clean up after a task, which may have been cancelled before its first step."""
        del self.tasks[id]
        self._stopped.discard(id)
        if task.cancelled():
            self._group.reject(id, "the function was cancelled")
            if inspect.iscoroutine(returned):
                returned.close()  # Python warns of one that has not started


class _Asynchronous:
    """The parts of an iterator that does not wait."""

    def __init__(self, parts: Iterator[Payload]) -> None:
        self._parts = parts
        self.last: Payload = b""
        """What a generator has returned."""

    def __aiter__(self) -> _Asynchronous:
        return self

    async def __anext__(self) -> Payload:
        try:
            return next(self._parts)
        except StopIteration as end:
            self.last = b"" if end.value is None else end.value
            raise StopAsyncIteration from None

    async def aclose(self) -> None:
        if hasattr(self._parts, "close"):
            self._parts.close()
