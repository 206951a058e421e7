"""The cluster for threads.

It has the same calls as `seafoam.Cluster`, but calls that wait block their thread. Ctrl-C ends
every wait of the main thread within 200 ms.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from functools import cached_property
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar, overload

from seafoam import _callbacks, _exit
from seafoam._callbacks import JOIN_SECONDS, CallbackHandle, EarlyCallbacks
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._forked import left_to_parent
from seafoam._group import BlockingGroup as Group
from seafoam._keyring import BlockingKeyring as Keyring
from seafoam._log import OwnLogger, records
from seafoam._native import ClusterBase, Events, Joined, Node, Receipt, Subscription, WakeHub
from seafoam._options import LiveSetters
from seafoam._tenure import Standing, role_of
from seafoam._words import EventKind, NodeStatus

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from seafoam import Event
    from seafoam._cluster import Cluster as AsyncCluster
    from seafoam._options import Options

__all__ = ["CallbackHandle", "Cluster", "Events", "Group", "Keyring", "Leadership", "Tenure"]

C = TypeVar("C", bound="Cluster")
C_co = TypeVar("C_co", bound="Cluster", covariant=True)
Payload = bytes | bytearray | memoryview | str
Kinds = Iterable[EventKind | int | str] | EventKind | int | str


class _StartNew(Protocol[C_co]):
    def __call__(self, **config: Unpack[Options]) -> C_co:
        """Create a cluster with this configuration and start it."""


class _Start:
    """`Cluster.start(**config)` creates and starts a cluster, `cluster.start()` starts one."""

    @overload
    def __get__(self, instance: None, owner: type[C]) -> _StartNew[C]: ...
    @overload
    def __get__(self, instance: C, owner: type[C]) -> Callable[[], C]: ...
    def __get__(self, instance: C | None, owner: type[C]) -> object:
        if instance is not None:

            def start() -> C:
                """Start the node, and join the others in the background.

                An unreachable seed is not an error: the node keeps trying to reach it.

                Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`,
                `resolve_failed` if `advertise_address` cannot be resolved, and `busy` if the
                cluster was started before.
                """
                return _start(instance)

            return start

        def start_new(*own: Any, **config: Any) -> C:  # noqa: ANN401 - arguments of the class
            """Create a cluster with this configuration, start it, and return it.

            An unreachable seed is not an error: the node keeps trying to reach it.

            Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`, and
            `resolve_failed` if `advertise_address` cannot be resolved. Nothing is left running
            then.
            """
            return _start(owner(*own, **config))

        return start_new


def _start(cluster: C) -> C:
    _exit.prepare()
    cluster._follow_log()
    with cluster._early or nullcontext():
        cluster._start().wait()
    return cluster


class Cluster(OwnLogger, LiveSetters):
    """This node's membership in a cluster, for threads.

    `with seafoam.blocking.Cluster(listen_port=0) as cluster:` starts the node, and leaves and
    closes the cluster at the end of the block. The keyword arguments are the configuration keys.
    The constructor raises an error for an invalid value.

    Any thread can make any call. After `close`, calls raise `closed`. In a forked child process,
    calls raise `forked`: create a new cluster there.

    A started cluster and its callbacks run until the cluster is closed or the process ends, even if
    the program drops all references to them.
    """

    _WAY_TO_START = "enter it by `with`, or call start()"
    _dispatcher: _Dispatcher | None = None
    _early: EarlyCallbacks | None = None
    # Guards the creation of the dispatcher. Held only briefly.
    _guard = threading.Lock()

    if TYPE_CHECKING:

        def __init__(self, **config: Unpack[Options]) -> None:
            """Check the configuration. The cluster does not start yet.

            Raises `invalid_config` for an unknown key or an invalid value, and `bad_key` for an
            invalid encryption key.
            """

    start = _Start()

    @cached_property
    def asyncio(self) -> AsyncCluster:
        """This cluster with the calls for asyncio. Raises `closed` before the start."""
        from seafoam._cluster import Cluster as AsyncCluster

        return self._other_form(AsyncCluster)

    def __enter__(self) -> Self:
        """Start the cluster, unless it has been started."""
        if not self._is_started():
            self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Leave and close the cluster."""
        with left_to_parent():
            try:
                self.leave()
            except SeafoamError as error:
                records.debug("leaving before close: %s", error)
            finally:
                self.close()

    def ready(
        self, min_members: int | None = None, *, valid: bool = False, timeout: float | None = 30.0
    ) -> None:
        """Wait until the cluster has `min_members` healthy members, including this node.

        Without a number, wait until the other members are found, or it is clear that there are
        none.

        With `valid`, also wait until `is_valid()` returns true, that is until this side has a
        quorum of the lighthouses (voters). `timeout` is in seconds; None waits without a limit.

        Raises `timeout`, with the number of members and the missing lighthouses in the message.
        Raises `not_valid` at once if the configuration does not allow the cluster to become valid.
        """
        if min_members is not None:
            self._ready(min_members, valid, timeout).wait()
        else:
            validity = self._ready(1, valid, timeout)
            self._settled(timeout).wait()
            validity.wait()

    def leave(self, timeout: float | None = 5.0) -> None:
        """Announce to the other members that this node leaves. They report it as LEFT, not DEAD.

        Completes when enough members have acknowledged the announcement, or if no other member is
        reachable. Calls that read the state of the cluster work until `close`.

        Raises `timeout` if too few members acknowledged in time. The node no longer takes part in
        the cluster in this case either.
        """
        self._leave(timeout).wait()

    def close(self) -> None:
        """Stop the node and release its sockets, timers and threads.

        This takes much less than a second, or up to two seconds if the disk of `state_dir` does not
        respond. Subscriptions end with a ClosedEvent. Callbacks still get the events that are
        waiting, for at most one second, and no call starts afterwards. If a callback calls this
        method, it does not wait for callbacks.

        Without an earlier `leave`, the other members report this node as DEAD. Can be called more
        than once.
        """
        pending = self._close()
        if pending is not None:
            pending.wait()
        if self._dispatcher is not None:
            self._dispatcher.join()

    def join(self, addresses: Sequence[str], timeout: float | None = 5.0) -> Joined:
        """Contact addresses at once, and return who answered and why others did not.

        Waits until each address has answered or failed, or for `timeout` seconds; None waits
        without a limit. An address is written as for `add_node`. A host name counts as reached as
        soon as one of its addresses answers. The address of this node itself is left out.

        An address that did not answer is listed in `failures`, which is not an error, and is not
        contacted again.

        Raises `invalid_address` if a text is not an address, `invalid_config` for more than 256
        addresses, and `busy` if other calls are contacting too many. Nobody was contacted then.
        """
        joined: Joined = self._join(addresses, timeout).wait()
        return joined

    def ping_node(self, node: Node | str) -> float:
        """Ping a node and return the round-trip time in milliseconds.

        `node` is a member (its name, its address or a Node), or the address of a node that is not a
        member.

        Raises `timeout` after two seconds, `unknown_node` if `node` is neither a member nor an
        address, `resolve_failed` and `busy`.
        """
        millis: float = self._ping_node(node).wait()
        return millis

    @overload
    def broadcast(self, bytes: Payload) -> str: ...
    @overload
    def broadcast(self, bytes: Payload, *, receipt: Literal[False]) -> str: ...
    @overload
    def broadcast(
        self, bytes: Payload, *, receipt: Literal[True], timeout: float | None = 5.0
    ) -> Receipt: ...
    def broadcast(
        self, bytes: Payload, *, receipt: bool = False, timeout: float | None = 5.0
    ) -> str | Receipt:
        """Send a payload to every other healthy member and return the label of the broadcast.

        Each member receives the broadcast at most once, as a BroadcastEvent. Members that join
        later do not receive it. Broadcasts can arrive out of order. The label is `ip:port:index`.

        With `receipt`, the call waits and returns the receipt, as `broadcast_with_receipt` does.
        `timeout` has no effect without `receipt`.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes`, and `busy` if the
        queue is full. Nothing was sent then.
        """
        if receipt:
            return self.broadcast_with_receipt(bytes, timeout)
        return super().broadcast(bytes)

    def broadcast_with_receipt(self, bytes: Payload, timeout: float | None = 5.0) -> Receipt:
        """Send a broadcast, and wait until every member has confirmed it, has died or has left.

        Only members that are healthy at the time of the call count. The wait ends after `timeout`
        seconds at the latest; None waits without a limit. The receipt lists the members that
        confirmed the broadcast and those that did not. Missing confirmations are not an error.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes`, and `busy` if the
        queue is full or 64 receipts are pending.
        """
        receipt: Receipt = self._broadcast_with_receipt(bytes, timeout).wait()
        return receipt

    def send(self, node: Node | str, bytes: Payload) -> None:
        """Send a payload of at most 64 KiB to one node, which receives it as a MessageEvent.

        `node` is a member (its name, its address or a Node), or the address of a node that is not a
        member yet.

        The node receives the message at most once. The call completes when the node has
        acknowledged the message. Messages can arrive out of order. If the receiving program reads
        too slowly, its event queue can still drop the message and report a LaggedEvent.

        Raises `payload_too_large`, `unknown_node`, `resolve_failed`, `busy` if too many messages
        are waiting, and `timeout` if the node is dead, has left, or has not acknowledged the
        message for five seconds. The node may have received it nevertheless.
        """
        self._send(node, bytes).wait()

    def resign(self) -> None:
        """Give up the lead. This node does not lead from the moment of the call.

        Completes when a majority of the lighthouses (voters) has confirmed it, so that another node
        can be elected at once. Raises `not_leader`.
        """
        self._resign().wait()

    def group(self, name: str, shares_state: bool = False, *, reads: bool = True) -> Group:
        """Join the group with this name: 1 to 64 letters, digits and `._:/@-`.

        With `shares_state`, this program exchanges its state with other members that do so: when it
        joins, after the network was cut, and once a minute. `Group.serve` then needs the functions
        `state` and `merge`.

        With `reads=False`, this program only sends. It gets no messages or requests, and no member
        waits for it.

        Raises `invalid_config` for a name that is not accepted, `conflict` if this cluster has
        joined the group, and `busy` if the names of all groups take more than 200 bytes.
        """
        return Group(name, self._group(name, shares_state, reads))

    def keyring(self) -> Keyring:
        """Return the keys that encrypt the traffic of this cluster."""
        return Keyring(self._keyring())

    def transfer_leadership(self, node: Node | str) -> None:
        """Hand the lead over to another node. Completes when that node leads.

        Raises `not_leader`, `unknown_node`, and `invalid_config` if the node is not alive or not
        eligible. Raises `timeout` if the node did not become the leader within three seconds. In
        this case, this node no longer leads either, and a new election follows.
        """
        self._transfer_leadership(node).wait()

    def leadership(
        self, *, job: str | None = None, timeout: float | None = None, resign: bool = True
    ) -> Leadership:
        """Run a block while this node leads: `with cluster.leadership() as tenure:`.

        The block is entered when this node leads, at once if it leads already. A tenure is one
        period of leadership. At the end of the block, this node gives up the lead, unless `resign`
        is false.

        A thread cannot be interrupted when the tenure ends. Check `tenure.held()`, and call
        `tenure.wait_lost(seconds)` instead of sleeping. To be safe from former leaders, send
        `tenure.term` with each write and let the store reject lower terms.

        With `job`, the block runs while this node leads the job with that name: 1 to 64 letters,
        digits and `._:/@-`. At most one node leads each job, independently of other jobs and of the
        lead of the cluster. Another node can begin as soon as the block has ended.

        Entering the block raises `timeout` if this node does not lead within `timeout` seconds
        (None waits without a limit). It raises `not_valid` at once if this node can never lead,
        `invalid_config` if the name of the job is not accepted, `busy` if 1024 calls are waiting or
        this node has too many jobs, and `closed`.
        """
        return Leadership(self, timeout, resign, job)

    def claim(
        self, name: str, *, remember: float | None = None, timeout: float | None = 30.0
    ) -> bool:
        """Claim a name of 1 to 1024 bytes. Return True to the first caller in the cluster only.

        If this call wins, the name stays claimed for `remember` seconds: 1 s to 3650 days, by
        default 35 days. Two calls in one process are two callers. `timeout` is in seconds; None
        waits without a limit.

        With lighthouses, a majority of them decides. Without them, the healthy members decide, and
        each side of a network partition can have a winner. The name stays claimed if the winner
        crashes. A call that is interrupted can still win, although no caller gets True.

        Raises `timeout`, `invalid_config` for a name or a time that is not accepted, and `busy` if
        too many claims are remembered or undecided. The call has not won then, and can be repeated.
        """
        won: bool = self._claim(name, remember, timeout).wait()
        return won

    def events(
        self,
        kinds: Kinds | None = None,
        capacity: int | None = None,
        initial: bool = False,
        timeout: float | None = None,
    ) -> Events:
        """Open a subscription to the events that follow.

        `kinds` selects the kinds of events; LAGGED and CLOSED are always included. `capacity` is
        the number of events that can wait, by default the configured `event_capacity`. With
        `initial`, the subscription begins with the present members, as STATUS events from UNKNOWN,
        the leader and the validity.

        A subscription that is opened before the start receives every event.

        An iteration raises `timeout` if no event arrives within `timeout` seconds. None waits
        without a limit.

        Raises `invalid_config` if `capacity` is not in the range 1 to 1048576, and `busy` if 1024
        subscriptions are open.
        """
        return self._subscribe_blocking(kinds, capacity, initial, timeout)

    def on_event(
        self, callback: Callable[[Event], object], kinds: Kinds | None = None
    ) -> CallbackHandle:
        """Call `callback(event)` for each event of these kinds. All callbacks share one thread.

        If the cluster has not started, the callback is installed at the start.

        An exception from the callback is logged, or passed to the argument `on_callback_error` of
        the constructor, and the callback stays installed. Call `remove` on
        the returned handle to remove it.

        Raises `busy` if 1024 subscriptions and callbacks are open, and TypeError for a coroutine
        function.
        """
        _callbacks.plain_function(callback)
        handle = CallbackHandle(callback, self._on_callback_error())
        if self._is_started():
            self._install(handle, kinds)
        else:
            self._early = self._early or EarlyCallbacks(self._install)
            self._early.add(handle, self._kinds(kinds))
        return handle

    def _install(self, handle: CallbackHandle, kinds: Kinds | None) -> None:
        subscription = self._subscribe(kinds, None, False)
        with self._guard:
            if self._dispatcher is None:
                self._dispatcher = _Dispatcher()
        self._dispatcher.install(subscription, handle)

    def on_status(self, callback: Callable[[Node, NodeStatus], object]) -> CallbackHandle:
        """Call `callback(node, status)` on the callback thread when the status of a node changes.

        Otherwise like `on_event`.
        """
        return self.on_event(_callbacks.status_call(callback), _callbacks.STATUS)

    def on_broadcast(self, callback: Callable[[Node, bytes], object]) -> CallbackHandle:
        """Call `callback(origin, bytes)` on the callback thread for each broadcast.

        Otherwise like `on_event`.
        """
        return self.on_event(_callbacks.broadcast_call(callback), _callbacks.BROADCAST)


