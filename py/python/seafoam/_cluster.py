"""The cluster for asyncio."""

from __future__ import annotations

import asyncio
import time
import weakref
from collections.abc import Callable, Coroutine, Iterable, Sequence
from contextlib import nullcontext
from functools import cached_property
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar, overload

from seafoam import _callbacks, _exit
from seafoam._callbacks import CallbackHandle, EarlyCallbacks
from seafoam._errors import SeafoamError
from seafoam._events import Events
from seafoam._forked import left_to_parent
from seafoam._group import Group
from seafoam._keyring import Keyring
from seafoam._leadership import Leadership
from seafoam._log import OwnLogger, records
from seafoam._loop import LoopHub, result, running_hub
from seafoam._native import Joined, Node, Receipt, Subscription
from seafoam._options import LiveSetters
from seafoam._words import EventKind, NodeStatus

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from seafoam import Event
    from seafoam._options import Options
    from seafoam.blocking import Cluster as BlockingCluster

# Interval at which closing checks whether all callbacks have ended.
_LOOK_AGAIN_SECONDS = 0.001

C = TypeVar("C", bound="Cluster")
C_co = TypeVar("C_co", bound="Cluster", covariant=True)
Payload = bytes | bytearray | memoryview | str
Kinds = Iterable[EventKind | int | str] | EventKind | int | str


class _StartNew(Protocol[C_co]):
    def __call__(self, **config: Unpack[Options]) -> Coroutine[Any, Any, C_co]:
        """Create a cluster with this configuration and start it."""


class _Start:
    """`await Cluster.start(**config)` creates and starts one, `await cluster.start()` starts it."""

    @overload
    def __get__(self, instance: None, owner: type[C]) -> _StartNew[C]: ...
    @overload
    def __get__(self, instance: C, owner: type[C]) -> Callable[[], Coroutine[Any, Any, C]]: ...
    def __get__(self, instance: C | None, owner: type[C]) -> object:
        if instance is not None:

            async def start() -> C:
                """Start the node, and join the others in the background.

                An unreachable seed is not an error: the node keeps trying to reach it.

                Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`,
                `resolve_failed` if `advertise_address` cannot be resolved, and `busy` if the
                cluster was started before.
                """
                return await _start(instance)

            return start

        async def start_new(*own: Any, **config: Any) -> C:  # noqa: ANN401 - arguments of the class
            """Create a cluster with this configuration, start it, and return it.

            An unreachable seed is not an error: the node keeps trying to reach it.

            Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`, and
            `resolve_failed` if `advertise_address` cannot be resolved. Nothing is left running
            then.
            """
            return await _start(owner(*own, **config))

        return start_new


async def _start(cluster: C) -> C:
    _exit.prepare()
    cluster._follow_log()
    with cluster._early or nullcontext():
        await result(cluster._start())
    return cluster


