"""Gives callbacks their turns in an event loop."""

import asyncio
from time import monotonic
from weakref import WeakKeyDictionary, WeakSet

from seafoam._callbacks import RETRY_SECONDS, TURN_SECONDS, CallbackHandle, Outcome
from seafoam._loop import LoopHub
from seafoam._native import Subscription

_handles: WeakKeyDictionary[LoopHub, WeakSet[CallbackHandle]] = WeakKeyDictionary()
"""The callbacks of each loop."""


class LoopCallback:
    """A callback that runs in an event loop. The hub keeps it alive until it has ended."""

    def __init__(self, hub: LoopHub, handle: CallbackHandle) -> None:
        """Prepare the callback for the running loop, to which `hub` belongs."""
        self._hub = hub
        self._handle = handle
        self._loop = asyncio.get_running_loop()
        self._neighbours = _handles.setdefault(hub, WeakSet())
        self._is_scheduled = False
        self._retry: asyncio.TimerHandle | None = None

    def begin(self, subscription: Subscription) -> None:
        """Start to deliver the events of a subscription."""
        hub = self._hub
        self._handle.begin(subscription, lambda _: hub.discard(token))
        self._neighbours.add(self._handle)
        # The hub serves all subscriptions of the loop, so the callback runs in a separate step.
        token = hub.add(lambda _: self._schedule())
        subscription.wake(hub.native, token)

    def _schedule(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._loop.call_soon(self._run)

    def _run(self) -> None:
        self._is_scheduled = False
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None
        try:
            outcome = self._turn()
        except asyncio.CancelledError:
            self._schedule()  # nothing wakes a callback that has waiting events
            raise
        if outcome is Outcome.BUSY:
            self._schedule()
        elif outcome is Outcome.WAITING:
            self._retry = self._loop.call_later(RETRY_SECONDS, self._run)

    def _turn(self) -> Outcome:
        """Run the callback, and those of this loop that it waits for.

        Otherwise each switch between two callbacks would take an iteration of a loop that may be
        busy. The others need no scheduling here: each has its own pending step while it has events.
        """
        end = monotonic() + TURN_SECONDS
        while True:
            calls = self._handle._calls
            outcome = self._handle._take_turn(Exception, end)
            if outcome is not Outcome.WAITING:
                return outcome
            has_progressed = self._handle._calls != calls
            for other in list(self._neighbours):
                if other is self._handle or not other._has_work():
                    continue
                calls = other._calls
                other._take_turn(Exception, end)
                has_progressed |= other._calls != calls
                if monotonic() > end:
                    return Outcome.BUSY
            if not has_progressed:
                return outcome
