"""Scheduled tasks and the functions of leaders, for asyncio."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from seafoam._cancellation import is_postponed, shielded, wait_despite_cancellation, withdraw
from seafoam._errors import LeadershipLost
from seafoam._loop import result
from seafoam._runs import BaseRun, describe, reject_coroutine, reporting_end
from seafoam._threads_asyncio import Threads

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
        self._threads = Threads(native)
        self._has_completed = False
        """Whether the function has returned without having seen a cancellation."""

    def held(self) -> bool:
        """Return whether this run still excludes all others. Each call reads the clock.

        The function of a cancelled `to_thread` gets false too.
        """
        return self._threads.is_held()

    async def to_thread(
        self, function: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs
    ) -> _T:
        """Call a blocking function as `asyncio.to_thread` does, and end the run only after it.

        A thread cannot be interrupted, so a cancellation and the end of the run wait for the
        function, and the run outlasts `leave`. The lease can still expire: a long function should
        check `held()`. A task that is told to stop still gets the result of a function that has
        completed. The cancellation then arrives at the next `to_thread`, or after 1 s.

        Raises LeadershipLost, without calling the function, if the run is not held.
        """
        call, lost = partial(function, *args, **kwargs), LeadershipLost(self.token)
        return await self._threads.call(call, lost)

    async def wait_lost(self) -> None:
        """Wait until this run is no longer held, for any reason."""
        await result(self._native.lost())


Function = Callable[[Run], Awaitable[object]]


async def call_while_held(function: Function, run: Run) -> None:
    """Await the function in a task of its own. Raise LeadershipLost if a loss cancels it."""
    awaitable: object = function(run)
    if not inspect.isawaitable(awaitable):
        return
    work = asyncio.ensure_future(awaitable)
    lost = asyncio.create_task(result(run._native.watch()))

    def cancel_again() -> None:
        withdraw(work)
        work.cancel()

    cancellation = None
    try:
        await asyncio.wait([work, lost], return_when=asyncio.FIRST_COMPLETED)
    except asyncio.CancelledError as error:
        cancellation = error
    run._threads.keep_results_for(work, None)
    is_told_to_stop = work.cancel()  # false if the work has ended already
    lost.cancel()
    # The run must not end before its work has stopped. A second cancellation of the caller
    # interrupts the function's cleanup, as it would if the caller awaited the function itself.
    cancellation = await wait_despite_cancellation([work, lost], cancellation, cancel_again)
    cancellation = await wait_despite_cancellation(run._threads.running, cancellation)
    if not work.cancelled() and work.exception() is None:
        # A function that returns after it has seen a cancellation may have stopped early. If the
        # application cancels all tasks, that can happen before `work.cancel` above.
        if (is_told_to_stop or cancellation is not None) and not is_postponed(work):
            run._native.note_stop()
        elif not inspect.iscoroutine(work.result()):
            run._has_completed = True
    if cancellation is not None:
        if not work.cancelled() and (failure := work.exception()) is not None:
            raise cancellation from failure
        raise cancellation
    if is_told_to_stop and work.cancelled():
        raise LeadershipLost(run.token)
    try:
        reject_coroutine(work.result())
    except asyncio.CancelledError as error:  # it must not look like a cancellation of the caller
        raise RuntimeError("the function was cancelled, but not by seafoam") from error


_ENDS_THE_TASK = (asyncio.CancelledError, GeneratorExit, KeyboardInterrupt, SystemExit)
"""Exceptions that end the caller's task or the process. A signal handler can raise one anywhere."""


async def _run_all(
    runner: NativeRunner, function: Function, failures: type[BaseException]
) -> tuple[bool, BaseException | None]:
    """Await the function for each run. Return whether there was one, and the error of the last.

    An exception outside of `failures` fails its run too, but no further run follows.
    """
    has_run, failure = False, None
    try:
        while await result(runner.ready()):
            if (native := runner.start()) is None:
                continue  # the offer has expired meanwhile
            run, has_run, failure = Run(native), True, None
            try:
                await function(run)
            except _ENDS_THE_TASK:
                # The work is done, so the caller's cancellation must not record a failure.
                if run._has_completed:
                    runner.end(None)
                raise
            except failures as error:
                failure = error
            await result(runner.end(describe(failure)))
    finally:
        runner.close()
    return has_run, failure


async def drive(runner: NativeRunner, function: Function) -> bool:
    """Await the function for each run. Return whether there was one, or raise its last error."""
    has_run, failure = await _run_all(runner, function, Exception)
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
                # The loss of this tenure is no failure. While it lasts, the exception is about
                # another one.
                if run.held():
                    raise

        with reporting_end():
            await _run_all(self._runner, call, BaseException)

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
        with shielded():
            await self.stop()


Run.__module__ = Worker.__module__ = "seafoam"
