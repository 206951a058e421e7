"""Leadership for asyncio: a block that runs while this node leads."""

from __future__ import annotations

import asyncio
from types import TracebackType
from typing import TYPE_CHECKING

from seafoam._errors import LeadershipLost
from seafoam._forked import left_to_parent
from seafoam._loop import LoopHub, current_task, result, running_hub
from seafoam._tenure import Standing, role_of

if TYPE_CHECKING:
    from seafoam._native import ClusterBase, Pending


class Tenure(Standing):
    """A tenure: one period of leadership of this node, with one term. For asyncio."""

    async def wait_lost(self) -> None:
        """Wait until this tenure ends, for any reason. Return at once if it has ended."""
        await result(self._role._deposed(self.term))

    async def resign(self) -> None:
        """Give up the lead if this tenure has not ended. Later tenures are not affected.

        Another node can then begin at once. For the lead of the cluster, the call completes when a
        majority of the voters has confirmed it.
        """
        await result(self._role._step_down(self.term))


class Leadership:
    """The result of `Cluster.leadership`: `async with cluster.leadership() as tenure:`.

    It can be entered again after the block has ended.
    """

    def __init__(self, cluster: ClusterBase, resign: bool, job: str | None = None) -> None:
        """Store the arguments. Nothing happens before the block is entered."""
        self._cluster = cluster
        self._resign = resign
        self._job = job
        self._inside: _Inside | None = None

    async def __aenter__(self) -> Tenure:
        """Wait until this node leads, and return the tenure."""
        if self._inside is not None:
            raise RuntimeError("this block is entered already: call leadership() for another")
        role = role_of(self._cluster, self._job)
        tenure = Tenure(role, await result(role._elected(0)), self._job)
        self._inside = _Inside(tenure, role._deposed(tenure.term))
        return tenure

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Give up the lead. Raise LeadershipLost if the block was cancelled for its loss."""
        inside, self._inside = self._inside, None
        if inside is None:
            return
        was_lost = inside.leave(error)
        # A job that was lost moves sooner if the node reports that its work has stopped.
        resigns = self._job is not None if was_lost else self._resign
        if resigns:
            with left_to_parent():
                await inside.tenure.resign()
        else:
            inside.tenure._role._work_returned(inside.tenure.term)
        if was_lost:
            raise LeadershipLost(inside.tenure.term) from error

    def _skip_if_idle(self) -> None:
        inside = self._inside
        if inside is not None and inside.is_cleaning_up_here():
            inside.tenure._role._work_returned(inside.tenure.term)


class _Inside:
    """The task of a block. Cancels the task once if the tenure ends, as `asyncio.timeout` does."""

    def __init__(self, tenure: Tenure, pending: Pending) -> None:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("leadership() is for a task: there is none here")
        self.tenure = tenure
        self._task = task
        self._pending = pending
        self._cancelled = False
        self._before = task.cancelling() if hasattr(task, "cancelling") else 0
        self._hub: LoopHub = running_hub()
        self._token = self._hub.add(self._rung)
        pending.wake(self._hub.native, self._token)

    def _rung(self, _resumes: bool) -> None:
        if not self._cancelled:
            self._cancelled = True
            self._task.cancel(f"the lead of term {self.tenure.term} was lost")

    def is_cleaning_up_here(self) -> bool:
        """Return whether the caller is the block's task, which no loss can cancel any more."""
        return self._cancelled and self._task is current_task()

    def leave(self, error: BaseException | None) -> bool:
        """Stop watching the tenure. Return whether its end is what cancelled the block."""
        self._hub.discard(self._token)
        self._pending.give_up()
        if not self._cancelled:
            return False
        own = isinstance(error, asyncio.CancelledError)
        if hasattr(self._task, "uncancel"):
            # If more cancellation requests are left than before the block, other code cancelled the
            # task too.
            return self._task.uncancel() <= self._before and own
        # Python 3.10 does not count cancellations, and it drops their message when a task is
        # awaited.
        return own


Tenure.__module__ = Leadership.__module__ = "seafoam"
