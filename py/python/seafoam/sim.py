"""Simulated clusters in virtual time, for the tests of programs.

The nodes run the same engine as real nodes, in the thread of the test, without sockets and without
waiting. A test advances the clock, partitions the network, kills nodes, and reads the events that
each node saw.

    with sim.Cluster(nodes=5, seed=1, lighthouses=3) as cluster:
        first = cluster.run_until(cluster.leader)
        cluster.crash(first)
        second = cluster.run_until(cluster.leader, timeout=5)
        assert second != first

Runs are deterministic: the same arguments, seed and calls produce the same events at the same times
on every machine.

Times are in seconds since the start of the simulation. Arguments that stand for a node accept its
name, its `Member`, or a `Node` that another node returned.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from types import TracebackType
from typing import NamedTuple, NoReturn, Self

from seafoam import _native
from seafoam._arguments import Kinds, Payload
from seafoam._duration import Duration, Forever, to_remember, to_seconds
from seafoam._locks import HoldTimes
from seafoam._native import AnswerEvent, Lease, Node, PresenceEntry, SimTicket, Validity, Why
from seafoam._sim_holds import Lock, Task
from seafoam._sim_work import (
    GroupWork,
    Holder,
    Idle,
    JobWork,
    KeyWork,
    Worker,
    WorkReport,
    report_of,
)
from seafoam._words import NodeStatus
lazy from seafoam import Event
lazy from seafoam._options import Options
lazy from seafoam._runs import Overlap

__all__ = [
    "Answers",
    "Claim",
    "Cluster",
    "Entries",
    "Group",
    "GroupWork",
    "Holder",
    "Idle",
    "Job",
    "JobWork",
    "KeyWork",
    "Lock",
    "Member",
    "Pending",
    "Seen",
    "Survey",
    "Task",
    "WorkReport",
    "Worker",
]


class Seen(NamedTuple):
    """An event in the timeline of a simulated cluster."""

    seconds: float
    """Time of the event, in seconds since the start of the simulation."""
    node: str
    """Name of the node that saw the event."""
    event: Event
    """The event."""


class Pending:
    """A call of a simulated node that takes virtual time. Advance the clock, then call `done`."""

    __slots__ = ("_native", "_ticket")

    def __init__(self, native: _native.SimCluster, ticket: SimTicket) -> None:
        """Create a pending call. The methods of `Member` return these objects."""
        self._native = native
        self._ticket = ticket

    def done(self) -> bool:
        """Return whether the call has completed.

        Raises the error of the call if it failed: `timeout`, or `closed` if the node stopped. Only
        the last 4096 calls of a cluster are kept; `done` returns false for older ones.
        """
        return self._native.outcome(self._ticket)


class Answers(Pending):
    """A question to the members of a group. `done` returns true after the last answer."""

    __slots__ = ("_group",)

    def __init__(
        self, native: _native.SimCluster, ticket: SimTicket, group: _native.SimGroup
    ) -> None:
        """Create a pending question. `Group.ask` returns these objects."""
        super().__init__(native, ticket)
        self._group = group

    def answers(self) -> list[AnswerEvent]:
        """Return the answers so far. That of a member that has died or refused has an error."""
        return self._group.answers(self._ticket)


class Entries(Pending):
    """A list of presence entries. It waits only while the entries of a new member are arriving."""

    __slots__ = ("_group",)

    def __init__(
        self, native: _native.SimCluster, ticket: SimTicket, group: _native.SimGroup
    ) -> None:
        """Create a pending list. `Group.presence` returns these objects."""
        super().__init__(native, ticket)
        self._group = group

    def entries(self) -> list[PresenceEntry]:
        """Return the entries, or an empty list until `done` returns true."""
        return self._group.entries(self._ticket)


class Claim(Pending):
    """A claim of a name. `Member.claim` begins one."""

    __slots__ = ()

    def has_won(self) -> bool | None:
        """Return whether this call has won, or None while it is undecided.

        Raises what `done` raises.
        """
        return self._native.claimed(self._ticket)

    def __bool__(self) -> NoReturn:
        """Raise TypeError, because `if claim:` would pass for each caller."""
        raise TypeError(
            "a simulated claim has no truth value: advance the clock, and call has_won()"
        )


class Survey(Pending):
    """A survey of the cluster's work. `Member.survey_work` begins one."""

    __slots__ = ()

    def report(self) -> WorkReport | None:
        """Return the report, or None while members are being asked. Raises what `done` raises."""
        rows = self._native.surveyed_work(self._ticket) if self.done() else None
        return None if rows is None else report_of(rows)


