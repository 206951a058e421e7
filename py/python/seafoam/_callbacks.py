"""Callbacks: the part that the asyncio and the blocking cluster share."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from time import monotonic
from typing import TYPE_CHECKING, TypeVar

from seafoam._log import records
from seafoam._native import BroadcastEvent, Node, StatusEvent, Subscription
from seafoam._words import EventKind, NodeStatus

if TYPE_CHECKING:
    from seafoam import Event

# Time that closing a cluster waits for callbacks that still have events to process.
JOIN_SECONDS = 1.0
# Maximum number and duration of consecutive calls before other tasks or callbacks run.
_TURN = 64
_TURN_SECONDS = 0.005

F = TypeVar("F", bound=Callable[..., object])


class CallbackHandle:
    """A handle of an installed callback. Call `remove` to remove the callback.

    The callback stays installed if the program drops the handle.
    """

    __slots__ = (
        "__weakref__",
        "_call",
        "_ended",
        "_forget",
        "_on_error",
        "_ready",
        "_subscription",
    )

    def __init__(
        self,
        call: Callable[[Event], object],
        on_error: Callable[[BaseException], object] | None = None,
    ) -> None:
        """Create a handle. Programs get handles from `on_event`, `on_status` and `on_broadcast`."""
        self._call = call
        self._on_error = on_error
        self._subscription: Subscription | None = None
        self._forget: Callable[[CallbackHandle], None] | None = None
        self._ready: Iterator[Event] = iter(())
        self._ended = False

    def begin(self, subscription: Subscription, forget: Callable[[CallbackHandle], None]) -> None:
        """Start to deliver the events of a subscription. Call `forget` when the delivery ends."""
        subscription.feed_callback()
        self._ready = iter(())
        self._subscription, self._forget = subscription, forget

    def suspend(self) -> None:
        """Stop the delivery of events until the next call of `begin`."""
        subscription, self._subscription = self._subscription, None
        if subscription is not None:
            subscription.close()
            self._let_go()

    def _let_go(self) -> None:
        if self._forget is not None:
            self._forget(self)

    @property
    def ended(self) -> bool:
        """Whether the callback was removed or its cluster was closed."""
        return self._ended

    def remove(self) -> None:
        """Remove the callback. No call starts after this method has returned.

        Can be called more than once, and by the callback itself. With `seafoam.blocking`, this
        method waits up to one second for a running call, unless the callback itself calls it.
        """
        self._ended = True
        if self._subscription is not None:
            self._subscription.close()
        self._let_go()

    def turn(self, caught: type[BaseException] = Exception) -> bool:
        """Call the callback for waiting events. Return whether more events are waiting.

        An exception of type `caught` is reported, and the callback stays installed.
        """
        end = monotonic() + _TURN_SECONDS
        for _ in range(_TURN):
            subscription = self._subscription
            if self._ended or subscription is None:
                return False
            event = next(self._ready, None)
            if event is None:
                events = subscription.drain(_TURN)
                if events is None:
                    self._ended = True
                    self._let_go()
                    return False
                if not events:
                    return subscription.has_events()  # then another callback comes first
                self._ready = iter(events)
                continue
            try:
                self._call(event)
            except caught as error:
                self._report(event, error, caught)
            if monotonic() > end:
                break
        return True

    def _report(self, event: Event, error: BaseException, caught: type[BaseException]) -> None:
        if self._on_error is None:
            text = "a callback raised on a %s event; it stays installed"
            records.error(text, event.kind, exc_info=error)
            return
        try:
            self._on_error(error)
        except caught:
            records.exception("on_callback_error raised on a %s event", event.kind)

    def is_waiting(self) -> bool:
        """Return whether the callback has no subscription yet."""
        return self._subscription is None and not self._ended

    def detach(self) -> None:
        """Prevent further calls without waiting for a running one."""
        self._ended = True
        if self._subscription is not None:
            self._subscription.close()

    def __repr__(self) -> str:
        """Return a text that shows whether the callback is installed."""
        return f"<seafoam.CallbackHandle {'ended' if self._ended else 'installed'}>"


CallbackHandle.__module__ = "seafoam"


class EarlyCallbacks:
    """Callbacks that were added before the cluster started.

    They are installed during the start, so that they run on the event loop and in the process that
    start the cluster. If the start fails, the next start installs them again.
    """

    def __init__(self, install: Callable[[CallbackHandle, bytes | None, bool], None]) -> None:
        """Store the function that subscribes a callback to events."""
        self._install = install
        self._waiting: list[tuple[CallbackHandle, bytes | None, bool]] = []
        self._starts = 0

    def add(self, handle: CallbackHandle, kinds: bytes | None, initial: bool) -> None:
        """Store a callback until the cluster starts."""
        self._waiting.append((handle, kinds, initial))

    def __enter__(self) -> None:
        """Install the callbacks, because the cluster is about to start."""
        self._starts += 1
        try:
            self._begin()
        except BaseException as error:
            self.__exit__(type(error))
            raise

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """Install callbacks that were added meanwhile, or suspend all if the start failed."""
        self._starts -= 1
        if self._starts:
            return  # another start is in progress and does this
        if kind is None:
            self._begin()
            self._waiting.clear()
        for handle, *_options in self._waiting:
            handle.suspend()

    def _begin(self) -> None:
        for handle, kinds, initial in self._waiting:
            if handle.is_waiting():
                self._install(handle, kinds, initial)


def plain_function(call: F) -> F:
    """Return `call`. Raise TypeError if it is not callable or is a coroutine function."""
    if not callable(call):
        raise TypeError(f"a callback is callable, not {type(call).__name__}")
    import inspect  # slow to import

    if inspect.iscoroutinefunction(call):
        raise TypeError(
            "a callback is a plain function, not a coroutine function: "
            "for coroutines use `async for event in cluster.events()`"
        )
    return call


def status_call(call: Callable[[Node, NodeStatus], object]) -> Callable[[Event], object]:
    """Return a function that calls `call` with the node and the status of a StatusEvent."""
    plain_function(call)

    def unpack(event: Event) -> None:
        if isinstance(event, StatusEvent):
            call(event.node, event.status)

    return unpack


def broadcast_call(call: Callable[[Node, bytes], object]) -> Callable[[Event], object]:
    """Return a function that calls `call` with the origin and the payload of a BroadcastEvent."""
    plain_function(call)

    def unpack(event: Event) -> None:
        if isinstance(event, BroadcastEvent):
            call(event.origin, event.bytes)

    return unpack


STATUS = (EventKind.STATUS,)
BROADCAST = (EventKind.BROADCAST,)
