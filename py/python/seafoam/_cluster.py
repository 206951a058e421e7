"""The cluster for asyncio."""

import asyncio
import time
import weakref
from collections.abc import Callable, Coroutine, Iterable, Sequence
from contextlib import nullcontext, suppress
from datetime import datetime
from functools import cached_property
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Protocol, Self, Unpack, overload

from seafoam import _callbacks, _exit, _runs_asyncio
from seafoam._arguments import Kinds, Payload
from seafoam._callbacks import CallbackHandle, EarlyCallbacks
from seafoam._callbacks_asyncio import LoopCallback
from seafoam._cancellation import shielded
from seafoam._duration import Duration, Forever, to_remember, to_seconds
from seafoam._errors import SeafoamError, SeafoamTimeoutError, has_succeeded
from seafoam._events import Events
from seafoam._forked import left_to_parent
from seafoam._group_asyncio import Group
from seafoam._keyring_asyncio import Keyring
from seafoam._leadership import Leadership
from seafoam._locks import HoldTimes
from seafoam._locks_asyncio import Lock, Locking, acquire
from seafoam._log import ErrorLog, OwnLogger, records
from seafoam._loop import result, running_hub
from seafoam._map_asyncio import Map
from seafoam._native import Joined, NativeMap, NativeRunner, Node, Receipt, list_tasks
from seafoam._options import LiveSetters, Options
from seafoam._runs import Overlap, timestamp
from seafoam._runs_asyncio import Worker
from seafoam._words import NodeStatus
lazy from seafoam import Event
lazy from seafoam._task_records import TaskRecord, task_record
lazy from seafoam.blocking import Cluster as BlockingCluster

# Interval at which closing checks whether all callbacks have ended.
_POLL_SECONDS = 0.001


class _StartNew[C: Cluster](Protocol):
    def __call__(self, **config: Unpack[Options]) -> Coroutine[Any, Any, C]:
        """Create a cluster with this configuration and start it."""


