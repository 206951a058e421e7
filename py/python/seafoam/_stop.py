"""Tells work in asyncio to stop.

A stop is a state of a hold, and a cancellation of the work's task only delivers it. It is delivered
at the task's first wait that is not a `Step`. Work that ends before that has not seen its stop.

A task or lock that has received the result of a step *runs on*, so that it can commit the result.
Only a loss, a second cancellation, its next `to_thread` or the work timeout stops it then.
"""

import asyncio
import math
from collections.abc import Callable
from typing import Any

from seafoam._log import records
from seafoam._loop import running_hub
from seafoam._native import Pending
from seafoam._work import Hold, RunningWork, Work, entered, stopping_caller

_REVIEW_SECONDS = 0.02
"""Interval of the checks of work that runs on. After a stop by `leave`, no event reports a loss."""

_steps: dict[object, Callable[[], object]] = {}
"""For each task that waits in a `Step`, the function that passes a stop on."""


class Stop(Work):
    """Work that is cancelled at most once, when its hold ends or `request` is called."""

    task: asyncio.Future[Any] | None = None
    is_requested = was_held_back = was_delivered = False
    _deadline = math.inf
    """Until when the work may run on, by the clock of the event loop."""
    _cancellations_at_result = math.inf
    _review: asyncio.Handle | None = None
    """Set while the work runs on."""

    @property
    def runs_on(self) -> bool:
        """Whether the work has time to finish although its stop is requested."""
        return self._review is not None

    def was_seen(self) -> bool:
        """Return whether the task has got this stop, or a cancellation while it ran on."""
        return self.was_delivered or self._count_cancellations() > self._cancellations_at_result

    def _count_cancellations(self) -> int:
        return self.task.cancelling() if isinstance(self.task, asyncio.Task) else 0

    def watch(self, task: asyncio.Future[Any], end: Pending) -> None:
        """Stop `task` when `end` completes."""
        self.task, self._end = task, end
        self._hub = running_hub()
        self._token = self._hub.add(lambda _: self.request())
        end.wake(self._hub.native, self._token)

    def request(self) -> None:
        """Tell the work to stop. If it runs on, check whether it still may."""
        if not self.is_requested:
            self.is_requested = True
            self.deliver()
        elif self.runs_on:
            self._review_soon()

    def request_with_outer(self) -> Callable[[], None]:
        """Return a function that passes on the stops around the caller which concern this work."""
        around = stopping_caller()

        def pass_on() -> None:
            if _requested(around):
                self.request()

        return pass_on

    def insist(self) -> None:
        """Pass on a second cancellation. It ends the time to finish, or interrupts a cleanup."""
        self._deadline = -math.inf
        if self.runs_on:
            self.deliver()
        elif self.task is not None:
            self.task.cancel()

    def deliver(self) -> None:
        """Cancel the task, unless that has happened or it waits in a step."""
        self._end_reviews()
        if self.task is None or self.was_delivered or not self.is_open:
            return
        if (pass_on := _steps.get(self.task)) is not None:
            self.was_held_back = True
            pass_on()
        else:
            self.was_delivered = self.task.cancel()

    def run_on(self) -> None:
        """Give the current task time to commit a result and to clean up."""
        if self.hold.run is not None:
            now = asyncio.get_running_loop().time()
            self._deadline = min(self._deadline, now + self.hold.run.work_timeout())
        self._cancellations_at_result = self._count_cancellations()
        self._around = stopping_caller()
        self._review_soon()

    def _review_soon(self) -> None:
        self._end_reviews()
        self._review = asyncio.get_running_loop().call_soon(self._check)

    def _check(self) -> None:
        """Deliver the stop if the time to finish is over, or a hold is lost."""
        loop = asyncio.get_running_loop()
        if loop.time() < self._deadline and _accept_result(self._around):
            self._review = loop.call_later(_REVIEW_SECONDS, self._check)
        else:
            self.deliver()

    def _end_reviews(self) -> None:
        if self._review is not None:
            self._review.cancel()
            self._review = None

    def close(self) -> None:
        """End the work. A stop that was not delivered must not hit the code after it."""
        self._end_reviews()
        self._around = []
        if self.is_open and self.task is not None:
            self._hub.discard(self._token)
            self._end.give_up()
        super().close()


class BlockStop(Stop):
    """The stop of an `async with` block. It cancels the current task, as `asyncio.timeout` does."""

    def __init__(self, owner: RunningWork, hold: Hold, loss: str) -> None:
        """Begin the block. `loss` describes the end of its hold, for the log."""
        if (task := asyncio.current_task()) is None:
            raise RuntimeError("this block is for a task: there is none here")
        super().__init__(owner, hold)
        self.caller, self._loss = task, loss
        self._cancellations_before = task.cancelling()

    def request(self) -> None:
        """Tell the block to stop."""
        if self.caller.done():
            records.error(
                "%s, but its block cannot be cancelled, because the task that entered it has "
                "ended: enter the block in the task that runs it",
                self._loss,
            )
        super().request()

    def leave(self, error: BaseException | None) -> bool:
        """End the block. Return whether its own stop, and no other cancellation, has ended it."""
        self.close()
        if not self.was_delivered:
            return False
        others = self.caller.uncancel()
        return others <= self._cancellations_before and isinstance(error, asyncio.CancelledError)


def _requested(works: list[Work]) -> list[Stop]:
    return [work for work in works if isinstance(work, Stop) and work.is_requested]


def due_stops() -> list[Stop]:
    """Return the stops that the current task has yet to receive."""
    stops = [stop for stop in _requested(entered()) if not stop.was_delivered]
    return stops and [stop for stop in stops if stop.task is asyncio.current_task()]


def _accept_result(works: list[Work]) -> bool:
    runs = (stop.hold.run for stop in _requested(works) if stop.is_open)
    return all(run is not None and run.can_complete() for run in runs)


def request_seen_stops() -> None:
    """Request the stops that `held` has shown, whose notices may still be on their way."""
    for work in stopping_caller():
        if isinstance(work, Stop) and not work.hold.is_held():
            work.request()


def can_complete() -> bool:
    """Return whether each hold that has told the caller to stop would still accept a result."""
    return _accept_result(stopping_caller())


async def raise_due_stops() -> None:
    """Raise CancelledError if the current task has yet to receive a stop."""
    if stops := due_stops():
        for stop in stops:
            stop.deliver()
        await asyncio.sleep(0)


class Step:
    """A wait that no stop interrupts: for a thread, an inner task, or the end of an inner hold."""

    def __init__(self, pass_on: Callable[[], object] | None = None) -> None:
        """Pass `pass_on` for work with a result. It tells that work to stop, maybe repeatedly."""
        self._pass_on = pass_on

    async def __aenter__(self) -> None:
        self._task = asyncio.current_task()
        _steps[self._task] = self._pass_on or (lambda: None)
        for stop in due_stops():
            if not stop.runs_on:
                stop.deliver()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        del _steps[self._task]
        if kind is GeneratorExit or not (stops := due_stops()):
            return
        # Without its holds, the work must not continue. And a second cancellation would interrupt
        # the cleanup after the first.
        if kind is asyncio.CancelledError or not can_complete():
            await raise_due_stops()
        for stop in stops:
            if self._pass_on is not None:
                stop.run_on()
            elif not stop.runs_on:
                asyncio.get_running_loop().call_soon(stop.deliver)  # runs when the task waits again