class Group:
    """The membership of a simulated node in a group. `Member.group` joins one.

    It has the calls of `seafoam.Group`, but none of them waits. The simulated program reads its
    messages at once, and ends its work on a key as soon as it loses it. The test answers requests
    and exchanges of state, with `reply`.

    After the node has left the group or stopped, `events` and `work` still work, and all other
    calls raise `closed`.
    """

    __slots__ = ("_cluster", "_name", "_native")

    def __init__(
        self,
        cluster: _native.SimCluster,
        node: str,
        name: str,
        shares: bool,
        reads: bool = True,
        weight: int = 1,
    ) -> None:
        """Join a group. Programs call `Member.group` instead."""
        self._cluster = cluster
        self._native = _native.SimGroup(cluster, node, name, shares, reads, weight)
        self._name = name

    @property
    def name(self) -> str:
        """Name of the group."""
        return self._name

    def members(self) -> list[Node]:
        """Return the members of the group that this node knows, with itself, sorted by name."""
        return self._native.members()

    def events(self, *, since: Duration = 0.0) -> list[Event]:
        """Return what arrived at or after the time `since`, oldest first.

        Reading does not remove events. The last 65536 are kept.
        """
        return self._native.events(to_seconds("since", since))

    def owner(self, key: Payload) -> Node | None:
        """Return the owner of `key` among the members that read, as this node sees them."""
        return self._native.owner(key)

    def owners(self, key: Payload, count: int, *, nearest_first: bool = False) -> list[Node]:
        """Return the first `count` owners of a key, spread over datacenters.

        With `nearest_first`, this node and its datacenter come first.
        """
        return self._native.owners(key, count, nearest_first)

    def set_weight(self, weight: int) -> None:
        """Change the weight of this node in the group. With 0, it owns no keys."""
        self._native.set_weight(weight)

    def publish(
        self, bytes: Payload, *, to: Members | None = None, subject: str | None = None
    ) -> Pending:
        """Send a message to all other members, to those in `to`, or to subscribers of `subject`.

        Completes when they have it, or are gone. Raises `payload_too_large` and `busy`.
        """
        names = None if to is None else _names(to)
        return Pending(self._cluster, self._native.publish(bytes, names, subject))

    def subscribe(self, subject: str) -> Pending:
        """Subscribe to a subject. Completes when the other members have the subscription."""
        return Pending(self._cluster, self._native.subscribe(subject))

    def unsubscribe(self, subject: str) -> None:
        """Remove a subscription."""
        self._native.unsubscribe(subject)

    def announce(self, subject: str, key: str, value: Payload = b"") -> Pending:
        """Add a presence entry, or replace its value. Completes when the other members have it."""
        return Pending(self._cluster, self._native.announce(subject, key, value))

    def withdraw(self, subject: str, key: str) -> None:
        """Remove a presence entry."""
        self._native.withdraw(subject, key)

    def presence(self, subject: str) -> Entries:
        """List the presence entries under a subject."""
        return Entries(self._cluster, self._native.presence(subject), self._native)

    def watch_presence(self, subject: str) -> None:
        """Report the presence entries under a subject, and their changes, in `events`."""
        self._native.watch_presence(subject)

    def unwatch_presence(self, subject: str) -> None:
        """Remove a watch."""
        self._native.unwatch_presence(subject)

    def request_subject(self, subject: str, bytes: Payload, *, timeout: Duration = 30.0) -> Answers:
        """Send a request to one other subscriber. Raises `not_available` if there is none."""
        timeout = to_seconds("timeout", timeout)
        return Answers(
            self._cluster, self._native.request_subject(subject, bytes, timeout), self._native
        )

    def send(self, node: Member | Node | str, bytes: Payload) -> Pending:
        """Send a message to one member. `done` raises `timeout` if the member is gone.

        Raises `unknown_node`, `payload_too_large` and `busy`.
        """
        return Pending(self._cluster, self._native.send(_named(node), bytes))

    def ask(
        self, bytes: Payload, node: Member | Node | str | None = None, *, timeout: Duration = 30.0
    ) -> Answers:
        """Ask all other members, or one. The result collects the answers.

        Raises `unknown_node`, `payload_too_large` and `busy`.
        """
        timeout = to_seconds("timeout", timeout)
        to = None if node is None else _named(node)
        return Answers(self._cluster, self._native.ask(to, bytes, timeout), self._native)

    def reply(self, id: int, bytes: Payload) -> None:
        """Reply to the RequestEvent or StateEvent with this `id`."""
        self._native.reply(id, bytes)

    def refuse(self, id: int, reason: str) -> None:
        """Refuse to answer a request. The member that sent it gets `not_available`."""
        self._native.refuse(id, reason)

    def share(self, keys: Iterable[str], weight: int | None = None) -> None:
        """Share keys with the other members that call this with the same keys.

        Raises `invalid_config` for a key or a weight that is not accepted.
        """
        self._native.share(list(keys), weight)

    def share_exclusively(self, keys: Iterable[str], weight: int | None = None) -> None:
        """Share keys so that one member at most works on each. Needs voters.

        Raises `not_available` without voters, `conflict` if this node shares keys with
        `share`, and what `share` raises.
        """
        self._native.share_exclusively(list(keys), weight)

    def work(self) -> list[str]:
        """Return the keys on which this node works, sorted."""
        return self._native.work()

    def token(self, key: str) -> int | None:
        """Return a number like that of `fence`, but below 2**53."""
        return self._native.token(key)

    def fence(self, key: str) -> int | None:
        """Return the number to send with writes about a key, or None if the node must not work."""
        return self._native.fence(key)

    def leave(self) -> None:
        """Leave the group."""
        self._native.leave()


