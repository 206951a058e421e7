"""Subscriptions for asyncio."""

import asyncio
import weakref
from collections.abc import AsyncGenerator, AsyncIterator, Coroutine, Iterator
from time import monotonic
from types import TracebackType
from typing import Any

from seafoam._loop import Arrival, LoopHub, running_hub
from seafoam._native import ClosedEvent, NativeGroup, Subscription
lazy from seafoam import Event

SLICE_SECONDS = 0.001
"""Seconds for which small batches follow each other before other tasks run."""


class Reader:
    """The events of a subscription that have not been read yet.

    This object outlives the generators that read it. If a generator is cancelled, its remaining
    events are still here for the next one.
    """

    __slots__ = (
        "__weakref__",
        "_arrived",
        "_busy_since",
        "_hub",
        "_serving_loop",
        "_token",
        "ended",
        "group",
        "ready",
        "subscription",
    )

    def __init__(self, subscription: Subscription) -> None:
        self.subscription = subscription
        self.group: NativeGroup | None = None
        """Keeps the node in the group of these events, if the application has no reference."""
        self.ready: Iterator[Event] = iter(())
        self.ended = False
        self._busy_since: float | None = None
        """When the reader got its first batch since it last yielded to the event loop."""
        self._arrived: Arrival | None = None
        self._hub: LoopHub | None = None
        self._token = 0
        self._serving_loop: asyncio.AbstractEventLoop | None = None
        """The loop of `serve`, whose task reads until the group ends."""

    def __del__(self) -> None:
        if self._hub is not None:
            self._hub.discard(self._token)

    async def fill(self, *, served: NativeGroup | None = None) -> bool:
        """Wait until events are ready. Return False after the last event.

        `served` is the group whose dispatcher makes the batches, which are small.
        """
        # This runs for each single message, with cold caches, so it avoids calls.
        loop = self._serving_loop
        # `serve` always reads in the same task, so its loop is looked up only once.
        if loop is None or served is None:
            loop, self._serving_loop = asyncio.get_running_loop(), None
        if (
            self._busy_since is not None
            and self.subscription.has_events()
            and monotonic() >= self._busy_since + (0.0 if served is None else SLICE_SECONDS)
        ):
            # Reading events that have already arrived does not suspend the task. Without this
            # pause, a busy subscription would block all other tasks of the loop.
            self._busy_since = None
            if served is not None:
                # The dispatcher must not take this pause for a slow handler.
                served.set_yielding(True)
            await asyncio.sleep(0)
            if served is not None:
                served.set_yielding(False)
        while not self.ended:
            events = self.subscription.drain()
            if events is None:
                self.ended = True
            elif events:
                is_last = type(events[-1]) is ClosedEvent
                self.ready = _last_batch(self.subscription, events) if is_last else iter(events)
                self._busy_since = self._busy_since or monotonic()
                return True
            else:
                self._busy_since = None
                if self._arrived is not None:
                    raise RuntimeError(
                        "another task waits for these events: open a subscription for each reader"
                    )
                if loop is not self._serving_loop:
                    self._listen(running_hub())
                    self._serving_loop = None if served is None else loop
                self._arrived = Arrival(loop=loop)
                try:
                    await self._arrived
                finally:
                    self._arrived = None
        self.subscription.note_last_event()
        return False

    def _listen(self, hub: LoopHub) -> None:
        """Direct the subscription's wake-ups to this hub. An earlier read can have used another."""
        if hub is self._hub:
            return
        if self._hub is not None:
            self._hub.discard(self._token)
        self._hub = hub
        reader = weakref.ref(self)  # the hub must not keep the subscription alive

        def on_ready(resumes: bool) -> None:
            alive = reader()
            if alive is not None and alive._arrived is not None:
                alive._arrived.arrive(resumes)

        self._token = hub.add(on_ready)
        self.subscription.wake(hub.native, self._token)

    def close(self) -> None:
        """End the subscription and wake the waiting task."""
        self.ended = True
        self.ready = iter(())
        self.subscription.close()
        if self._arrived is not None:
            self._arrived.arrive()


def _last_batch(subscription: Subscription, events: list[Event]) -> Iterator[Event]:
    """Yield the events. A task that stops before the last one has not seen the end."""
    yield from events[:-1]
    subscription.note_last_event()
    yield events[-1]


class Events:
    """A subscription to events: `async for event in events`. `Cluster.events` opens one.

    Only one task can read a subscription at a time. Open a separate subscription for each task. If
    a task is cancelled or leaves the loop, no event is lost: the next iteration continues with the
    next event.

    A slow reader loses events and then gets a LaggedEvent with their number. The last event is a
    ClosedEvent.

    The subscription ends with its cluster. To end it earlier, call `aclose` or use the subscription
    as an async context manager.
    """

    __slots__ = ("__weakref__", "_reader")

    def __init__(self, subscription: Subscription) -> None:
        """Create a subscription. Programs call `Cluster.events` instead."""
        self._reader = Reader(subscription)

    def __aiter__(self) -> AsyncIterator[Event]:
        """Iterate over single events."""
        return _single(self._reader)

    def __anext__(self) -> Coroutine[Any, Any, Event]:
        """Wait for the next event."""
        return _next(self._reader)

    def batches(self) -> AsyncIterator[list[Event]]:
        """Iterate over lists of waiting events. This is the fastest way to read many events."""
        return _batches(self._reader)

    async def aclose(self) -> None:
        """End the subscription and stop a task that waits for events.

        Can be called more than once.
        """
        self._reader.close()

    async def __aenter__(self) -> Events:
        """Return the subscription."""
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """End the subscription."""
        await self.aclose()


Events.__module__ = "seafoam"


# These functions hold the reader and not the subscription object. This avoids a reference cycle, so
# that a subscription ends as soon as the program drops it. Each loop gets its own generator,
# because a cancelled generator cannot continue, and because Python reports only "is already
# running" if two tasks share one.


async def _next(reader: Reader) -> Event:
    while True:
        event = next(reader.ready, None)
        if event is not None:
            return event
        if not await reader.fill():
            raise StopAsyncIteration


async def _single(reader: Reader) -> AsyncGenerator[Event]:
    while True:
        for event in reader.ready:
            yield event
        if not await reader.fill():
            return


async def _batches(reader: Reader) -> AsyncGenerator[list[Event]]:
    while True:
        events = list(reader.ready)
        if events:
            yield events
        if not await reader.fill():
            return
