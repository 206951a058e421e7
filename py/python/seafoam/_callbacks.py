"""Callbacks: the part that the asyncio and the blocking cluster share."""

from collections.abc import Callable, Collection, Iterator
from enum import Enum, auto
from operator import length_hint
from time import monotonic

from seafoam import _native
from seafoam._log import ErrorLog, OwnLogger
from seafoam._native import BroadcastEvent, ClosedEvent, Node, StatusEvent, Subscription
from seafoam._words import EventKind, NodeStatus
lazy from seafoam import Event
lazy from seafoam._arguments import Kinds

# Time that closing a cluster waits for callbacks that still have events to process.
JOIN_SECONDS = 1.0
# Maximum number and duration of consecutive calls before other tasks or callbacks run.
_CALLS_PER_TURN = 64
TURN_SECONDS = 0.005
# Interval at which a callback that waits for another one checks whether it has waited long enough.
RETRY_SECONDS = 0.02


class Outcome(Enum):
    """The state of a callback after its turn."""

    IDLE = auto()
    """It has no events, and is woken by the next one."""
    BUSY = auto()
    """It may have more events, and needs another turn without being woken."""
    WAITING = auto()
    """Another callback comes first. It needs a turn when it is woken, or after `RETRY_SECONDS`."""

    def __bool__(self) -> bool:
        """Return whether the callback may have more events."""
        return self is not Outcome.IDLE


def excludes_closed(kinds: Kinds | None) -> bool:
    """Return whether a filter does not name `closed`. An iterator is left unread."""
    if isinstance(kinds, str | EventKind):
        return str(kinds) != "closed"
    if isinstance(kinds, Collection):
        return all(str(kind) != "closed" for kind in kinds)
    return kinds is not None


def _is_caused_by_closed_event(event: Event, error: BaseException) -> bool:
    """Return whether a callback has read a field of other events from a ClosedEvent.

    A callback gets that event even if its filter selects only other kinds.
    """
    if not isinstance(event, ClosedEvent) or not isinstance(error, AttributeError):
        return False
    classes = [kind for name, kind in vars(_native).items() if name.endswith("Event")]
    return error.obj is event and any(hasattr(kind, error.name or "") for kind in classes)


class ErrorReport:
    """Passes the exceptions of a callback to `on_callback_error`, or to the cluster's logger."""

    def __init__(
        self,
        on_error: Callable[[BaseException], object] | None,
        cluster: OwnLogger | None,
        *,
        is_filtered: bool,
    ) -> None:
        """Prepare the report for one callback."""
        self._on_error = on_error
        self._is_filtered = is_filtered
        self._log = ErrorLog(cluster)

    def report(self, event: Event, error: BaseException, caught: type[BaseException]) -> None:
        """Report an exception. If `on_callback_error` raises one of type `caught`, log that."""
        if self._is_filtered and _is_caused_by_closed_event(event, error):
            return
        if self._on_error is None:
            text = "a callback raised on a %s event; it stays installed"
            self._log.write(error, text, event.kind)
            return
        try:
            self._on_error(error)
        except caught as failure:
            self._log.write(failure, "on_callback_error raised on a %s event", event.kind)


class CallbackHandle:
    """A handle of an installed callback. Call `remove` to remove the callback.

    The callback stays installed if the program drops the handle.
    """

    __slots__ = (
        "__weakref__",
        "_call",
        "_calls",
        "_ended",
        "_errors",
        "_forget",
        "_is_paused",
        "_is_running",
        "_ready",
        "_subscription",
    )

    def __init__(
        self,
        call: Callable[[Event], object],
        on_error: Callable[[BaseException], object] | None = None,
        *,
        cluster: OwnLogger | None = None,
        is_filtered: bool = False,
    ) -> None:
        """Create a handle. Programs get handles from `on_event`, `on_status` and `on_broadcast`."""
        self._call = call
        self._errors = ErrorReport(on_error, cluster, is_filtered=is_filtered)
        self._subscription: Subscription | None = None
        self._forget: Callable[[CallbackHandle], None] | None = None
        self._ready: Iterator[Event] = iter(())
        self._ended = False
        self._is_paused = False
        self._is_running = False
        self._calls = 0
        """Number of events that the callback has begun to handle."""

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
            self._unregister()

    def _unregister(self) -> None:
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
        self._unregister()

    def turn(self, caught: type[BaseException] = Exception) -> Outcome:
        """Call the callback for waiting events. The result is true if more may be waiting."""
        return self._take_turn(caught)

    def _take_turn(self, caught: type[BaseException], end: float | None = None) -> Outcome:
        """Call the callback for waiting events, for `TURN_SECONDS` or until the time `end`.

        An exception of type `caught` is reported, and the callback stays installed.
        """
        subscription = self._subscription
        if self._ended or subscription is None:
            return Outcome.IDLE
        if self._is_paused:
            self._is_paused = False
            subscription.set_paused(False)
        outcome, self._is_running = Outcome.BUSY, True
        try:
            outcome = self._call_all(subscription, end or monotonic() + TURN_SECONDS, caught)
        finally:
            self._is_running = False
            # The other callbacks must not blame this one for the time until its next turn.
            if outcome is Outcome.BUSY and length_hint(self._ready):
                self._is_paused = True
                subscription.set_paused(True)
            elif outcome is Outcome.BUSY:
                subscription.end_turn()
        return outcome

    def _call_all(
        self, subscription: Subscription, end: float, caught: type[BaseException]
    ) -> Outcome:
        """Call the callback for up to `_CALLS_PER_TURN` events, until the time `end`."""
        call_limit = self._calls + _CALLS_PER_TURN
        while self._calls < call_limit:
            if not length_hint(self._ready):
                events = subscription.drain(call_limit - self._calls)
                if events is None:  # the subscription has ended
                    self._ended = True
                    self._unregister()
                if not events:
                    # `drain` withholds queued events while another callback comes first.
                    is_waiting = not self._ended and subscription.has_events()
                    return Outcome.WAITING if is_waiting else Outcome.IDLE
                self._ready = iter(events)
            for event in self._ready:
                # An earlier call, or another thread, can have removed or suspended the callback.
                if self._ended or self._subscription is not subscription:
                    return Outcome.IDLE
                self._calls += 1
                try:
                    self._call(event)
                except caught as error:
                    self._errors.report(event, error, caught)
                if monotonic() > end:
                    return Outcome.BUSY
        return Outcome.BUSY

    def _has_work(self) -> bool:
        """Return whether the callback has events, and is not in a call."""
        subscription = self._subscription
        if self._ended or self._is_running or subscription is None:
            return False
        return length_hint(self._ready) > 0 or subscription.has_events()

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
            self._install_waiting()
        except BaseException as error:
            self.__exit__(type(error))
            raise

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """Install callbacks that were added meanwhile, or suspend all if the start failed."""
        self._starts -= 1
        if self._starts:
            return  # another start is in progress and does this
        if kind is None:
            self._install_waiting()
            self._waiting.clear()
        else:
            for handle, *_options in self._waiting:
                handle.suspend()

    def _install_waiting(self) -> None:
        for handle, kinds, initial in self._waiting:
            if handle.is_waiting():
                self._install(handle, kinds, initial)


def plain_function[F: Callable[..., object]](call: F) -> F:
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