class Job:
    """The candidacy of a simulated node for a job. `Member.job` begins one.

    The simulated program stops the job as soon as it loses it. A node that is restarted is no
    candidate until `Member.job` is called again.
    """

    __slots__ = ("_name", "_native", "_node")

    def __init__(self, native: _native.SimCluster, node: str, name: str) -> None:
        """Become a candidate. Programs call `Member.job` instead."""
        native.want_job(node, name, True)
        self._native, self._node, self._name = native, node, name

    @property
    def name(self) -> str:
        """Name of the job."""
        return self._name

    def is_leader(self) -> bool:
        """Return whether this node holds the job at this instant, by its own clock."""
        return self.term() is not None

    def term(self) -> int | None:
        """Return the number to send with writes, or None if this node does not hold the job."""
        return self._native.job_term(self._node, self._name)

    def step_down(self) -> None:
        """Give the job back, and remain a candidate after all others. Raises `not_leader`."""
        self._native.resign_job(self._node, self._name)

    def leave(self) -> None:
        """End the candidacy, and give the job back if this node holds it. Raises `closed`."""
        self._native.want_job(self._node, self._name, False)


class Member:
    """A node of a simulated cluster. It has the calls of `seafoam.Cluster`, but none of them waits.

    If the node is not running, the `is_...` methods return false, `events`, `log` and `settings`
    still work, and all other calls raise `closed`.
    """

    __slots__ = ("_name", "_native")

    def __init__(self, native: _native.SimCluster, name: str) -> None:
        """Create a member. Programs get members from the cluster: `cluster["n1"]`."""
        self._native = native
        self._name = name

    @property
    def name(self) -> str:
        """Name of the node."""
        return self._name

    def __repr__(self) -> str:
        """Return a text with the name that shows whether the node is running."""
        return f"<seafoam.sim.Member {self.name}{'' if self.is_running() else ', not running'}>"

    def __eq__(self, other: object) -> bool:
        """Return whether both are the same node of the same cluster."""
        if not isinstance(other, Member):
            return NotImplemented
        return self._native is other._native and self.name == other.name

    def __hash__(self) -> int:
        """Return the hash of the name."""
        return hash(self.name)

    def is_running(self) -> bool:
        """Return whether the process of the node is running. False after a crash or `leave`."""
        return self._native.is_running(self.name)

    def events(self, kinds: Kinds | None = None, *, since: Duration = 0.0) -> list[Event]:
        """Return the events that this node saw at or after the time `since`, oldest first.

        The result includes events of earlier processes of the node. Reading does not remove events.
        The cluster keeps the last 65536 events of all nodes. If events of this node were dropped,
        the list begins with a LaggedEvent.
        """
        since = to_seconds("since", since)
        return self._native.events(self.name, kinds, since)

    def log(self) -> list[str]:
        """Return the lines that the engine of this node has logged, each as `level: text`.

        The cluster keeps the last 1024 lines of all nodes.
        """
        return self._native.log(self.name)

    def all_nodes(self) -> list[Node]:
        """Return every node in the table of this node, including itself, sorted by name."""
        return self._native.all_nodes(self.name)

    def healthy_nodes(self) -> list[Node]:
        """Return the nodes that are ALIVE or SUSPECTED, including this node, sorted by name."""
        return self._native.healthy_nodes(self.name)

    def owner(self, key: Payload, tags: Mapping[str, str | int] | None = None) -> Node | None:
        """Return the healthy member that owns `key`, from the point of view of this node.

        Only members that have all of `tags` are considered. Returns None if there is none.
        """
        return next(iter(self.owners(key, 1, tags)), None)

    def owners(
        self, key: Payload, count: int, tags: Mapping[str, str | int] | None = None
    ) -> list[Node]:
        """Return the first `count` owners of `key`, in order of preference.

        Returns fewer if there are not enough members with all of `tags`.
        """
        return self._native.owners(self.name, key, count, tags)

    def node(self, node: Member | Node | str) -> Node | None:
        """Return another node as this node sees it, or None if its table does not contain it."""
        return self._native.node(self.name, _named(node))

    def local_node(self) -> Node:
        """Return this node."""
        found = self._native.node(self.name, self.name)
        assert found is not None, "a node lists itself"
        return found

    def leader(self) -> Node | None:
        """Return the leader that was last announced to this node, or None."""
        return self._native.leader_of(self.name)

    def is_leader(self) -> bool:
        """Return whether this node leads at this instant, by its own clock."""
        return self._native.is_leader(self.name)

    def lease(self) -> Lease | None:
        """Return the lease of this node at this instant, or None if it does not lead."""
        return self._native.lease(self.name)

    def validity(self) -> Validity:
        """Return whether this node's side has a quorum, and which voters are missing."""
        return self._native.validity(self.name)

    def is_valid(self) -> bool:
        """Return whether this node's side has a quorum at this instant, by its own clock."""
        return self._native.is_valid(self.name)

    def why(self, node: Member | Node | str) -> Why:
        """Explain why a node is suspected or dead, from the point of view of this node.

        Raises `unknown_node`.
        """
        return self._native.why(self.name, _named(node))

    def stats(self) -> dict[str, int]:
        """Return the counters and gauges of this node by name. Those of sockets are always 0."""
        return self._native.stats(self.name)

    def settings(self) -> dict[str, str]:
        """Return the current value of every configuration key as text."""
        return self._native.settings(self.name)

    def set(self, key: str, value: object) -> None:
        """Change a configuration key that can be changed at run time.

        Raises `invalid_config` if the key is unknown or fixed at start, or if the value is invalid.
        """
        self._native.set(self.name, key, value)

    def set_tags(self, tags: Mapping[str, str | int]) -> None:
        """Replace the tags of this node. Raises `invalid_config`."""
        self._native.set(self.name, "tags", tags)

    def broadcast(self, bytes: Payload) -> str:
        """Send a payload to every other healthy member and return the label of the broadcast.

        Raises `payload_too_large` and `busy`.
        """
        return self._native.broadcast(self.name, bytes)

    def send(self, node: Member | Node | str, bytes: Payload) -> Pending:
        """Send a payload to one node. Completes when that node has acknowledged it.

        Raises `unknown_node`, `payload_too_large` and `busy`.
        """
        return Pending(self._native, self._native.send(self.name, _named(node), bytes))

    def group(
        self, name: str, *, shares_state: bool = False, reads: bool = True, weight: int = 1
    ) -> Group:
        """Join a group. With `shares_state`, exchange state with the other members that do.

        With `reads=False`, the node only sends. It owns keys in proportion to `weight`. Raises
        `invalid_config` for a name or a weight that is not accepted,
        and `conflict` if this node is in the group.
        """
        return Group(self._native, self.name, name, shares_state, reads, weight)

    def claim(
        self, name: str, *, remember: Duration | Forever | None = None, timeout: Duration = 30.0
    ) -> Claim:
        """Claim a name, which only the first caller in the cluster wins.

        The name stays claimed for `remember` seconds, or "forever". Raises `invalid_config` for a
        name or a time that is missing or not accepted, and `busy`.
        """
        timeout = to_seconds("timeout", timeout)
        return Claim(
            self._native, self._native.claim(self.name, name, to_remember(remember), timeout)
        )

    def job(self, name: str) -> Job:
        """Make this node a candidate for a job. Needs voters.

        Raises `not_valid` without voters, `invalid_config` for a name that is not accepted,
        and `busy`.
        """
        return Job(self._native, self.name, name)

    def run_task(
        self,
        name: str,
        scheduled: Duration | None,
        *,
        grace: Duration = 60.0,
        retries: int = 0,
        overlap: Overlap = "wait",
        lease: Duration | None = None,
    ) -> Task:
        """Call for one occurrence of a task. `scheduled` counts from the start of the simulation.

        None asks for an extra run. Raises `invalid_config` and `busy`.
        """
        scheduled = to_seconds("scheduled", scheduled)
        options = (to_seconds("grace", grace), retries, overlap, to_seconds("lease", lease))
        return Task(_native.SimHold.task(self._native, self.name, name, scheduled, options))

    def lock(
        self,
        name: str,
        *,
        timeout: Duration | None = None,
        lease: Duration | None = None,
        at_least: Duration = 0.0,
        at_most: Duration | None = None,
    ) -> Lock:
        """Begin to wait for a lock. Raises `invalid_config` and `busy`."""
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        timeout = to_seconds("timeout", timeout)
        return Lock(_native.SimHold.waiting_lock(self._native, self.name, name, times, timeout))

    def try_lock(
        self,
        name: str,
        *,
        at_least: Duration = 0.0,
        at_most: Duration | None = None,
        lease: Duration | None = None,
        timeout: Duration = 5.0,
    ) -> Lock:
        """Acquire a lock if it is free. Raises `invalid_config` and `busy`."""
        times = HoldTimes(
            to_seconds("at_least", at_least),
            to_seconds("at_most", at_most),
            to_seconds("lease", lease),
        )
        timeout = to_seconds("timeout", timeout)
        return Lock(_native.SimHold.lock(self._native, self.name, name, times, timeout))

    def survey_work(
        self, name: str | None = None, *, limit: int = 1000, timeout: Duration = 5.0
    ) -> Survey:
        """Ask the members for their work over the simulated network, as `seafoam work` does.

        `name` selects one group or job, and `limit` is the maximum number of keys to list for each
        group. Raises `invalid_config` for a name that is not accepted, and `busy`.
        """
        timeout = to_seconds("timeout", timeout)
        return Survey(self._native, self._native.survey_work(self.name, name, limit, timeout))

    def resign(self) -> Pending:
        """Give up the lead. Raises `not_leader`."""
        return Pending(self._native, self._native.resign(self.name))

    def transfer_leadership(self, node: Member | Node | str) -> Pending:
        """Hand the lead over to another node. Completes when that node leads.

        Raises `not_leader`, `unknown_node`, and `invalid_config` if the node is not alive or not
        eligible.
        """
        return Pending(self._native, self._native.transfer_leadership(self.name, _named(node)))

    def update_node_status(self, node: Member | Node | str, status: NodeStatus | int | str) -> None:
        """Report the status of a member. DEAD and SUSPECTED start a suspicion, which it can refute.

        Raises `unknown_node` and `invalid_config`.
        """
        self._native.update_node_status(self.name, _named(node), status)

    def forget(self, node: Member | Node | str) -> Node:
        """Remove a DEAD or LEFT member from the tables of all members, and return it.

        Raises `unknown_node`, and `invalid_config` for a member that is healthy.
        """
        return self._native.forget(self.name, _named(node))

    def leave(self) -> None:
        """Announce that this node leaves.

        Its process ends when enough members have acknowledged the announcement, after at most five
        seconds. It first waits for its runs and locks, for up to `work_timeout_millis`.
        """
        self._native.leave(self.name)