class Tenure(Standing):
    """A tenure: one period of leadership of this node, with one term. For threads."""

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until this tenure ends, at most `timeout` seconds. Return whether it has ended.

        None waits without a limit.
        """
        return self._role._deposed(self.term).wait_for(timeout) is not None

    def resign(self) -> None:
        """Give up the lead if this tenure has not ended. Later tenures are not affected.

        Another node can then begin at once. For the lead of the cluster, the call completes when a
        majority of the lighthouses has confirmed it.
        """
        self._role._step_down(self.term).wait()


class Leadership:
    """The result of `Cluster.leadership`: `with cluster.leadership() as tenure:`.

    It can be entered again after the block has ended.
    """

    def __init__(
        self, cluster: ClusterBase, timeout: float | None, resign: bool, job: str | None = None
    ) -> None:
        """Store the arguments. Nothing happens before the block is entered."""
        self._cluster = cluster
        self._timeout = timeout
        self._resign = resign
        self._job = job
        self._tenure: Tenure | None = None

    def __enter__(self) -> Tenure:
        """Wait until this node leads, and return the tenure."""
        if self._tenure is not None:
            raise RuntimeError("this block is entered already: call leadership() for another")
        role = role_of(self._cluster, self._job)
        done = role._elected(0).wait_for(self._timeout)
        if done is None:
            what = "come to lead" if self._job is None else f"get the job {self._job}"
            raise SeafoamTimeoutError(f"this node did not {what} within {self._timeout} s")
        self._tenure = Tenure(role, done[0], self._job)
        return self._tenure

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Give up the lead."""
        tenure, self._tenure = self._tenure, None
        if tenure is not None and self._resign:
            with left_to_parent():
                tenure.resign()


