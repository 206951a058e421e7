"""Scheduled tasks and the functions of leaders, for threads."""

import sys
from collections.abc import Callable
from contextlib import closing
from typing import Self

from seafoam._duration import Duration, to_seconds
from seafoam._forked import is_preloading
from seafoam._native import NativeRunner
from seafoam._runs import BaseRun, describe, reject_coroutine, reporting_end
from seafoam._threads import Thread, as_application, has_greenlets
from seafoam._work import Hold, Kind, RunningWork, Work, entered, wait_for_stop


class Run(BaseRun):
    """One call of the function of a task or a leader.

    A thread cannot be interrupted. Check `held()`, and call `wait_lost` instead of sleeping.
    A task fails if it returns after either has shown its loss.
    """

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Wait until `held()` is false. Return false if it is still true after `timeout`."""
        timeout = to_seconds("timeout", timeout)
        return wait_for_stop(self._rank, self._native.lost(), timeout)


type Function = Callable[[Run], object]


def plain(function: Function) -> Function:
    """Return the function, unless it would only create a coroutine and report success."""
    import inspect  # slow to import

    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{function!r} is a coroutine function: use the cluster for asyncio")
    return function


def _run_all(
    runner: NativeRunner, function: Function, is_failure: Callable[[BaseException], bool]
) -> tuple[bool, BaseException | None]:
    """Call the function for each run. Return whether there was one, and the error of the last.

    An exception that `is_failure` rejects fails its run too, but no further run follows.
    """
    has_run, failure = False, None
    try:
        while runner.ready().wait():
            if (run := runner.start()) is None:
                continue  # the offer has expired meanwhile
            has_run, failure = True, None
            try:
                reject_coroutine(function(Run(run)))
            except BaseException as error:
                if not is_failure(error):
                    raise
                failure = error
            runner.end(describe(failure)).wait()
    finally:
        runner.close()
    return has_run, failure


def drive(owner: RunningWork, runner: NativeRunner, function: Function) -> bool:
    """Call the function for each run. Return whether there was one, or raise its last error."""

    def call(run: Run) -> object:
        with closing(Work(owner, Hold.of_run("task", run._native))):
            return function(run)

    has_run, failure = _run_all(runner, call, lambda error: isinstance(error, Exception))
    if failure is not None:
        raise failure
    return has_run


def check_process() -> None:
    """Raise RuntimeError if this process could keep a job without ever running its function."""
    if has_greenlets() and is_preloading():
        raise RuntimeError(
            "the function of run_as_leader would be a greenlet in gunicorn's master, which does "
            "not run greenlets: call it in the hook post_worker_init, or remove --preload"
        )


def _is_failure_of_job(error: BaseException) -> bool:
    """Return whether a worker continues after an exception.

    SystemExit is a failure too, because Python would end the thread silently. GreenletExit is how
    gevent cancels the worker.
    """
    greenlet = sys.modules.get("greenlet")
    return greenlet is None or not isinstance(error, greenlet.GreenletExit)


class Worker:
    """The result of `run_as_leader`. `with` stops it at the end of the block."""

    def __init__(
        self, owner: RunningWork, runner: NativeRunner, function: Function, kind: Kind
    ) -> None:
        """Start the thread. Applications get a worker from `run_as_leader`."""
        self._runner = runner
        self._work: Work | None = None

        def call(run: Run) -> object:
            self._work = Work(owner, Hold.of_run(kind, run._native))
            with closing(self._work):
                return function(run)

        def work() -> None:
            with reporting_end():
                _run_all(runner, as_application(call), _is_failure_of_job)

        self._thread = Thread("seafoam-leads", work)
        self._thread.start()

    def stop(self) -> None:
        """End the run for the function, wait until that has returned, and give up the lead."""
        self._runner.stop()
        if self._work not in entered():
            self.wait()

    def wait(self) -> None:
        """Wait until the worker is stopped or the cluster closes."""
        self._thread.join()

    def __enter__(self) -> Self:
        """Return this object."""
        return self

    def __exit__(self, *_: object) -> None:
        """Stop the worker."""
        self.stop()


Run.__module__ = Worker.__module__ = "seafoam.blocking"