class Cluster(OwnLogger, LiveSetters):
    """This node's membership in a cluster, for asyncio.

    `async with seafoam.Cluster(listen_port=0) as cluster:` starts the node, and leaves and closes
    the cluster at the end of the block. The keyword arguments are the configuration keys. The
    constructor raises an error for an invalid value.

    Calls that wait are coroutines. All other calls return at once. After `close`, calls raise
    `closed`. In a forked child process, calls raise `forked`: create a new cluster there.

    A started cluster and its callbacks run until the cluster is closed or the process ends, even if
    the program drops all references to them.
    """

    _WAY_TO_START = "enter it by `async with`, or call `await cluster.start()`"
    _installed: weakref.WeakSet[CallbackHandle] | None = None
    _early: EarlyCallbacks | None = None

    if TYPE_CHECKING:

        def __init__(self, **config: Unpack[Options]) -> None:
            """Check the configuration. The cluster does not start yet.

            Raises `invalid_config` for an unknown key or an invalid value, and `bad_key` for an
            invalid encryption key.
            """

    start = _Start()

    @cached_property
    def blocking(self) -> BlockingCluster:
        """This cluster with the calls for threads. Raises `closed` before the start."""
        from seafoam.blocking import Cluster as BlockingCluster

        return self._other_form(BlockingCluster)

    async def __aenter__(self) -> Self:
        """Start the cluster, unless it has been started."""
        if not self._is_started():
            await self.start()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Leave and close the cluster."""
        with left_to_parent():
            try:
                await self.leave()
            except SeafoamError as error:
                records.debug("leaving before close: %s", error)
            finally:
                await self.close()

    async def ready(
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
            await result(self._ready(min_members, valid, timeout))
        else:
            validity = self._ready(1, valid, timeout)
            await result(self._settled(timeout))
            await result(validity)

    async def leave(self, timeout: float | None = 5.0) -> None:
        """Announce to the other members that this node leaves. They report it as LEFT, not DEAD.

        Completes when enough members have acknowledged the announcement, or if no other member is
        reachable. Calls that read the state of the cluster work until `close`.

        Raises `timeout` if too few members acknowledged in time. The node no longer takes part in
        the cluster in this case either.
        """
        await result(self._leave(timeout))

    async def close(self) -> None:
        """Stop the node and release its sockets, timers and threads.

        This takes much less than a second, or up to two seconds if the disk of `state_dir` does not
        respond. Subscriptions end with a ClosedEvent. Callbacks still get the events that are
        waiting, for at most one second, and no call starts afterwards.

        Without an earlier `leave`, the other members report this node as DEAD. Can be called more
        than once.
        """
        pending = self._close()
        if pending is not None:
            await result(pending)
            await _last_calls(self._installed or ())

    async def join(self, addresses: Sequence[str], timeout: float | None = 5.0) -> Joined:
        """Contact addresses at once, and return who answered and why others did not.

        Waits until each address has answered or failed, or for `timeout` seconds; None waits
        without a limit. An address is written as for `add_node`. A host name counts as reached as
        soon as one of its addresses answers. The address of this node itself is left out.

        An address that did not answer is listed in `failures`, which is not an error, and is not
        contacted again.

        Raises `invalid_address` if a text is not an address, `invalid_config` for more than 256
        addresses, and `busy` if other calls are contacting too many. Nobody was contacted then.
        """
        joined: Joined = await result(self._join(addresses, timeout))
        return joined

    async def ping_node(self, node: Node | str) -> float:
        """Ping a node and return the round-trip time in milliseconds.

        `node` is a member (its name, its address or a Node), or the address of a node that is not a
        member.

        Raises `timeout` after two seconds, `unknown_node` if `node` is neither a member nor an
        address, `resolve_failed` and `busy`.
        """
        millis: float = await result(self._ping_node(node))
        return millis

    @overload
    def broadcast(self, bytes: Payload) -> str: ...
    @overload
    def broadcast(self, bytes: Payload, *, receipt: Literal[False]) -> str: ...
    @overload
    def broadcast(
        self, bytes: Payload, *, receipt: Literal[True], timeout: float | None = 5.0
    ) -> Coroutine[Any, Any, Receipt]: ...
    def broadcast(
        self, bytes: Payload, *, receipt: bool = False, timeout: float | None = 5.0
    ) -> str | Coroutine[Any, Any, Receipt]:
        """Send a payload to every other healthy member and return the label of the broadcast.

        Each member receives the broadcast at most once, as a BroadcastEvent. Members that join
        later do not receive it. Broadcasts can arrive out of order. The label is `ip:port:index`.

        With `receipt`, the call returns a coroutine that waits for the receipt, as
        `broadcast_with_receipt` does. `timeout` has no effect without `receipt`.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes`, and `busy` if the
        queue is full. Nothing was sent then.
        """
        if receipt:
            return self.broadcast_with_receipt(bytes, timeout)
        return super().broadcast(bytes)

    async def broadcast_with_receipt(self, bytes: Payload, timeout: float | None = 5.0) -> Receipt:
        """Send a broadcast, and wait until every member has confirmed it, has died or has left.

        Only members that are healthy at the time of the call count. The wait ends after `timeout`
        seconds at the latest; None waits without a limit. The receipt lists the members that
        confirmed the broadcast and those that did not. Missing confirmations are not an error.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes`, and `busy` if the
        queue is full or 64 receipts are pending.
        """
        receipt: Receipt = await result(self._broadcast_with_receipt(bytes, timeout))
        return receipt

    async def send(self, node: Node | str, bytes: Payload) -> None:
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
        await result(self._send(node, bytes))

    async def resign(self) -> None:
        """Give up the lead. This node does not lead from the moment of the call.

        Completes when a majority of the lighthouses (voters) has confirmed it, so that another node
        can be elected at once. Raises `not_leader`.
        """
        await result(self._resign())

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

    async def transfer_leadership(self, node: Node | str) -> None:
        """Hand the lead over to another node. Completes when that node leads.

        Raises `not_leader`, `unknown_node`, and `invalid_config` if the node is not alive or not
        eligible. Raises `timeout` if the node did not become the leader within three seconds. In
        this case, this node no longer leads either, and a new election follows.
        """
        await result(self._transfer_leadership(node))

    def leadership(self, *, job: str | None = None, resign: bool = True) -> Leadership:
        """Run a block while this node leads: `async with cluster.leadership() as tenure:`.

        The block is entered when this node leads, at once if it leads already. A tenure is one
        period of leadership. When it ends, the task of the block is cancelled at its current
        `await`, as `asyncio.timeout` does, and LeadershipLost is raised at the end of the block. At
        the end of the block, this node gives up the lead, unless `resign` is false.

        Code that does not await is not interrupted. It can check `tenure.held()`. To be safe from
        former leaders, send `tenure.term` with each write and let the store reject lower terms.

        With `job`, the block runs while this node leads the job with that name: 1 to 64 letters,
        digits and `._:/@-`. At most one node leads each job, independently of other jobs and of the
        lead of the cluster. Another node can begin as soon as the block has ended.

        Entering the block raises `not_valid` at once if this node can never lead, `invalid_config`
        if the name of the job is not accepted, `busy` if 1024 calls are waiting or this node has
        too many jobs, and `closed`.
        """
        return Leadership(self, resign, job)

    async def claim(
        self, name: str, *, remember: float | None = None, timeout: float | None = 30.0
    ) -> bool:
        """Claim a name of 1 to 1024 bytes. Return True to the first caller in the cluster only.

        If this call wins, the name stays claimed for `remember` seconds: 1 s to 3650 days, by
        default 35 days. Two calls in one process are two callers. `timeout` is in seconds; None
        waits without a limit.

        With lighthouses, a majority of them decides. Without them, the healthy members decide, and
        each side of a network partition can have a winner. The name stays claimed if the winner
        crashes. A call that is cancelled can still win, although no caller gets True.

        Raises `timeout`, `invalid_config` for a name or a time that is not accepted, and `busy` if
        too many claims are remembered or undecided. The call has not won then, and can be repeated.
        """
        won: bool = await result(self._claim(name, remember, timeout))
        return won

    def events(
        self, kinds: Kinds | None = None, capacity: int | None = None, initial: bool = False
    ) -> Events:
        """Open a subscription to the events that follow.

        `kinds` selects the kinds of events; LAGGED and CLOSED are always included. `capacity` is
        the number of events that can wait, by default the configured `event_capacity`. With
        `initial`, the subscription begins with the present members, as STATUS events from UNKNOWN,
        the leader and the validity.

        A subscription that is opened before the start receives every event.

        Raises `invalid_config` if `capacity` is not in the range 1 to 1048576, and `busy` if 1024
        subscriptions are open.
        """
        return Events(self._subscribe(kinds, capacity, initial))

    def on_event(
        self, callback: Callable[[Event], object], kinds: Kinds | None = None
    ) -> CallbackHandle:
        """Call `callback(event)` for each event of these kinds, on the thread of the running loop.

        If the cluster has not started, the callback is installed at the start and runs on the loop
        that starts the cluster.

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
        hub = running_hub()
        _begin(hub, self._subscribe(kinds, None, False), handle)
        if self._installed is None:
            self._installed = weakref.WeakSet()
        self._installed.add(handle)

    def on_status(self, callback: Callable[[Node, NodeStatus], object]) -> CallbackHandle:
        """Call `callback(node, status)` on the loop's thread when the status of a node changes.

        Otherwise like `on_event`.
        """
        return self.on_event(_callbacks.status_call(callback), _callbacks.STATUS)

    def on_broadcast(self, callback: Callable[[Node, bytes], object]) -> CallbackHandle:
        """Call `callback(origin, bytes)` on the loop's thread for each broadcast.

        Otherwise like `on_event`.
        """
        return self.on_event(_callbacks.broadcast_call(callback), _callbacks.BROADCAST)


Cluster.__module__ = "seafoam"


def _begin(hub: LoopHub, subscription: Subscription, handle: CallbackHandle) -> None:
    loop = asyncio.get_running_loop()
    handle.begin(subscription, lambda _: hub.discard(token))

    def turn() -> None:
        if handle.turn():
            loop.call_soon(turn)

    # The hub serves all subscriptions of the loop, so the program's code runs in a separate step.
    token = hub.add(lambda: loop.call_soon(turn))
    subscription.wake(hub.native, token)


async def _last_calls(installed: Iterable[CallbackHandle]) -> None:
    """Let callbacks process their waiting events, for a limited time. No call starts afterwards."""
    handles = list(installed)
    deadline = time.monotonic() + _callbacks.JOIN_SECONDS
    try:
        # The callbacks can belong to other loops, so an asyncio.Event does not work here.
        while not all(handle.ended for handle in handles) and time.monotonic() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(_LOOK_AGAIN_SECONDS)
    finally:
        for handle in handles:
            handle.detach()
