"""Cancels the block of a tenure or a lock when that is lost."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from seafoam._cancellation import count_cancellations, is_postponed, withdraw
from seafoam._log import records
from seafoam._loop import LoopHub, current_task, running_hub

if TYPE_CHECKING:
    from seafoam._native import Pending


class LossWatch:
    """Cancels the current task once if a hold ends, as `asyncio.timeout` does."""

    def __init__(self, pending: Pending, message: str) -> None:
        """Watch `pending`, which completes at the loss. The cancellation gets `message`."""
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("this block is for a task: there is none here")
        self._message = message
        self._task = task
        self._pending = pending
        self._cancelled = False
        self._cancellations_before = count_cancellations(task)
        self._hub: LoopHub = running_hub()
        self._token = self._hub.add(self._cancel_block)
        pending.wake(self._hub.native, self._token)

    def _cancel_block(self, _resumes: bool) -> None:
        if not self._cancelled:
            self._cancelled = True
            if not self._task.cancel(self._message):
                records.error(
                    "%s, but its block cannot be cancelled, because the task that entered it has "
                    "ended: enter the block in the task that runs it",
                    self._message,
                )

    def was_seen(self) -> bool:
        """Return whether the block has received the cancellation."""
        return self._cancelled and not is_postponed(self._task)

    def is_cleaning_up_here(self) -> bool:
        """Return whether the caller is the block's task, which no loss can cancel any more."""
        return self._cancelled and self._task is current_task()

    def leave(self, error: BaseException | None) -> bool:
        """Stop watching the hold. Return whether its end is what cancelled the block."""
        self._hub.discard(self._token)
        self._pending.give_up()
        if not self._cancelled:
            return False
        withdraw(self._task)  # a postponed cancellation must not hit the code after the block
        is_cancellation = isinstance(error, asyncio.CancelledError)
        if hasattr(self._task, "uncancel"):
            # If more cancellation requests are left than before the block, other code cancelled the
            # task too.
            return self._task.uncancel() <= self._cancellations_before and is_cancellation
        # Python 3.10 does not count cancellations, and it drops their message when a task is
        # awaited.
        return is_cancellation