class _Dispatcher:
    """The thread that calls the callbacks of one cluster. It runs while callbacks are installed."""

    def __init__(self) -> None:
        self._hub = WakeHub()
        self._changed = threading.Condition()
        self._handles: dict[int, CallbackHandle] = {}
        self._next = 0
        self._thread: threading.Thread | None = None
        self._running: CallbackHandle | None = None

    def install(self, subscription: Subscription, handle: CallbackHandle) -> None:
        """Start to deliver the events of a subscription to a callback."""
        handle.begin(subscription, self._forget)
        with self._changed:
            self._next += 1
            token = self._next
            self._handles[token] = handle
            if self._thread is None:
                self._begin_thread(token)
        subscription.wake(self._hub, token)

    def _begin_thread(self, token: int) -> None:
        thread = threading.Thread(target=self._run, name="seafoam-callbacks", daemon=True)
        self._thread = thread
        try:
            thread.start()
        except RuntimeError:  # no thread available; the next callback tries again
            self._thread = None
            del self._handles[token]
            raise
        _exit.join_at_exit(self)

    def join(self) -> None:
        """Wait up to one second for the thread to end, then prevent further calls.

        Does nothing on the thread itself.
        """
        thread = self._thread
        if thread is not None and thread is not threading.current_thread():
            thread.join(JOIN_SECONDS)
            with self._changed:
                late = list(self._handles.values())
            for handle in late:
                handle.detach()

    def _forget(self, handle: CallbackHandle) -> None:
        with self._changed:
            for token in [token for token, other in self._handles.items() if other is handle]:
                del self._handles[token]
            self._hub.ring(0)  # the thread checks whether it is still needed
            if self._thread is not threading.current_thread():
                self._changed.wait_for(lambda: self._running is not handle, JOIN_SECONDS)

    def _run(self) -> None:
        try:
            while self._is_needed():
                for token in self._hub.wait():
                    self._turn(token)
        finally:
            with self._changed:
                if self._thread is threading.current_thread():
                    self._thread = None  # after an error, the next callback starts another

    def _is_needed(self) -> bool:
        with self._changed:
            if not self._handles:
                self._thread = None  # the next callback starts another thread
            return bool(self._handles)

    def _turn(self, token: int) -> None:
        with self._changed:
            self._running = handle = self._handles.get(token)
        if handle is None:
            return
        try:
            # Catch every exception: sys.exit() in one callback must not end the others.
            if handle.turn(BaseException):
                self._hub.ring(token)
        finally:
            with self._changed:
                self._running = None
                self._changed.notify_all()