type Members = Member | Node | str | Iterable[Member | Node | str]


class Cluster:
    """A simulated cluster: nodes, a network, and a clock that the test advances.

    `with sim.Cluster(nodes=3) as cluster:` waits until the nodes know each other and, with
    lighthouses, have a quorum. Without `with`, or with `settle=False`, the nodes have only just
    started.

    Time passes only in `advance`, `run_until` and `settle`.
    """

    def __init__(
        self,
        nodes: int | Iterable[str] = 3,
        *,
        seed: int = 0,
        lighthouses: int | Collection[str] = 0,
        loss: float = 0.0,
        delay: tuple[Duration, Duration] | None = None,
        disks: bool = False,
        config: Options | Mapping[str, object] | None = None,
        configs: Mapping[str, Options | Mapping[str, object]] | None = None,
        settle: bool = True,
    ) -> None:
        """Create a cluster and start all nodes at the same time.

        `nodes` is the number of nodes, which are then called n0, n1 and so on, or their names. The
        maximum is 1000. `seed` determines all random numbers. `lighthouses` is the number of
        lighthouses (voters), taken from the first nodes, or their names.

        `config` contains keyword arguments of `seafoam.Cluster` for all nodes, and `configs`
        additional ones for single nodes, by name. Keys for names, addresses, seeds, multicast,
        lighthouses and files are not accepted, because the simulation sets them. Environment
        variables are not read. Traffic is unencrypted unless `keys` is set.

        `loss` and `delay` are the arguments of `set_loss` and `set_delay`. With `disks`, every host
        has a disk, on which a lighthouse stores its term as in a `state_dir`. With `settle=False`,
        entering a `with` block does not wait.

        Raises `invalid_config`, and ValueError if `lighthouses` exceeds the number of nodes.
        """
        names = [f"n{number}" for number in range(nodes)] if isinstance(nodes, int) else [*nodes]
        lights = names[:lighthouses] if isinstance(lighthouses, int) else [*lighthouses]
        if isinstance(lighthouses, int) and not 0 <= lighthouses <= len(names):
            raise ValueError(f"lighthouses = {lighthouses} of {len(names)} nodes")
        self._config = dict(config or {})
        own = {name: {**self._config, **more} for name, more in (configs or {}).items()}
        self._native = _native.SimCluster(names, lights, seed, self._config, own, disks)
        self._settles = settle
        if loss:
            self.set_loss(loss)
        if delay is not None:
            self.set_delay(*delay)

    def __enter__(self) -> Self:
        """Call `settle`, unless the cluster was created with `settle=False`."""
        if self._settles:
            self.settle()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Do nothing. A simulated cluster holds only memory."""

    def __repr__(self) -> str:
        """Return a text with the number of running nodes and the time."""
        running, nodes = len(self._native.running()), len(self)
        return f"<seafoam.sim.Cluster {running} of {nodes} nodes run, {self.now:.3f} s>"

    def __len__(self) -> int:
        """Return the number of nodes, including those that are not running."""
        return len(self._native.names())

    def __iter__(self) -> Iterator[Member]:
        """Iterate over all nodes, running or not, in the order of their creation."""
        return iter([Member(self._native, name) for name in self._native.names()])

    def __contains__(self, node: object) -> bool:
        """Return whether the cluster has a node with this name."""
        return isinstance(node, str) and node in self._native.names()

    def __getitem__(self, node: str) -> Member:
        """Return the node with this name. Raises `unknown_node`."""
        self._native.is_running(node)
        return Member(self._native, node)

    # Time

    @property
    def now(self) -> float:
        """Virtual time in seconds since the start of the simulation."""
        return self._native.now()

    def advance(self, seconds: Duration) -> None:
        """Advance the clock by this many seconds."""
        seconds = to_seconds("seconds", seconds)
        self._native.advance(seconds)

    def run_until[T](self, condition: Callable[[], T | None], timeout: Duration = 60.0) -> T:
        """Advance the clock until `condition` returns a true value, and return that value.

        The condition is checked at once, after each event of the simulation, and at least every 10
        ms. Raises `SeafoamTimeoutError` after `timeout` seconds of virtual time. The message
        contains the last events and the nodes that are not running.
        """
        timeout = to_seconds("timeout", timeout)
        end, has_time = self.now + timeout, timeout > 0
        while True:
            value = condition()
            if value:
                return value
            if not has_time:
                name = getattr(condition, "__qualname__", type(condition).__qualname__)
                raise self._native.timed_out(f"{name} did not become true", timeout)
            has_time = self._native.step(end)

    def settle(self, timeout: Duration = 60.0) -> None:
        """Advance the clock until all running nodes see each other as ALIVE.

        With voters, also until all running nodes are valid, that is have a quorum. Raises
        `SeafoamTimeoutError` after `timeout` seconds of virtual time.
        """
        timeout = to_seconds("timeout", timeout)
        end, has_time = self.now + timeout, timeout > 0
        while not self._native.is_settled():
            if not has_time:
                raise self._native.timed_out("the nodes did not come to agree", timeout)
            has_time = self._native.step(end)

    # Nodes and events

    def running(self) -> list[Member]:
        """Return the running nodes."""
        return [Member(self._native, name) for name in self._native.running()]

    def leader(self, job: str | None = None) -> Member | None:
        """Return the node that leads, or holds `job`, at this instant by its own clock, or None."""
        name = self._native.leading() if job is None else self._native.job_holder(job)
        return None if name is None else Member(self._native, name)

    def work(self, name: str | None = None) -> WorkReport:
        """Return who works on which keys and jobs at this instant, and why some have no worker.

        `name` selects one group or job. The call takes no virtual time, and it also sees nodes that
        are paused or cut off.
        """
        return report_of(self._native.work(name))

    def timeline(self, kinds: Kinds | None = None, *, since: Duration = 0.0) -> list[Seen]:
        """Return the events that all nodes saw at or after the time `since`, oldest first.

        The cluster keeps the last 65536 events.
        """
        since = to_seconds("since", since)
        return [Seen(*seen) for seen in self._native.timeline(kinds, since)]

    def story(self, events: int = 40) -> str:
        """Return the last events as text, one per line, for messages of assertions."""
        return "\n".join(self._native.lines(events))

    def fingerprint(self) -> int:
        """Return a number that is equal for two runs with the same packets at the same times."""
        return self._native.fingerprint()

    # Faults of nodes

    def add(self, name: str, config: Options | Mapping[str, object] | None = None) -> Member:
        """Start an additional node. `config` extends the configuration of all nodes.

        Raises `invalid_config`, also if the name is taken.
        """
        self._native.add(name, {**self._config, **(config or {})})
        return Member(self._native, name)

    def crash(self, node: Member | Node | str) -> None:
        """Kill the process of a node. Its host then refuses connections.

        Does nothing if the node is not running. Raises `unknown_node`.
        """
        self._native.crash(_named(node))

    def vanish(self, node: Member | Node | str) -> None:
        """Disconnect the host of a node until `restart`. Nothing answers at its address.

        Raises `unknown_node`.
        """
        self._native.vanish(_named(node))

    def restart(
        self,
        node: Member | Node | str,
        config: Options | Mapping[str, object] | None = None,
    ) -> None:
        """Start a node again, without its earlier state. A running node is killed first.

        The node keeps its configuration. If `config` is given, it extends the configuration of all
        nodes instead. Raises `unknown_node` and `invalid_config`.
        """
        given = None if config is None else {**self._config, **config}
        self._native.restart(_named(node), given)

    def pause(self, node: Member | Node | str, seconds: Duration) -> None:
        """Pause the process of a node for `seconds`, as SIGSTOP does.

        The call itself does not advance the clock. Raises `unknown_node`, and `closed` if the node
        is not running.
        """
        seconds = to_seconds("seconds", seconds)
        self._native.pause(_named(node), seconds)

    # Faults of the network

    def cut(self, left: Members, right: Members | None = None, *, one_way: bool = False) -> None:
        """Block all traffic between two groups of nodes, in addition to existing cuts.

        Without `right`, the second group consists of all other present nodes. With `one_way`, only
        packets from `left` to `right` are blocked. Raises `unknown_node`, and `invalid_config` if a
        node is in both groups.
        """
        some = _names(left)
        others = (
            [name for name in self._native.names() if name not in some]
            if right is None
            else _names(right)
        )
        self._native.cut(some, others, one_way)

    def heal(self) -> None:
        """Remove all cuts."""
        self._native.heal()

    def set_loss(self, loss: float, tcp_loss: float | None = None) -> None:
        """Set the share of datagrams that are lost, from 0 to 1 in steps of 0.001.

        `tcp_loss` is the share of lost TCP segments, which are sent again. By default it equals
        `loss`. Raises ValueError for a value outside the range.
        """
        self._native.set_loss(loss, loss if tcp_loss is None else tcp_loss)

    def set_delay(self, least: Duration, most: Duration) -> None:
        """Set the range of one-way delays, in seconds. The default is 0.0002 to 0.002.

        Raises `invalid_config` if `least` is greater than `most` or if `most` exceeds one minute.
        """
        least = to_seconds("least", least)
        most = to_seconds("most", most)
        self._native.set_delay(least, most)


def _named(node: Member | Node | str) -> str:
    return node if isinstance(node, str) else node.name


def _names(nodes: Members) -> list[str]:
    if isinstance(nodes, (str, Member, Node)):
        return [_named(nodes)]
    return [_named(node) for node in nodes]
