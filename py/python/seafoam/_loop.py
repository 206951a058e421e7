"""Connects the threads of the engine to event loops, through one file descriptor per loop.

The engine marks a token as ready and makes the descriptor readable. The loop then calls the
function that belongs to the token. Threads of the engine never enter the interpreter.
"""

import asyncio
import sys
import weakref
from collections.abc import Callable
from contextvars import Context
from importlib.machinery import PathFinder
from typing import Any
from weakref import WeakKeyDictionary

from seafoam import _exit
from seafoam._native import Pending, WakeHub
from seafoam._threads import Thread

_add_done_callback = asyncio.Future.add_done_callback  # cheaper than `super()`


class Arrival(asyncio.Future[None]):
    """A future for one task, which can resume that task without another turn of the loop."""

    _waiter: tuple[Callable[[Any], object], Context] | None = None

    def add_done_callback(
        self, fn: Callable[[Any], object], /, *, context: Context | None = None
    ) -> None:
        """Note the callback of the task that awaits this future."""
        self._waiter = None if context is None else (fn, context)
        _add_done_callback(self, fn, context=context)

    def arrive(self, resumes: bool = False) -> None:
        """Complete the future. With `resumes`, run the task immediately: no task may be running."""
        waiter, self._waiter = self._waiter, None
        # Removing the task's callback keeps `set_result` from scheduling it a second time.
        if not (resumes and waiter is not None and self.remove_done_callback(waiter[0])):
            waiter = None
        # A check of `done` would not do: the handler of Ctrl-C can cancel the future at any line.
        try:  # noqa: SIM105
            self.set_result(None)
        except asyncio.InvalidStateError:
            pass
        if waiter is not None:
            wake_task, context = waiter
            context.run(wake_task, self)


def _may_run_nested(loop: asyncio.AbstractEventLoop) -> bool:
    """Return whether a task might run the loop again, as with nest_asyncio or a dialog of Qt.

    The hub cannot be called there if it has resumed that task, because its context is in use.
    """
    return not type(loop).__module__.startswith(("asyncio.", "uvloop")) or any(
        name in sys.modules or PathFinder.find_spec(name)
        for name in ("nest_asyncio", "nest_asyncio2")
    )


class LoopHub:
    """The tokens of one event loop. It does not keep the loop alive."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        """Watch the descriptor until the loop is closed."""
        self.native = WakeHub()
        self._calls: dict[int, Callable[[bool], object]] = {}
        self._next = 0
        self._resumes = not _may_run_nested(loop)
        try:
            loop.add_reader(self.native.fileno(), self.call)
        except NotImplementedError:  # asyncio's default loop on Windows
            _Relay(self, loop).start()

    def add(self, call: Callable[[bool], object]) -> int:
        """Return a new token. The loop calls `call` each time that the token is ready.

        The argument of `call` is whether it may resume a task directly. If that is false, `call`
        must not raise, because the functions of further tokens may follow.
        """
        self._next += 1
        self._calls[self._next] = call
        return self._next

    def discard(self, token: int) -> None:
        """Remove a token. Its function is not called any more."""
        self._calls.pop(token, None)

    def call(self, tokens: list[int] | None = None) -> None:
        """Call the functions of these tokens, or of the ready ones, on the loop."""
        tokens = self.native.take() if tokens is None else tokens
        # Only with one token: a resumed task can raise SystemExit, which would lose the others.
        resumes = self._resumes and len(tokens) == 1
        for token in tokens:
            call = self._calls.get(token)
            if call is not None:
                call(resumes)


class _Relay:
    """A thread that waits for tokens, for a loop that cannot watch descriptors.

    It ends with the loop or with the interpreter.
    """

    def __init__(self, hub: LoopHub, loop: asyncio.AbstractEventLoop) -> None:
        self._native = hub.native
        self._hub = weakref.ref(hub)
        self._loop = weakref.ref(loop)
        self._ended = False
        self._thread = Thread("seafoam-loop", self._run)
        # A loop does not report that it was closed, but it is deleted soon afterwards.
        weakref.finalize(loop, self._native.ring, 0).atexit = False

    def start(self) -> None:
        self._thread.start()
        _exit.join_at_exit(self)

    def join(self) -> None:
        """End the thread."""
        self._ended = True
        self._native.ring(0)
        self._thread.join(1.0)

    def _run(self) -> None:
        while True:
            tokens = self._native.wait()
            hub, loop = self._hub(), self._loop()
            if self._ended or hub is None or loop is None:
                return
            try:
                loop.call_soon_threadsafe(hub.call, tokens)
            except RuntimeError:  # the loop is closed
                return
            del hub, loop  # so that this thread does not keep them alive while it waits


_hubs: WeakKeyDictionary[asyncio.AbstractEventLoop, LoopHub] = WeakKeyDictionary()


def running_hub() -> LoopHub:
    """Return the hub of the running loop."""
    loop = asyncio.get_running_loop()
    hub = _hubs.get(loop)
    if hub is None:
        hub = _hubs[loop] = LoopHub(loop)
    return hub


async def result(pending: Pending) -> Any:  # noqa: ANN401 - depends on the operation
    """Wait for a result of the engine.

    Cancelling the task ends the wait. It does not take back what the engine has already sent.
    """
    try:
        done = pending.take()
        while done is None:
            await _arrival(pending)
            done = pending.take()
        return done[0]
    finally:
        pending.give_up()


async def arrival_within(pending: Pending, seconds: float | None) -> tuple[Any] | None:
    """Return `(value,)` if the result arrives in time. Otherwise the caller can take it later."""
    await _arrival(pending, seconds)
    return pending.take()


async def _arrival(pending: Pending, seconds: float | None = None) -> None:
    """Wait until the result has arrived or `seconds` have passed, without taking it."""
    loop = asyncio.get_running_loop()
    hub, arrived = running_hub(), Arrival(loop=loop)
    token = hub.add(arrived.arrive)
    timer = None if seconds is None else loop.call_later(seconds, arrived.arrive)
    try:
        pending.wake(hub.native, token)
        await arrived
    finally:
        hub.discard(token)
        if timer is not None:
            timer.cancel()
