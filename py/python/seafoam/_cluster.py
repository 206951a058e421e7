"""The cluster for asyncio."""

from __future__ import annotations

import asyncio
import time
import weakref
from collections.abc import Callable, Coroutine, Iterable, Sequence
from contextlib import nullcontext
from datetime import datetime
from functools import cached_property, partial
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar, overload

from seafoam import _callbacks, _exit, _runs_asyncio
from seafoam._arguments import Kinds, Payload
from seafoam._callbacks import CallbackHandle, EarlyCallbacks
from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError
from seafoam._events import Events
from seafoam._forked import left_to_parent
from seafoam._group_asyncio import Group
from seafoam._keyring_asyncio import Keyring
from seafoam._leadership import Leadership
from seafoam._locks import HoldTimes
from seafoam._locks_asyncio import Lock, Locking, acquire
from seafoam._log import OwnLogger, records
from seafoam._loop import LoopHub, result, running_hub
from seafoam._map_asyncio import Map
from seafoam._native import Joined, NativeMap, NativeRunner, Node, Receipt, Subscription, list_tasks
from seafoam._options import LiveSetters
from seafoam._runs import Overlap, timestamp
from seafoam._runs_asyncio import Worker
from seafoam._words import NodeStatus

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from seafoam import Event
    from seafoam._options import Options
    from seafoam._task_records import TaskRecord
    from seafoam.blocking import Cluster as BlockingCluster

# Interval at which closing checks whether all callbacks have ended.
_LOOK_AGAIN_SECONDS = 0.001

