"""The cluster for threads.

It has the same calls as `seafoam.Cluster`, but calls that wait block their thread. Ctrl-C ends
every wait of the main thread within 200 ms.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Sequence
from contextlib import nullcontext
from datetime import datetime
from functools import cached_property
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypeVar, overload

from seafoam import _callbacks, _exit, _runs_blocking
from seafoam._callbacks import JOIN_SECONDS, CallbackHandle, EarlyCallbacks
from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._forked import left_to_parent
from seafoam._group_blocking import Group
from seafoam._keyring_blocking import Keyring
from seafoam._locks import HoldTimes
from seafoam._locks_blocking import Lock, Locking, acquire
from seafoam._log import OwnLogger, records
from seafoam._map_blocking import Map, MapWatch
from seafoam._native import (
    ClusterBase,
    Events,
    Joined,
    NativeMap,
    NativeRunner,
    Node,
    Receipt,
    Subscription,
    WakeHub,
    list_tasks,
)
from seafoam._options import LiveSetters
from seafoam._runs import Overlap, timestamp
from seafoam._runs_blocking import Run, Worker
from seafoam._tenure import Standing, role_of
from seafoam._words import EventKind, NodeStatus

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from seafoam import Event
    from seafoam._cluster import Cluster as AsyncCluster
    from seafoam._options import Options
    from seafoam._task_records import TaskRecord

__all__ = [
    "CallbackHandle",
    "Cluster",
    "Events",
    "Group",
    "Keyring",
    "Leadership",
    "Lock",
    "Locking",
    "Map",
    "MapWatch",
    "Run",
    "Tenure",
    "Worker",
]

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
                """Start a node, which listens immediately and joins the cluster in the background.

                An unreachable seed is not an error: the node keeps trying to reach it. Use `ready`
                to wait for other members.

                Note: A second start raises `busy`.

                Raises `invalid_config`, `key_required`, `address_in_use`, `invalid_address`;
                `resolve_failed` if `advertise_address` cannot be resolved. On failure, nothing is
                left running.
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

    def close(self) -> None:
        """Stop the node and release its sockets, timers and threads.

        Without an earlier `leave`, the other members report the node as DEAD. A leave that is in
        progress has another 500 ms to reach them. The call does not wait for the application's
        work, which has only the rest of its lease to stop.

        Closing takes much less than a second, or up to 2 s if the disk of `state_dir` does not
        respond. Waiting and later calls fail with `closed`, and subscriptions end with a
        ClosedEvent. Callbacks have up to 1 s to handle the waiting events, and are not called
        afterwards. It is safe to call it again, and from a callback.
        """
        pending = self._close()
        if pending is not None:
            pending.wait()
        if self._dispatcher is not None:
            self._dispatcher.join()

    @overload
    def broadcast(self, bytes: Payload) -> str: ...
    @overload
    def broadcast(self, bytes: Payload, *, receipt: Literal[False]) -> str: ...
    @overload
    def broadcast(
        self, bytes: Payload, *, receipt: Literal[True], timeout: Duration | None = 5.0
    ) -> Receipt: ...
    def broadcast(
        self, bytes: Payload, *, receipt: bool = False, timeout: Duration | None = 5.0
    ) -> str | Receipt:
        """Send a short payload to every other healthy member, and return its label.

        The label is `ip:port:index`, and is unique until this node restarts. The call does not wait
        for the network.

        Each member receives the broadcast at most once, as a BroadcastEvent. Members that join
        later do not receive it. Broadcasts can arrive out of order; the index in the event shows
        the order in which they were sent.

        Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
        frequent payloads, use `send` or `group`.

        Note: With `receipt`, the call waits and returns the receipt, as `broadcast_with_receipt`
        does. `timeout` has no effect without `receipt`.

        Raises `payload_too_large` if the payload exceeds `max_broadcast_bytes` (256 by default,
        1024 at most); `busy` if the queue is full. On failure, nothing was sent.
        """
        if receipt:
            return self.broadcast_with_receipt(bytes, timeout)
        return super().broadcast(bytes)

    def leadership(
        self, *, job: str | None = None, timeout: Duration | None = None, resign: bool = True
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
        timeout = to_seconds("timeout", timeout)
        block = Leadership(self, timeout, resign, job)
        self._work.add(block)
        return block

    def run_task(
        self,
        name: str,
        scheduled: datetime | float | None,
        function: _runs_blocking.Function,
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
        `function(run)` runs on the calling thread, and cannot be interrupted.

        Raises `timeout` if nothing could be decided within the grace period; `invalid_config` for
        an argument that is not accepted; `busy` if there are too many tasks or open calls;
        `not_valid` if the members that store the task are too old, or a container needs `arbiter`.
        """
        options = (to_seconds("grace", grace), retries, overlap, to_seconds("lease", lease))
        _runs_blocking.plain(function)
        runner = NativeRunner.task(self, name, timestamp(scheduled), options)
        return _runs_blocking.drive(runner, function)

    def lock(
        self,
        name: str,
        *,
        timeout: Duration | None = None,
        lease: Duration | None = None,
        at_least: Duration = 0.0,
        at_most: Duration | None = None,
    ) -> Locking:
        """Wait for a lock, and holds it while a block of code runs.

        The block runs only with the lock. If the lock is lost, the block is told to stop, and the
        call fails even if the block has completed. Waiting nodes take turns, so no caller starves.

        By default, the call waits without limit, also during an outage. It fails after 30 s if
        PostgreSQL or its pooler is up, but does not serve this node. The lock is not reentrant.
        Names, leases and hold times are those of `try_lock`.

        Note: Write `with cluster.lock(name) as lock:`. A thread cannot be interrupted, so the block
        must check `lock.held()`, or call `lock.wait_lost`. After a loss, its end raises LockLost.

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

    def run_as_leader(
        self,
        function: _runs_blocking.Function,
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

        Note: The call returns immediately, and `function(run)` runs on a thread, which learns
        from `run` that the tenure ends. `progress_timeout` is in seconds.

        Raises `not_valid`, immediately, if this node can never lead; `invalid_config` for an
        argument that is not accepted.
        """
        progress_timeout = to_seconds("progress_timeout", progress_timeout)
        _runs_blocking.plain(function)
        return Worker(NativeRunner.leader(self, job, progress_timeout), function)

    def events(
        self,
        kinds: Kinds | None = None,
        capacity: int | None = None,
        initial: bool = False,
        timeout: Duration | None = None,
    ) -> Events:
        """Open a subscription to the events that follow.

        `kinds` selects the kinds of events, by default all. Every subscription also receives each
        LaggedEvent and the ClosedEvent. `capacity` is the size of its queue in events, by default
        `event_capacity`. With `initial`, the subscription begins with the current members (as
        changes from UNKNOWN), the leader and the quorum, and continues without a gap.

        The first subscription to broadcasts or messages also receives those that arrived earlier,
        until 60 s after the start. To receive every event, subscribe before the start.

        Note: An iteration raises `timeout` if no event arrives within `timeout` seconds. None waits
        without a limit.

        Raises `invalid_config` if the capacity is not 1 to 1,048,576; `busy` if 1024 subscriptions
        are open.
        """
        timeout = to_seconds("timeout", timeout)
        return self._subscribe_blocking(kinds, capacity, initial, timeout)

    def on_event(
        self, callback: Callable[[Event], object], kinds: Kinds | None = None
    ) -> CallbackHandle:
        """Call a function for each event of the selected kinds.

        The function gets one event at a time, and can make any call of the cluster. The returned
        handle removes the callback.

        Note: `callback(event)` runs on a thread that all callbacks share, from the start on. If it
        raises, the exception is logged or passed to the argument `on_callback_error` of the
        constructor, and the function stays installed. A coroutine function raises TypeError.

        Raises `busy` if too many subscriptions and callbacks are open.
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

    # Methods as for asyncio: generated by `make bless`.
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
        self,
        min_members: int | None = None,
        *,
        valid: bool = False,
        timeout: Duration | None = 30.0,
    ) -> None:
        """Wait until the cluster has `min_members` healthy members, including this node.

        With `valid`, the call also waits until this node has a quorum (see `is_valid`).

        The call then waits up to 1 s until the members know this node. From its return, each
        broadcast arrives or a LaggedEvent follows.

        `timeout` is in seconds; None waits without a limit.

        Note: Without a number, it waits until the other members are found, or it is clear that
        there are none.

        Raises `timeout`, with the number of members, the missing voters and the state of each seed
        in the message; `not_valid`, immediately, if `valid` is set and the configuration does not
        allow a quorum.
        """
        timeout = to_seconds("timeout", timeout)
        self._ready(min_members, valid, timeout).wait()

    def leave(self, timeout: Duration | None = 5.0) -> None:
        """Announce that this node leaves, so that members do not report it as dead.

        The node first ends its tenures and removes its keys. Its leadership, jobs and exclusive
        keys move when the application has stopped that work, or after `work_timeout_millis` with a
        warning. Groups and locks remain usable until then, but the node first leaves a group on
        whose events a thread of that work blocks. The timeout begins after that.

        The node delivers its broadcasts and messages as far as the timeout allows, and logs a
        warning about the rest. The call completes when enough members have acknowledged the
        announcement, or if no other member is reachable. It is safe to call it again. Read-only
        calls work until `close`.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if too few members acknowledged in time, or, with `defaults` 0.3, if
        members lack messages: the node has left nevertheless.
        """
        timeout = to_seconds("timeout", timeout)
        self._work.before_leave()
        self._leave(timeout).wait()

    def join(self, addresses: Sequence[str], timeout: Duration | None = 5.0) -> Joined:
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
        joined: Joined = self._join(addresses, timeout).wait()
        return joined

    def ping_node(self, node: Node | str) -> float:
        """Ping a node and return the round-trip time.

        The node can be a member, or the address of a node that is not a member.

        The argument `node` is a name, an address or a Node. The result is in milliseconds.

        Raises `timeout` after 2 s without a response; `unknown_node` if `node` is neither a member
        nor an address; `resolve_failed`, `busy`.
        """
        value: float = self._ping_node(node).wait()
        return value

    def resign(self) -> None:
        """Give up the lead.

        This node does not lead from the moment of the call. The call completes when the arbiter or
        a majority of the voters has confirmed the resignation, so that another node can be elected
        immediately.

        The lead moves when the leader's work has stopped. That work has 1 s with the default lease,
        or 2 s on Kubernetes. With the defaults of version 0.3, it has `work_timeout_millis`.

        Raises `not_leader`.
        """
        self._resign().wait()

    def transfer_leadership(self, node: Node | str) -> None:
        """Hand the lead over to another node, and wait until that node leads.

        The leader's work stops first, as in `resign`.

        The argument `node` is a name, an address or a Node.

        Raises `not_leader`, `unknown_node`; `invalid_config` if the node is not alive or not
        eligible; `timeout` if the node did not become the leader within 3 s. After a timeout, this
        node no longer leads either, and a new election follows.
        """
        self._transfer_leadership(node).wait()

    def send(self, node: Node | str, bytes: Payload) -> None:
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
        self._send(node, bytes).wait()

    def broadcast_with_receipt(self, bytes: Payload, timeout: Duration | None = 5.0) -> Receipt:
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
        receipt: Receipt = self._broadcast_with_receipt(bytes, timeout).wait()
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

    def claim(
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
        won: bool = self._claim(name, remember, timeout).wait()
        return won

    def tasks(self) -> list[TaskRecord]:
        """Return what the cluster has recorded about its tasks, sorted by name.

        Raises `timeout` if the arbiter or too many voters do not respond; `busy` if too many such
        calls are waiting.
        """
        from seafoam._task_records import task_record  # dataclasses is slow to import

        return [task_record(fields) for fields in list_tasks(self).wait()]

    def try_lock(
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
        return acquire(NativeRunner.lock(self, name, times, to_seconds("timeout", timeout)))

    def on_status(self, callback: Callable[[Node, NodeStatus], object]) -> CallbackHandle:
        """Call a function at each change of a node's status.

        The function gets the node and its new status. Otherwise it works like `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.status_call(callback), _callbacks.STATUS)

    def on_broadcast(self, callback: Callable[[Node, bytes], object]) -> CallbackHandle:
        """Call a function for each broadcast of another member.

        The function gets the sender and the payload. Otherwise it works like `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.broadcast_call(callback), _callbacks.BROADCAST)

    # End of methods as for asyncio.


class Tenure(Standing):
    """A tenure: one period of leadership of this node, with one term. For threads."""

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Wait until this tenure ends, at most `timeout` seconds. Return whether it has ended.

        None waits without a limit.
        """
        timeout = to_seconds("timeout", timeout)
        return self._role._deposed(self.term).wait_for(timeout) is not None

    def resign(self) -> None:
        """Give up the lead if this tenure has not ended. Later tenures are not affected.

        Another node can then begin at once. For the lead of the cluster, the call completes when a
        majority of the voters has confirmed it.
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
        self._thread = 0

    def __enter__(self) -> Tenure:
        """Wait until this node leads, and return the tenure."""
        if self._tenure is not None:
            raise RuntimeError("this block is entered already: call leadership() for another")
        role = role_of(self._cluster, self._job)
        done = role._elected(0).wait_for(self._timeout)
        if done is None:
            what = "come to lead" if self._job is None else f"get the job {self._job}"
            raise SeafoamTimeoutError(f"this node did not {what} within {self._timeout} s")
        self._tenure, self._thread = Tenure(role, done[0], self._job), threading.get_ident()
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
        elif tenure is not None:
            tenure._role._work_returned(tenure.term)

    def _skip_if_idle(self) -> None:
        # The library knows the threads of the system, but not greenlets.
        tenure = self._tenure
        if tenure is not None and self._thread == threading.get_ident() and _exit.has_greenlets():
            tenure._role._work_returned(tenure.term)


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
