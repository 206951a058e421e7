"""Scheduled tasks and the functions of leaders, for threads."""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from seafoam._duration import Duration, to_seconds
from seafoam._runs import BaseRun, describe, reject_coroutine, reporting_end

if TYPE_CHECKING:
    from typing_extensions import Self

    from seafoam._native import NativeRunner


class Run(BaseRun):
    """One call of the function of a task or a leader.

    A thread cannot be interrupted. Check `held()`, and call `wait_lost` instead of sleeping.
    A task fails if it returns after either has shown its loss.
    """

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Wait until this run is no longer held. Return false if it still is after `timeout`."""
        timeout = to_seconds("timeout", timeout)
        return self._native.lost().wait_for(timeout) is not None


Function = Callable[[Run], object]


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


def drive(runner: NativeRunner, function: Function) -> bool:
    """Call the function for each run. Return whether there was one, or raise its last error."""
    has_run, failure = _run_all(runner, function, lambda error: isinstance(error, Exception))
    if failure is not None:
        raise failure
    return has_run


def _is_failure_of_job(error: BaseException) -> bool:
    """Return whether a worker continues after an exception.

    SystemExit is a failure too, because Python would end the thread silently. GreenletExit is how
    gevent cancels the worker.
    """
    greenlet = sys.modules.get("greenlet")
    return greenlet is None or not isinstance(error, greenlet.GreenletExit)


class Worker:
    """The result of `run_as_leader`. `with` stops it at the end of the block."""

    def __init__(self, runner: NativeRunner, function: Function) -> None:
        """Start the thread. Applications get a worker from `run_as_leader`."""
        self._runner = runner
        self._thread = threading.Thread(
            target=self._work, args=[function], name="seafoam-leads", daemon=True
        )
        self._thread.start()

    def _work(self, function: Function) -> None:
        with reporting_end():
            _run_all(self._runner, function, _is_failure_of_job)

    def stop(self) -> None:
        """End the run for the function, wait until that has returned, and give up the lead."""
        self._runner.stop()
        if self._thread is not threading.current_thread():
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