C = TypeVar("C", bound="Cluster")
C_co = TypeVar("C_co", bound="Cluster", covariant=True)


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
                """Start a node, which listens immediately and joins the cluster in the background.

                An unreachable seed is not an error: the node keeps trying to reach it. Use `ready`
                to wait for other members.

                Note: A second start raises `busy`.

                Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`;
                `resolve_failed` if `advertise_address` cannot be resolved. On failure, nothing is
                left running.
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
                if not self._defer_close():
                    await self.close()

    async def ready(
        self,
        min_members: int | None = None,
        *,
        valid: bool = False,
        timeout: Duration | None = 30.0,
    ) -> None:
        """Wait until the cluster has `min_members` healthy members, including this node.

        With `valid`, the call also waits until this node has a quorum (see `is_valid`).

        The call then waits up to 1 s until the members know this node. After the call has returned,
        each broadcast arrives or a LaggedEvent follows.

        `timeout` is in seconds; None waits without a limit.

        Note: Without a number, it waits until the other members are found, or it is clear that
        there are none.

        Raises `timeout`, with the number of members, the missing voters and the state of each seed
        in the message; `not_valid`, immediately, if `valid` is set and the configuration does not
        allow a quorum.
        """
        timeout = to_seconds("timeout", timeout)
        await result(self._ready(min_members, valid, timeout))

    async def leave(self, timeout: Duration | None = 5.0) -> None:
        """Announce that this node leaves, so that members do not report it as dead.

        The node first ends its tenures and removes its keys. Its leadership, jobs and exclusive
        keys move when the application has stopped that work, or after `work_timeout_millis` with a
        warning. Groups and locks remain usable until then, except a group that this work serves
        without ever checking its tenure. The timeout begins after that.

        The node delivers its broadcasts and messages as far as the timeout allows, and logs a
        warning about the rest. The call completes when enough members have acknowledged the
        announcement, or if no other member is reachable. It is safe to call it again. Read-only
        calls work until `close`.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if too few members acknowledged in time, or, with the recommended
        `defaults`, if members lack messages of a group: the node has left nevertheless.
        """
        timeout = to_seconds("timeout", timeout)
        self._work.before_leave()
        await result(self._leave(timeout))

    async def close(self) -> None:
        """Stop the node and release its sockets, timers and threads.

        Without an earlier `leave`, the other members report the node as DEAD. A leave that is in
        progress has another 500 ms to reach them, and broadcasts that followed the leave are
        delivered in the same time. The call does not wait for the application's work, which has
        only the rest of its lease to stop.

        Closing takes much less than a second, or up to 2 s if the disk of `state_dir` does not
        respond. Waiting and later calls fail with `closed`, and subscriptions end with a
        ClosedEvent. Callbacks have up to 1 s to handle the waiting events, and are not called
        afterwards. It is safe to call it again, and from a callback.
        """
        pending = self._close()
        if pending is not None:
            await result(pending)
            await _last_calls(self._installed or ())

    async def join(self, addresses: Sequence[str], timeout: Duration | None = 5.0) -> Joined:
        """Contact addresses once, and return the members that responded and the failures.

        The call waits until each address has responded or failed, or until the timeout. An address
        is written as for `add_node`. A host name counts as reached as soon as one of its addresses
        responds. The address of this node is left out, so all nodes can have the same list.

        An address that did not respond is listed with the reason, and is not contacted again. Use
        `add_node` or `initial_hosts` for nodes that may start later.

        A node that has left cannot join again, so the call fails: close the cluster and start a new
        one.

        `timeout` is in seconds; None waits without a limit.

        Raises `invalid_address` if a text is not an address; `invalid_config` for more than 256
        addresses; `busy` if other calls are contacting too many addresses. No address was contacted
        in these cases.
        """
        timeout = to_seconds("timeout", timeout)
        joined: Joined = await result(self._join(addresses, timeout))
        return joined

    # Wrappers: generated by `make bless`.
    async def ping_node(self, node: Node | str) -> float:
        """Ping a node and return the round-trip time.

        The node can be a member, or the address of a node that is not a member.

        The argument `node` is a name, an address or a Node. The result is in milliseconds.

        Raises `timeout` after 2 s without a response; `unknown_node` if `node` is neither a member
        nor an address; `resolve_failed`, `busy`.
        """
        value: float = await result(self._ping_node(node))
        return value

    async def resign(self) -> None:
        """Give up the lead.

        This node does not lead from the moment of the call. The call completes when the arbiter or
        a majority of the voters has confirmed the resignation, so that another node can be elected
        immediately.

        The lead moves when the leader's work has stopped. With the recommended `defaults`, that
        work has `work_timeout_millis`. Otherwise it has 1 s with the default lease, or 2 s on
        Kubernetes.

        Raises `not_leader`.
        """
        await result(self._resign())

    async def transfer_leadership(self, node: Node | str) -> None:
        """Hand the lead over to another node, and wait until that node leads.

        The leader's work stops first, as in `resign`.

        The argument `node` is a name, an address or a Node.

        Raises `not_leader`, `unknown_node`; `invalid_config` if the node is not alive or not
        eligible; `timeout` if the node did not become the leader within 3 s. After a timeout, this
        node no longer leads either, and a new election follows.
        """
        await result(self._transfer_leadership(node))

    async def send(self, node: Node | str, bytes: Payload) -> None:
        """Send up to 64 KiB to one node, and wait for its acknowledgement.

        The node can be a member, or the address of a node that is not a member yet. It receives the
        payload at most once, as a MessageEvent.

        The message is retransmitted for 5 s, or until the node is dead or has left. Messages can
        arrive out of order. If the receiving application reads too slowly, its queue can still drop
        the message and report a LaggedEvent.

        The argument `node` is a name, an address or a Node.

        Raises `payload_too_large`, `unknown_node`, `resolve_failed`; `busy` if too many messages
        are waiting; `timeout` if the message was not acknowledged, although the node may have
        received it.
        """
        await result(self._send(node, bytes))

    # End of wrappers.

    @overload
    def broadcast(self, bytes: Payload) -> str: ...
    @overload
    def broadcast(self, bytes: Payload, *, receipt: Literal[False]) -> str: ...
    @overload
    def broadcast(
        self, bytes: Payload, *, receipt: Literal[True], timeout: Duration | None = 5.0
    ) -> Coroutine[Any, Any, Receipt]: ...
    def broadcast(
        self, bytes: Payload, *, receipt: bool = False, timeout: Duration | None = 5.0
    ) -> str | Coroutine[Any, Any, Receipt]:
        """Send a short payload to every other healthy member, and return its label.

        The label is `ip:port:index`, and is unique until this node restarts. The call does not wait
        for the network.

        Each member receives the broadcast at most once, as a BroadcastEvent. Members that join
        later do not receive it. Broadcasts can arrive out of order; the index in the event shows
        the order in which they were sent.

        Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
        frequent payloads, use `send` or `group`.

        Note: With `receipt`, the call returns a coroutine that waits for the receipt, as
        `broadcast_with_receipt` does. `timeout` has no effect without `receipt`.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes` (256 by default,
        1024 at most); `busy` if the queue is full. On failure, nothing was sent.
        """
        if receipt:
            return self.broadcast_with_receipt(bytes, timeout)
        return super().broadcast(bytes)

    async def broadcast_with_receipt(
        self, bytes: Payload, timeout: Duration | None = 5.0
    ) -> Receipt:
        """Send a broadcast, and return which members confirmed it and which did not.

        The call waits until every member has confirmed the broadcast, has died or has left, or
        until the timeout. Only members that are healthy at the time of the call count. The node
        retransmits the payload directly to members that have not confirmed it. A missing
        confirmation is not an error, and the member may have received the broadcast nevertheless.

        `timeout` is in seconds; None waits without a limit.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes`; `busy` if the queue
        is full or 64 receipts are pending. On failure, nothing was sent.
        """
        timeout = to_seconds("timeout", timeout)
        receipt: Receipt = await result(self._broadcast_with_receipt(bytes, timeout))
        return receipt

    def group(self, name: str, shares_state: bool = False, *, reads: bool = True) -> Group:
        """Join a group, whose members exchange ordered messages and requests.

        The name has 1 to 64 letters, digits and `._:/@-`. A node can be in 1024 groups.

        With `shares_state`, this application must reply to each StateEvent, by which it exchanges
        its state with other members: when it joins, after a network partition, and once a minute.
        If `reads` is false, the application only sends: members send it nothing and do not wait for
        it, and it owns no keys.

        Note: With `shares_state`, `Group.serve` replies, and needs the functions `state` and
        `merge`.

        Raises `invalid_config` for a name that is not accepted; `conflict` if this node is already
        in the group; `busy` if this node is in too many groups.
        """
        return Group(name, self._group(name, shares_state, reads), self._work)

    def map(
        self,
        name: str,
        *,
        max_bytes: int | None = None,
        evict: bool = False,
        copy: bool = True,
        lease: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Map:
        """Open a map that all members share.

        The name has 1 to 64 letters, digits and `._:/@-`. A node can open 64 maps, and each of them
        repeatedly. A map stays open until the cluster closes.

        Raises `invalid_config` for a name or option that is not accepted; `conflict` if this node
        has opened the map with other options, apart from the timeout; `not_valid` if the cluster
        can span hosts but has no arbiter or voters; `not_available` if the node runs without peers;
        `busy` if too many maps are open.
        """
        lease, timeout = to_seconds("lease", lease), to_seconds("timeout", timeout)
        return Map(NativeMap(self, name, max_bytes, evict, copy, lease, timeout))

    def keyring(self) -> Keyring:
        """Return the keys that encrypt the traffic of this cluster."""
        return Keyring(self._keyring())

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
        block = Leadership(self, resign, job)
        self._work.add(block)
        return block

    async def claim(
        self, name: str, *, remember: Duration | None = None, timeout: Duration | None = 30.0
    ) -> bool:
        """Claim a name, which only the first caller in the cluster wins.

        The name has 1 to 1024 bytes. The result is true for the winner, and false for all other
        callers while the claim is remembered, by default for 35 days. `remember` sets that time,
        1 s to 3650 days, if this call wins. Two calls in one process are two callers.

        The arbiter decides, or a majority of the voters. Without either, the healthy members
        decide, and each side of a network partition can have a winner.

        The name stays claimed if the winner crashes. A call that is abandoned can still win,
        although no caller gets true.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout`; `invalid_config` for a name or a time that is not accepted; `busy` if too
        many claims are remembered or undecided; `not_valid` if a container needs `arbiter`. In
        these cases the call has not won, and can be retried.
        """
        remember = to_seconds("remember", remember)
        timeout = to_seconds("timeout", timeout)
        won: bool = await result(self._claim(name, remember, timeout))
        return won

    async def run_task(
        self,
        name: str,
        scheduled: datetime | float | None,
        function: _runs_asyncio.Function,
        *,
        grace: Duration = 60.0,
        retries: int = 0,
        overlap: Overlap = "wait",
        lease: Duration | None = None,
    ) -> bool:
        """Run one occurrence of a scheduled task in one process of the cluster.

        Call it in every process with the same name, of 1 to 100 bytes, and the same scheduled time.
        The result is true if the function has succeeded in this process, and false if it did not
        run here.

        The run starts within a grace period after the scheduled time, by default 60 s, or is
        recorded as missed. By default, it waits for an earlier run of the task to end. With
        retries, a run that fails or whose process is lost starts again, in another process if one
        is waiting. The call then lasts until no retry is left to do. If the last attempt in this
        process has failed, so does the call.

        A run holds a lease, and must stop when that is lost. `leave` waits for runs in progress.

        Note: `scheduled` is an aware datetime, a timestamp, or None for an extra run. `grace` and
        `lease` are in seconds. `overlap` can also be "skip" or "allow".
        `function(run)` is cancelled if the lease is lost, which raises LeadershipLost.

        Raises `timeout` if nothing could be decided within the grace period; `invalid_config` for
        an argument that is not accepted; `busy` if there are too many tasks or open calls;
        `not_valid` if the members that store the task are too old, or a container needs `arbiter`.
        """
        options = (to_seconds("grace", grace), retries, overlap, to_seconds("lease", lease))
        runner = NativeRunner.task(self, name, timestamp(scheduled), options)
        return await _runs_asyncio.drive(runner, partial(_runs_asyncio.call_while_held, function))

    async def tasks(self) -> list[TaskRecord]:
        """Return what the cluster has recorded about its tasks, sorted by name.

        Raises `timeout` if the arbiter or too many voters do not respond; `busy` if too many such
        calls are waiting.
        """
        from seafoam._task_records import task_record  # dataclasses is slow to import

        return [task_record(fields) for fields in await result(list_tasks(self))]

    def lock(
        self,
        name: str,
        *,
        timeout: Duration | None = None,
        lease: Duration | None = None,
        at_least: Duration = 0.0,
        at_most: Duration | None = None,
    ) -> Locking:
        """Wait for a lock, and hold it while a block of code runs.

        The block runs only with the lock. If the lock is lost, the block is told to stop, and the
        call fails even if the block has completed. Waiting nodes take turns, so no caller starves.

        By default, the call waits without limit, also during an outage. It fails after 30 s if
        PostgreSQL or its pooler is up, but does not serve this node. The lock is not reentrant.
        Names, leases and hold times are those of `try_lock`.

        Note: Write `async with cluster.lock(name) as lock:`. A loss cancels the block, which then
        raises LockLost. Call blocking code with `lock.to_thread`, not with `asyncio.to_thread`.

        Raises `not_leader` if the lock was lost before the block ended; `timeout` if the lock was
        not acquired in time; `invalid_config` for an argument that is not accepted; `busy` if there
        are too many open calls; `not_valid` if the members that store the lock are too old, or a
        container needs `arbiter`.
        """
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        wait = to_seconds("timeout", timeout)
        return Locking(lambda: NativeRunner.waiting_lock(self, name, times, wait))

    async def try_lock(
        self,
        name: str,
        *,
        at_least: Duration = 0.0,
        at_most: Duration | None = None,
        lease: Duration | None = None,
        timeout: Duration | None = 5.0,
    ) -> Lock:
        """Acquire a lock if it is free, without waiting for its holder.

        If the lock is held, the result names the member that holds it. The name of a lock has 1 to
        1024 bytes. A lock excludes all other calls, including those of this process. It has a
        lease, which is renewed until the lock is released, and expires if the process dies.

        With a minimum hold time, the lock stays held for that long even if it is released or its
        process exits. With a maximum hold time, it has no lease: it outlives its process, and
        expires after that time.

        Note: The result is true if the lock was acquired. `at_least` and `at_most` are the hold
        times in seconds.

        Raises `timeout` if nothing could be decided in time, by default 5 s; `invalid_config` for
        an argument that is not accepted; `busy` if there are too many locks or open calls;
        `not_valid` if the members that store the lock are too old, or a container needs `arbiter`.
        In these cases the lock was not acquired.
        """
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        return await acquire(NativeRunner.lock(self, name, times, to_seconds("timeout", timeout)))

    def run_as_leader(
        self,
        function: _runs_asyncio.Function,
        *,
        job: str | None = None,
        progress_timeout: Duration | None = None,
    ) -> Worker:
        """Run a function whenever this node leads the cluster or a job.

        If the function fails, the error is logged and the node gives up the lead. It takes part
        again after 1 s, which doubles up to 60 s with each failure in a row. If the function
        returns, the same happens after 1 s. The function must stop when its tenure ends, and
        `leave` waits for that.

        With a progress timeout, the function must report progress at least that often. Otherwise it
        is told to stop, and the node gives up the lead even if the function hangs: 1 to 3.3 s later
        with the default leases.

        Note: The call returns immediately, and `function(run)` runs in a task, which is cancelled
        when the tenure ends. `progress_timeout` is in seconds.

        Raises `not_valid`, immediately, if this node can never lead; `invalid_config` for an
        argument that is not accepted.
        """
        progress_timeout = to_seconds("progress_timeout", progress_timeout)
        return Worker(NativeRunner.leader(self, job, progress_timeout), function)

    def events(
        self, kinds: Kinds | None = None, capacity: int | None = None, initial: bool = False
    ) -> Events:
        """Open a subscription to the events that follow.

        `kinds` selects the kinds of events, by default all. Every subscription also receives a
        LaggedEvent for its own losses, and the ClosedEvent. `capacity` is the size of its queue in
        events, by default `event_capacity`. With `initial`, the subscription begins with the
        current members (as changes from UNKNOWN), the leader and the quorum, and continues without
        a gap.

        The first subscription to broadcasts or messages also receives those that arrived earlier,
        until 60 s after the start. To receive every event, subscribe before the start.

        Raises `invalid_config` if the capacity is not 1 to 1,048,576; `busy` if 1024 subscriptions
        are open.
        """
        return Events(self._subscribe(kinds, capacity, initial))

    def on_event(
        self,
        callback: Callable[[Event], object],
        kinds: Kinds | None = None,
        *,
        initial: bool = False,
    ) -> CallbackHandle:
        """Call a function for each event of the selected kinds.

        The function gets one event at a time, and can make any call of the cluster. The returned
        handle removes the callback. With `initial`, the first calls describe the present state,
        including the local node, as in `events`.

        The callbacks of a cluster get events in one order, unless one is slow. If a callback misses
        events and has not selected the LaggedEvent, each callback and subscription that has
        selected it gets one. Without any, the loss is logged.

        Note: `callback(event)` runs on the thread of the running loop, or before the start on the
        loop that starts the cluster. If it raises, the exception is logged or passed to the
        argument `on_callback_error` of the constructor, and the function stays installed. A
        coroutine function raises TypeError.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        _callbacks.plain_function(callback)
        handle = CallbackHandle(callback, self._on_callback_error())
        if self._is_started():
            self._install(handle, kinds, initial)
        else:
            self._early = self._early or EarlyCallbacks(self._install)
            self._early.add(handle, self._kinds(kinds), initial)
        return handle

    def _install(self, handle: CallbackHandle, kinds: Kinds | None, initial: bool) -> None:
        hub = running_hub()
        _begin(hub, self._subscribe(kinds, None, initial), handle)
        if self._installed is None:
            self._installed = weakref.WeakSet()
        self._installed.add(handle)

    def on_status(
        self, callback: Callable[[Node, NodeStatus], object], *, initial: bool = False
    ) -> CallbackHandle:
        """Call a function at each change of a node's status.

        The function gets the node and its new status. Otherwise it works like `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.status_call(callback), _callbacks.STATUS, initial=initial)

    def on_broadcast(self, callback: Callable[[Node, bytes], object]) -> CallbackHandle:
        """Call a function for each broadcast of another member.

        The function gets the sender and the payload. Otherwise it works like `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.broadcast_call(callback), _callbacks.BROADCAST)


Cluster.__module__ = "seafoam"


def _begin(hub: LoopHub, subscription: Subscription, handle: CallbackHandle) -> None:
    loop = asyncio.get_running_loop()
    handle.begin(subscription, lambda _: hub.discard(token))

    def turn() -> None:
        try:
            if handle.turn():
                loop.call_soon(turn)
        except asyncio.CancelledError:
            loop.call_soon(turn)  # nothing wakes a callback that has waiting events
            raise

    # The hub serves all subscriptions of the loop, so the program's code runs in a separate step.
    token = hub.add(lambda _: loop.call_soon(turn))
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
