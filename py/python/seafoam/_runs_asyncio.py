"""Scheduled tasks and the functions of leaders, for asyncio."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import closing, nullcontext
from functools import partial
from typing import Self

from seafoam._cancellation import shielded, wait_despite_cancellation
from seafoam._errors import LeadershipLost
from seafoam._loop import result
from seafoam._native import NativeRun, NativeRunner
from seafoam._runs import BaseRun, describe, reject_coroutine, reporting_end
from seafoam._stop import Step, Stop, raise_due_stops
from seafoam._threads_asyncio import Threads
from seafoam._work import Hold, Kind, RunningWork, continue_in, note_end


class Run(BaseRun):
    """One call of the function of a task or a leader. Its task is cancelled if it is lost."""

    def __init__(self, native: NativeRun) -> None:
        """Create a run. Applications get runs from `run_task` and `run_as_leader`."""
        super().__init__(native)
        self._threads = Threads(native)
        self._has_completed = False
        """Whether the function has returned without having seen a cancellation."""

    async def to_thread[**P, T](
        self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call a blocking function as `asyncio.to_thread` does, and end the run only after it.

        A thread cannot be interrupted, so a cancellation and the end of the run wait for the
        function, and the run outlasts `leave`. The lease can still expire: a long function should
        check `held()`. A task that is told to stop still gets the result of a function that has
        completed, and then has `work_timeout_millis` to finish without a further `to_thread`.

        Raises LeadershipLost, without calling the function, if the run is not held.
        """
        call, lost = partial(function, *args, **kwargs), LeadershipLost(self.token)
        return await self._threads.call(call, lost)

    async def wait_lost(self) -> None:
        """Wait until this run is no longer held, for any reason."""
        await result(self._native.lost())
        note_end(self._rank)


type Function = Callable[[Run], Awaitable[object]]


async def _call_while_held(function: Function, run: Run, stop: Stop) -> None:
    """Await the function in a task of its own. Raise LeadershipLost if a loss cancels it."""
    awaitable: object = function(run)
    if not inspect.isawaitable(awaitable):
        return
    work = asyncio.ensure_future(awaitable)
    continue_in(work)
    stop.watch(work, run._native.watch())
    async with Step(stop.request_with_outer()):
        # The run must not end before its work has stopped. A second cancellation of the caller
        # interrupts the function's cleanup, as it would if the caller awaited the function itself.
        cancellation = await wait_despite_cancellation([work], stop.request, stop.insist)
        cancellation = await wait_despite_cancellation(run._threads.running) or cancellation
        failure = None if work.cancelled() else work.exception()
        if not work.cancelled() and failure is None:
            # A function that returns after it has seen a cancellation may have stopped early. If
            # the application cancels all tasks, that can happen before the stop is requested.
            if stop.was_seen() or (cancellation is not None and not stop.was_held_back):
                run._native.note_stop()
            elif not inspect.iscoroutine(work.result()):
                run._has_completed = True
        if cancellation is not None:
            raise cancellation from failure
    if stop.was_delivered:
        await raise_due_stops()  # the holds around the call have no result to keep
        if work.cancelled():
            raise LeadershipLost(run.token)
    try:
        reject_coroutine(work.result())
    except asyncio.CancelledError as error:  # it must not look like a cancellation of the caller
        raise RuntimeError("the function was cancelled, but not by seafoam") from error


_ENDS_THE_TASK = (asyncio.CancelledError, GeneratorExit, KeyboardInterrupt, SystemExit)
"""Exceptions that end the caller's task or the process. A signal handler can raise one anywhere."""


async def _run_all(
    owner: RunningWork, runner: NativeRunner, function: Function, kind: Kind
) -> tuple[bool, BaseException | None]:
    """Await the function for each run. Return whether there was one, and the error of the last.

    For a task, an exception that is no `Exception` fails its run too, but no further run follows.
    """
    is_job = kind != "task"
    failures = BaseException if is_job else Exception
    has_run, failure = False, None
    with closing(runner):
        is_ready = await result(runner.ready())
        while is_ready:
            is_done = False
            if (native := runner.start()) is not None:  # otherwise the offer has expired meanwhile
                run, has_run, failure = Run(native), True, None
                try:
                    with closing(Stop(owner, Hold.of_run(kind, native))) as stop:
                        await _call_while_held(function, run, stop)
                except _ENDS_THE_TASK:
                    # The work is done, so the caller's cancellation must not record a failure.
                    if run._has_completed:
                        runner.end(None)
                    raise
                except failures as error:
                    # The loss of a job is no failure. While that lasts, the error is about another.
                    is_lost = is_job and isinstance(error, LeadershipLost) and not native.is_held()
                    failure = None if is_lost else error
                is_done = run._has_completed and native.can_complete()
                async with Step():
                    await result(runner.end(describe(failure)))
            # A stop of the caller must not take the result of a task that is done.
            async with Step() if is_done else nullcontext():
                is_ready = await result(runner.ready())
    return has_run, failure


async def drive(owner: RunningWork, runner: NativeRunner, function: Function) -> bool:
    """Await the function for each run. Return whether there was one, or raise its last error."""
    has_run, failure = await _run_all(owner, runner, function, "task")
    if failure is not None:
        raise failure
    return has_run


_workers = set[asyncio.Task[None]]()
"""The event loop has only weak references to its tasks."""


class Worker:
    """The result of `run_as_leader`. `async with` stops it at the end of the block."""

    def __init__(
        self, owner: RunningWork, runner: NativeRunner, function: Function, kind: Kind
    ) -> None:
        """Start the task. Applications get a worker from `run_as_leader`."""
        self._runner = runner

        async def work() -> None:
            with reporting_end():
                await _run_all(owner, runner, function, kind)

        self._task = asyncio.get_running_loop().create_task(work())
        _workers.add(self._task)
        self._task.add_done_callback(_workers.discard)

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
