"""Scheduled tasks and the functions of leaders, for asyncio."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from seafoam._errors import LeadershipLost
from seafoam._loop import result
from seafoam._runs import BaseRun, describe, reject_coroutine
from seafoam._threads_asyncio import join, start_thread

if TYPE_CHECKING:
    from typing_extensions import Self

    from seafoam._native import NativeRun, NativeRunner

_P = ParamSpec("_P")
_T = TypeVar("_T")


class Run(BaseRun):
    """One call of the function of a task or a leader. Its task is cancelled if it is lost."""

    def __init__(self, native: NativeRun) -> None:
        """Create a run. Applications get runs from `run_task` and `run_as_leader`."""
        super().__init__(native)
        self._threads = set[asyncio.Future[Any]]()

    async def to_thread(
        self, function: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs
    ) -> _T:
        """Call a blocking function as `asyncio.to_thread` does, and end the run only after it.

        A thread cannot be interrupted, so a cancellation and the end of the run wait for the
        function, and the run outlasts `leave`. The lease can still expire: a long function should
        check `held()`.

        Raises LeadershipLost, without calling the function, if the run is not held.
        """
        call, lost = partial(function, *args, **kwargs), LeadershipLost(self.token)
        thread = start_thread(call, self._native, lost, self._threads)
        await join([thread])
        return thread.result()

    async def wait_lost(self) -> None:
        """Wait until this run is no longer held, for any reason."""
        await result(self._native.lost())


Function = Callable[[Run], Awaitable[object]]


async def call_while_held(function: Function, run: Run) -> None:
    """Await the function in a task of its own. Raise LeadershipLost if a loss cancels it."""
    awaitable: object = function(run)
    if not inspect.isawaitable(awaitable):
        return
    work, lost = asyncio.ensure_future(awaitable), asyncio.create_task(run.wait_lost())
    try:
        await asyncio.wait([work, lost], return_when=asyncio.FIRST_COMPLETED)
    finally:
        is_lost = not work.done()
        work.cancel()
        lost.cancel()
        try:
            await asyncio.wait([work, lost])  # the run must not end before its work has stopped
        finally:
            await join(run._threads)
    if is_lost and work.cancelled():
        raise LeadershipLost(run.token)
    try:
        reject_coroutine(work.result())
    except asyncio.CancelledError as error:  # it must not look like a cancellation of the caller
        raise RuntimeError("the function was cancelled, but not by seafoam") from error


async def drive(runner: NativeRunner, function: Function) -> bool:
    """Await the function for each run. Return whether there was one, or raise its last error."""
    has_run, failure = False, None
    try:
        while await result(runner.ready()):
            if (run := runner.start()) is None:
                continue
            has_run, failure = True, None
            try:
                await function(Run(run))
            except Exception as error:  # noqa: BLE001 - it is raised below unless a retry succeeds
                failure = error
            await result(runner.end(describe(failure)))
    finally:
        runner.close()
    if failure is not None:
        raise failure
    return has_run


_workers = set[asyncio.Task[None]]()
"""The event loop has only weak references to its tasks."""


class Worker:
    """The result of `run_as_leader`. `async with` stops it at the end of the block."""

    def __init__(self, runner: NativeRunner, function: Function) -> None:
        """Start the task. Applications get a worker from `run_as_leader`."""
        self._runner = runner
        self._task = asyncio.get_running_loop().create_task(self._work(function))
        _workers.add(self._task)
        self._task.add_done_callback(_workers.discard)

    async def _work(self, function: Function) -> None:
        async def call(run: Run) -> None:
            try:
                await call_while_held(function, run)
            except LeadershipLost:
                if run.held():
                    raise

        with suppress(Exception):  # the library has logged it
            await drive(self._runner, call)

    async def stop(self) -> None:
        """Cancel the function, wait until it has stopped, and give up the lead."""
        self._runner.stop()
        await self.wait()

    async def wait(self) -> None:
        """Wait until the worker is stopped or the cluster closes."""
        await asyncio.wait([self._task])

    async def __aenter__(self) -> Self:
        """Return this object."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Stop the worker."""
        await self.stop()


Run.__module__ = Worker.__module__ = "seafoam"