class _Start:
    """`await Cluster.start(**config)` creates and starts one, `await cluster.start()` starts it."""

    @overload
    def __get__[C: Cluster](self, instance: None, owner: type[C]) -> _StartNew[C]: ...
    @overload
    def __get__[C: Cluster](
        self, instance: C, owner: type[C]
    ) -> Callable[[], Coroutine[Any, Any, C]]: ...
    def __get__[C: Cluster](self, instance: C | None, owner: type[C]) -> object:
        if instance is not None:

            async def start() -> C:
                """Start a node, which listens immediately and joins the cluster in the background.

                It is not an error if a seed (an address in `initial_hosts`) is unreachable: the
                node keeps trying to reach it. Use `ready` to wait for other members.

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


async def _start[C: Cluster](cluster: C) -> C:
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
        """Leave and close the cluster.

        Raises `timeout` if messages were not delivered, unless `leave` has reported that or the
        block has raised.
        """
        with left_to_parent(), shielded():
            try:
                await self.leave()
            except SeafoamError as failure:
                records.debug("leaving before close: %s", failure)
            finally:
                # The exception of the block is the more important one.
                with nullcontext() if has_succeeded(error) else suppress(SeafoamTimeoutError):
                    await self.close()
            if has_succeeded(error):
                self._check_delivery()

    async def ready(
        self,
        min_members: int | None = None,
        *,
        valid: bool = False,
        timeout: Duration | None = 30.0,
    ) -> None:
        """Wait until the cluster has `min_members` healthy members, including this node.

        With `valid`, the call also waits until this node has a quorum (see `is_valid`). With a
        number below 2, it waits until this node has found the other members, or knows that there
        are none.

        Before it returns, the call waits up to 1 s for the other members to learn of this node.
        After it has returned, this node receives every broadcast, or a LaggedEvent reports that
        some are missing. After `leave`, the call fails with `closed`.

        `timeout` is in seconds; None waits without a limit.

        Note: Without a number, it waits until the other members are found, or it is clear that
        there are none.

        Raises `timeout`, whose message gives the number of members, the missing voters and the
        state of each seed (an address in `initial_hosts`); `conflict` if another running process
        has the name of this node, unless `wait_for_name` is set; `not_valid`, immediately, if
        `valid` is set and the configuration does not allow a quorum.
        """
        timeout = to_seconds("timeout", timeout)
        await result(self._ready(min_members, valid, timeout))

    async def leave(self, timeout: Duration | None = 5.0) -> None:
        """Announce that this node leaves, so that members do not report it as dead.

        The node first tells the application to stop its work: it ends its tenures (its periods as
        the leader of the cluster or of a job), and takes away the keys of work that groups have
        assigned to it. Its leadership, jobs and exclusive keys move to other nodes when the
        application has stopped that work. The call waits for the work, and for running tasks and
        locks, for up to `work_timeout_millis`, and then as long again for open requests. Its own
        timeout begins only after these waits. The exception is a timeout of 0: the call then does
        not wait for the work, and the node continues to leave in the background.

        Work has stopped only when its tenure, run or lock is given back, so do that before you make
        this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
        exclusive keys, task or lock of that work, and stays a member, until the work has ended or
        the process exits.

        Groups and locks remain usable while the node waits for the work.

        The node delivers its queued broadcasts and messages until the timeout expires, and logs a
        warning about any that remain. That includes those that wait for its first search for
        members. The call completes when enough members have acknowledged that this node leaves, or
        if no other member is reachable. It is safe to make this call more than once. Read-only
        calls work until `close`.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if too few members acknowledged the announcement in time; `timeout` if some
        members of a group have not received all of this node's messages; `timeout` if messages
        still wait because the node has not found its cluster; `timeout` if it has cut off a request
        whose caller still waited. After a timeout, the node has left nevertheless.
        """
        timeout = to_seconds("timeout", timeout)
        self._work.before_wait()
        await result(self._leave(timeout))

    async def close(self) -> None:
        """Deliver the queued messages, stops the node, and release its resources.

        The call waits up to 5 s until the healthy members have the messages, responses and
        broadcasts that this node has accepted. Without an earlier `leave`, the other members then
        report the node as DEAD. If a leave is still in progress, the node takes up to 500 ms more
        to announce it to the members. Broadcasts that were sent after the leave, and releases of
        locks that nobody has waited for, are delivered within the same 500 ms.

        The call does not wait for the application's work to stop. A node whose lead, job, exclusive
        key, task or lock is still in use keeps renewing it in the background, and leaves when that
        work has ended. Until then it keeps its port and `state_dir`, but never keeps the process
        from exiting.

        The rest takes much less than a second, or up to 2 s if the disk of `state_dir` does not
        respond. Calls that are still waiting, and all later calls, fail with `closed`.
        Subscriptions end with a ClosedEvent. Callbacks have up to 1 s to handle the events that are
        still queued, and are not called afterwards. It is safe to close the cluster more than once,
        and to close it from a callback.

        Raises `timeout` if messages were not delivered, unless `leave` has reported that. After a
        timeout, the cluster is closed nevertheless.
        """
        await self._stop(aborts=False)

    async def abort(self) -> None:
        """Stop the node as a crash would, for tests.

        The call does what `close` does, but drops the queued messages.
        """
        await self._stop(aborts=True)

    async def _stop(self, *, aborts: bool) -> None:
        pending = self._close(aborts)
        if pending is None:
            return
        try:
            await result(pending)
        except SeafoamTimeoutError:
            await _drain_callbacks(self._installed or ())
            raise
        await _drain_callbacks(self._installed or ())

    async def join(self, addresses: Sequence[str], timeout: Duration | None = 5.0) -> Joined:
        """Contact addresses once, and return the members that responded and the failures.

        The call waits until each address has responded or failed, or until the timeout. Addresses
        have the same format as in `add_node`. A host name counts as reached as soon as one of its
        addresses responds. The call skips this node's own address, so all nodes can pass the same
        list.

        If an address does not respond, the result lists it with the reason, and the node does not
        contact it again. Use `add_node` or `initial_hosts` for nodes that may start later.

        The call fails if this node has left the cluster, because such a node cannot join again. In
        that case, close the cluster and start a new one.

        It fails with `conflict` if another running process has the name of this node. With
        `wait_for_name`, the call first waits for that process to exit, until the timeout.

        `timeout` is in seconds; None waits without a limit.

        Raises `invalid_address` if an item of the list is not an address; `invalid_config` for more
        than 256 addresses; `busy` if other calls are contacting too many addresses. No address was
        contacted in these cases.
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

        This node stops leading as soon as the call is made. The call completes when the arbiter or
        a majority of the voters has confirmed the resignation, so that another node can be elected
        immediately.

        Another node takes over when the application has stopped the work that it did as the leader.
        The call waits up to `work_timeout_millis` for that.

        Raises `not_leader`; `timeout` if the work has not stopped in time, so that the lead moves
        only later.
        """
        self._work.before_wait(only_lead=True)
        await result(self._resign())

    async def transfer_leadership(self, node: Node | str) -> None:
        """Hand the lead over to another node, and wait until that node leads.

        As with `resign`, the work that the application does as the leader stops before the other
        node takes over.

        The argument `node` is a name, an address or a Node.

        Raises `not_leader`, `unknown_node`; `invalid_config` if the other node is not alive, or is
        not eligible to lead; `timeout` if the other node did not become the leader within 3 s.
        After a timeout, this node no longer leads either, and a new election follows.
        """
        self._work.before_wait(only_lead=True)
        await result(self._transfer_leadership(node))

    async def send(self, node: Node | str, bytes: Payload) -> None:
        """Send up to 64 KiB to one node, and wait for its acknowledgement.

        The node can be a member, or the address of a node that is not a member yet. That node
        receives the payload at most once, as a MessageEvent.

        An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has
        left. Messages can arrive out of order. If the receiving application reads too slowly, its
        event queue can drop even an acknowledged message, and that application then gets a
        LaggedEvent.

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

        The label identifies the broadcast. It has the form `ip:port:index`, and is unique until
        this node restarts. The call does not wait for the network. A new node queues the broadcast
        until it has found its cluster.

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
        until the timeout. The call considers only the members that are healthy when it begins. The
        node retransmits the payload directly to members that have not confirmed it. A missing
        confirmation is not an error, and the member may have received the broadcast nevertheless. A
        new node first waits until it has found its cluster.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if the node has not found its cluster in time; `payload_too_large` if the
        payload exceeds `max_broadcast_bytes`; `busy` if the queue is full, or if 64 broadcasts are
        already waiting for their receipts. On failure, nothing was sent, unless the error says that
        the broadcast is still queued.
        """
        timeout = to_seconds("timeout", timeout)
        receipt: Receipt = await result(self._broadcast_with_receipt(bytes, timeout))
        return receipt

    def group(
        self, name: str, shares_state: bool = False, *, reads: bool = True, weight: int = 1
    ) -> Group:
        """Join a group, whose members exchange ordered messages and requests.

        The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in
        up to 1024 groups.

        With `shares_state`, this application exchanges its state with other members when it joins,
        after a network partition, and once a minute; for that, it must reply to each StateEvent. If
        `reads` is false, the application only sends: the other members send it nothing and do not
        wait for it, and it is never chosen as the owner of a key. This node owns keys in proportion
        to `weight`, from 0 to 100 (see `Group.set_weight`).

        Note: With `shares_state`, `Group.serve` replies, and needs the functions `state` and
        `merge`.

        Raises `invalid_config` for a name that is not accepted, or if `cluster_name` is required;
        `not_valid` if the node runs in a container and needs the setting `arbiter` there;
        `conflict` if this node is already in the group; `busy` if this node is in too many groups.
        """
        native = self._group(name, shares_state, reads, weight)
        return Group(name, native, self._work, ErrorLog(self))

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

        The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open
        up to 64 maps, and can open the same map more than once. A map stays open until the cluster
        closes.

        Raises `invalid_config` for a name or option that is not accepted, or if `cluster_name` is
        required; `conflict` if this node has already opened the map with different options (only
        the timeout may differ); `not_valid` if no store or voters can decide; `not_available` if
        `peers_enabled` is false; `busy` if too many maps are open.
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
        return Leadership(self, resign, job)

    async def claim(
        self,
        name: str,
        *,
        remember: Duration | Forever | None = None,
        timeout: Duration | None = 30.0,
    ) -> bool:
        """Claim a name, which only the first caller in the cluster wins.

        The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
        callers for as long as the cluster remembers the claim. Two calls in one process count as
        two callers, so at most one of them wins.

        If this call wins, `remember` sets how long the claim is remembered: 1 s to 3650 days, or
        forever. It has no default. Choose forever if the work must never run again. Choose a time
        if you keep claiming new names, such as one for each order, because each remembered claim
        takes space in the store.

        A store or a majority of the voters decides which caller wins, and remembers that across
        restarts.

        The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
        can still win the name, and in that case no caller gets the result true.

        `timeout` is in seconds; None waits without a limit.

        Note: Forever is `remember="forever"`.

        Raises `timeout`; `invalid_config` for a name or a time that is missing or not accepted, or
        if `cluster_name` is required; `busy` if too many claims are remembered or undecided;
        `not_valid` if no store or voters can decide and remember; the message names the setting
        that is missing. In these cases the call has not won, and can be retried.
        """
        timeout = to_seconds("timeout", timeout)
        won: bool = await result(self._claim(name, to_remember(remember), timeout))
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

        Make this call in every process, with the same name and the same scheduled time. The name
        has 1 to 100 bytes. The result is true if the function has succeeded in this process, and
        false if it did not run here.

        The run must start within a grace period after the scheduled time, by default 60 s.
        Otherwise it is recorded as missed. By default, a run waits until any earlier run of the
        task has ended. With retries, a run starts again if it fails or its process is lost. The
        retry runs in another process if one is waiting. With retries, the call therefore keeps
        waiting until no further retry can be needed. The call fails if the last attempt that ran in
        this process has failed.

        A run holds a lease, and must stop if it loses that lease. A function that returns after it
        could see that it must stop has failed. If it stops early for a reason of its own, it must
        report a failure. `leave` waits for runs in progress.

        Note: `scheduled` is an aware datetime, a timestamp, or None for an extra run. `grace` and
        `lease` are in seconds. `overlap` can also be "skip" or "allow".
        `function(run)` is cancelled if the lease is lost, which raises LeadershipLost.

        Raises `not_leader` if the function was stopped in this process; `timeout` if the cluster
        could not decide within the grace period which process runs the task; `invalid_config` for
        an argument that is not accepted, or if `cluster_name` is required; `busy` if there are too
        many tasks, or too many calls in progress; `not_valid` if no store or voters can decide and
        remember, or if a later version of seafoam has stored the task in a form that this one
        cannot read.
        """
        options = (to_seconds("grace", grace), retries, overlap, to_seconds("lease", lease))
        runner = NativeRunner.task(self, name, timestamp(scheduled), options)
        return await _runs_asyncio.drive(self._work, runner, function)

    async def tasks(self) -> list[TaskRecord]:
        """Return what the cluster has recorded about its tasks, sorted by name.

        Raises `timeout` if the arbiter or too many voters do not respond; `busy` if too many such
        calls are waiting.
        """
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

        The block runs only if the lock was acquired. If the lock is lost while the block runs, the
        block is told to stop, and the call fails even if the block completes. Waiting nodes get the
        lock in turn.

        By default, the call waits without a time limit, even during an outage of the arbiter or the
        voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but
        does not serve this node's requests. The lock is not reentrant. The rules for names, leases
        and hold times are the same as for `try_lock`.

        Note: Write `async with cluster.lock(name) as lock:`. A loss cancels the block, which then
        raises LockLost. Call blocking code with `lock.to_thread`, not with `asyncio.to_thread`.

        Raises `not_leader` if the lock was lost before the block ended; `timeout` if the lock was
        not acquired in time; `invalid_config` for an argument that is not accepted, or if
        `cluster_name` is required; `busy` if too many calls are in progress; `not_valid` if no
        store or voters can decide, or if a later version of seafoam has stored the lock in a form
        that this one cannot read.
        """
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        wait = to_seconds("timeout", timeout)
        return Locking(self._work, lambda: NativeRunner.waiting_lock(self, name, times, wait))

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

        The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it,
        not even a call in the same process. The lock has a lease, which the node renews until the
        lock is released. If the process dies, the lease expires. If the lock was lost before its
        release, the release fails with `not_leader`.

        If you set a minimum hold time, the lock stays held for that long, even if it is released or
        its process exits. If you set a maximum hold time, the lock has no lease: it stays held even
        if its process exits, and expires after that time.

        Note: The result is true if the lock was acquired. Its `with` block is entered in either
        case, so the block must test it with `if lock:`, and otherwise ends with RuntimeError.
        `at_least` and `at_most` are the hold times in seconds.

        Raises `timeout` if the cluster could not decide in time (by default 5 s) whether this call
        gets the lock; `invalid_config` for an argument that is not accepted, or if `cluster_name`
        is required; `busy` if there are too many locks, or too many calls in progress; `not_valid`
        if no store or voters can decide, or if a later version of seafoam has stored the lock in a
        form that this one cannot read. In these cases the lock was not acquired.
        """
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        runner = NativeRunner.lock(self, name, times, to_seconds("timeout", timeout))
        return await acquire(self._work, runner)

    def run_as_leader(
        self,
        function: _runs_asyncio.Function,
        *,
        job: str | None = None,
        progress_timeout: Duration | None = None,
    ) -> Worker:
        """Run a function whenever this node leads the cluster or a job.

        If the function fails, the node logs the error and gives up the lead. The node competes for
        the lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If
        the function returns, the node also gives up the lead, and competes again after 1 s. The
        function must stop when the node no longer leads, and `leave` waits until it has stopped.

        If you set a progress timeout, the function must report progress at least that often. If it
        does not, it is told to stop, and the node gives up the lead even if the function hangs.
        With the default leases, the node gives up the lead 1 to 3.3 s after the progress timeout
        has expired. The node also gives up the lead if the function has not started within the
        progress timeout, or within `work_timeout_millis`.

        A second call for the same job in one process waits like another process.

        Note: The call returns immediately, and `function(run)` runs in a task, which is cancelled
        when the tenure ends. `progress_timeout` is in seconds.

        Raises `not_valid`, immediately, if this node can never lead; `invalid_config` for an
        argument that is not accepted.
        """
        progress_timeout = to_seconds("progress_timeout", progress_timeout)
        runner = NativeRunner.leader(self, job, progress_timeout)
        return Worker(self._work, runner, function, "lead" if job is None else "job")

    def events(
        self, kinds: Kinds | None = None, capacity: int | None = None, initial: bool = False
    ) -> Events:
        """Open a subscription to the events that follow.

        `kinds` selects the kinds of events to receive, by default all. Whichever kinds it selects,
        a subscription receives a LaggedEvent if its own queue drops events, and a ClosedEvent at
        the end. `capacity` is the number of events that the queue holds, by default
        `event_capacity`. With `initial`, the first events describe the current members (each as a
        change of status from UNKNOWN), the leader and the quorum; later events follow without a
        gap.

        The first subscription to broadcasts or messages also receives those that arrived before it
        was opened, provided that it is opened within 60 s after the node starts. To receive every
        event, subscribe before you start the node.

        Raises `invalid_config` if the capacity is not between 1 and 1,048,576; `busy` if 1024
        subscriptions are open.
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

        The function gets one event at a time, and can make any call on the cluster. Use the
        returned handle to remove the callback. With `initial`, the function first gets events that
        describe the present state, including the local node, as in `events`.

        All callbacks of a cluster get the events in the same order, unless one callback is slow. A
        callback can miss events without having selected the LaggedEvent, which reports such a loss.
        That event then goes to each callback and subscription that has selected it. If none has
        selected it, the node logs the loss.

        Note: `callback(event)` runs on the thread of the running loop, or before the start on the
        loop that starts the cluster. If it raises, the exception is logged or passed to the
        argument `on_callback_error` of the constructor, and the function stays installed. A
        coroutine function raises TypeError.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        _callbacks.plain_function(callback)
        on_error = self._on_callback_error()
        is_filtered = _callbacks.excludes_closed(kinds)
        handle = CallbackHandle(callback, on_error, cluster=self, is_filtered=is_filtered)
        if self._is_started():
            self._install(handle, kinds, initial)
        else:
            self._early = self._early or EarlyCallbacks(self._install)
            self._early.add(handle, self._kinds(kinds), initial)
        return handle

    def _install(self, handle: CallbackHandle, kinds: Kinds | None, initial: bool) -> None:
        hub = running_hub()
        LoopCallback(hub, handle).begin(self._subscribe(kinds, None, initial))
        if self._installed is None:
            self._installed = weakref.WeakSet()
        self._installed.add(handle)

    def on_status(
        self, callback: Callable[[Node, NodeStatus], object], *, initial: bool = False
    ) -> CallbackHandle:
        """Call a function at each change of a node's status.

        The function gets the node and its new status. In all other respects, this call works like
        `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.status_call(callback), _callbacks.STATUS, initial=initial)

    def on_broadcast(self, callback: Callable[[Node, bytes], object]) -> CallbackHandle:
        """Call a function for each broadcast of another member.

        The function gets the sender and the payload. In all other respects, this call works like
        `on_event`.

        Raises `busy` if too many subscriptions and callbacks are open.
        """
        return self.on_event(_callbacks.broadcast_call(callback), _callbacks.BROADCAST)


Cluster.__module__ = "seafoam"


async def _drain_callbacks(installed: Iterable[CallbackHandle]) -> None:
    """Let callbacks process their waiting events, for a limited time. No call starts afterwards."""
    handles = list(installed)
    deadline = time.monotonic() + _callbacks.JOIN_SECONDS
    try:
        # The callbacks can belong to other loops, so an asyncio.Event does not work here.
        while not all(handle.ended for handle in handles) and time.monotonic() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(_POLL_SECONDS)
    finally:
        for handle in handles:
            handle.detach()
