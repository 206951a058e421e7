"""Groups: the part that the forms for asyncio and for threads share."""

from collections.abc import Iterable
from contextlib import closing
from functools import partial

from seafoam._arguments import Headers, Payload
from seafoam._duration import Duration, to_seconds
from seafoam._log import ErrorLog
from seafoam._native import NativeGroup, Node, Pending
from seafoam._work import Hold, RunningWork, Work, entered

type Receivers = Iterable[Node | str] | Node | str


class GroupCalls:
    """The calls that do not wait for other members."""

    def __init__(
        self, name: str, native: NativeGroup, work: RunningWork | None, log: ErrorLog | None
    ) -> None:
        self.name = name
        """Name of the group."""
        self._native = native
        self._work = work or RunningWork()
        self._log = log or ErrorLog()
        self._serving: Work | None = None

    def _begin_serving(self) -> closing[Work]:
        """Begin the work of `serve`. If a handler leaves, the node keeps the keys for its work."""
        waits = partial(self._native.leave_unconfirmed, has_stopped=False)
        self._serving = Work(self._work, Hold("keys", lambda: True, waits))
        return closing(self._serving)

    def _is_in_handler(self) -> bool:
        """Return whether `serve` runs the caller, which therefore must not wait for its end."""
        return self._serving in entered()

    def members(self) -> list[Node]:
        """Return the members of the group, including this node, sorted by name."""
        return self._native.members()

    def reply(self, id: int, bytes: Payload, *, headers: Headers | None = None) -> None:
        """Reply to a request or to an exchange of state.

        `id` is the id of the RequestEvent, the SubjectRequestEvent or the StateEvent that you reply
        to. The call does nothing if the application has replied already, or if the other member is
        gone.

        If you use `share_exclusively`, also make this call when a WorkEvent removes keys. Pass the
        id of that event and an empty payload, to confirm that this application has stopped working
        on the removed keys.

        Raises `payload_too_large`; `busy` if 64 MiB of responses are queued for that member.
        """
        self._native.reply(id, bytes, headers)

    def refuse(self, id: int, reason: str) -> None:
        """Reject a request, an exchange of state, or work.

        If you reject a request, its sender gets the error `not_available` with the reason that you
        pass. If you reject an exchange of state, the exchange is retried later.

        If you pass the id of a WorkEvent, the application gives up all its keys of work. Another
        WorkEvent then removes these keys, and other members get them. The application can get keys
        again after a pause of 5 s. That pause doubles with each further rejection, up to a minute.
        """
        self._native.refuse(id, reason)

    def owner(self, key: Payload) -> Node | None:
        """Return the group's member that owns a key.

        Each member owns keys in proportion to its weight (see `set_weight`). If members share keys,
        the owner is the worker that `share` chooses, even if this node shares nothing. A key that
        no worker lists also gets one of the workers. Otherwise the owner is one of the members that
        read. The time of a lookup does not grow with the group.

        Returns None if no member reads with a weight above 0, if all workers hang, or if this node
        waits for its name or has not found its cluster yet.

        Raises `conflict` if a member of the group shares keys exclusively.
        """
        return self._native.owner(key)

    def owners(self, key: Payload, count: int, *, nearest_first: bool = False) -> list[Node]:
        """Return the first `count` owners of a key, spread over datacenters.

        The first is the member that `owner` returns. Each further one is from a datacenter that has
        the fewest so far. The list is shorter if there are not enough members, and empty if the key
        has no owner.

        With `nearest_first`, the same members are sorted for reading a copy: this node, then its
        datacenter, then the others. Suspected members come last.

        Raises `conflict` if a member of the group shares keys exclusively.
        """
        return self._native.owners(key, count, nearest_first)

    def set_weight(self, weight: int) -> None:
        """Change the weight of this node in the group.

        The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion
        to it, from `owner`, `owners`, `share` and `share_exclusively` alike. With 0, it still sends
        and receives, but owns nothing, as a gateway or a worker that drains. Only keys that this
        node gains or loses move.

        Raises `invalid_config` for a weight above 100; `conflict` if this node has joined the group
        only to send.
        """
        self._native.set_weight(weight)

    def set_max_requests(self, count: int) -> None:
        """Limit the number of requests that this application has open in the group.

        A request counts from its arrival until its handler has ended, or until the reply. At the
        limit, the callers of further requests get `busy` immediately, and can safely try another
        member. With 0, which is the default, there is no such limit, and requests wait for a free
        handler.
        """
        self._native.set_max_requests(count)

    def set_state_interval(self, interval: Duration) -> None:
        """Change how often this application exchanges its state with a random member.

        The default is one minute. Members also exchange their state when one joins or leaves, and
        after a partition.

        Note: `interval` is in seconds.

        Raises `invalid_config` for an interval below 0.1 s or above 24 h; `conflict` if this
        application shares no state in the group.
        """
        self._native.set_state_interval(to_seconds("interval", interval))

    def post(
        self,
        bytes: Payload,
        *,
        to: Receivers | None = None,
        subject: str | None = None,
        headers: Headers | None = None,
    ) -> None:
        """Send a message as `publish` does, without waiting.

        With `to`, only the listed members get the message. With `subject`, only the subscribers of
        that subject get the message.

        Raises the same as `publish`.
        """
        self._native.post(bytes, to, subject, headers)

    def unsubscribe(self, subject: str) -> None:
        """Remove the subscription that was made with exactly this subject, if there is one.

        Events that are already queued still arrive.

        Raises `invalid_config` for an invalid subject.
        """
        self._native.unsubscribe(subject)

    def withdraw(self, subject: str, key: str) -> None:
        """Remove a presence entry of this node, if it exists.

        Raises `invalid_config` for an invalid subject or key.
        """
        self._native.withdraw(subject, key)

    def watch_presence(self, subject: str) -> None:
        """Report the presence entries under a subject, which can have wildcards, as events.

        The application first receives a PresenceEvent for each existing entry that it was not
        already watching. After that, it receives such events when entries change. If an entry
        changes several times in quick succession, the changes can arrive as one event.

        Raises `invalid_config` for an invalid subject; `conflict` if this application has joined
        the group only to send; `busy` if the watches would exceed the limits that `subscribe` has
        for subscriptions.
        """
        self._native.watch_presence(subject)

    def unwatch_presence(self, subject: str) -> None:
        """Remove the watch that was made with exactly this subject, if there is one.

        Raises `invalid_config` for an invalid subject.
        """
        self._native.unwatch_presence(subject)

    def count_failure(self) -> None:
        """Count an event that this application could not handle.

        The call adds one to the statistic `group_failures`.

        Note: `serve` does this for each function that fails.
        """
        self._native.count_failure()

    def share(self, keys: Iterable[str], weight: int | None = None) -> None:
        """Divide keys of work among the members that list them.

        A WorkEvent reports the keys that this application gains and loses. Each member gets a
        number of keys in proportion to its weight. A weight that you pass has the effect of
        `set_weight`. The application gets its first keys after one second, which gives the node
        time to find the other members. When a member joins or leaves, the only keys that move are
        those that this member gains or loses. During a network partition, both sides work on all
        keys, so the work must do no harm if it is done twice.

        An application that reads no events of the group for `work_timeout_millis` loses its keys,
        and gets them back when it reads again.

        Each call replaces the list of keys from the previous call. With an empty list, this
        application gives up all its keys.

        Raises `invalid_config` for more than 100,000 keys, for a weight that is not accepted, or
        for a key that is empty, has more than one line or is longer than 1024 bytes.
        """
        self._native.share(list(keys), weight)

    def share_exclusively(self, keys: Iterable[str], weight: int | None = None) -> None:
        """Divide keys so that at most one member works on each, even in a partition.

        The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless
        all nodes run on one machine.

        A WorkEvent reports the keys that this application gains and loses. Other members get the
        lost keys when this application confirms with `reply` that it has stopped working on them.
        If a member crashes or becomes unreachable in a cluster with an arbiter, its keys move
        within one lease (`leader_lease_millis`). With voters and the default lease, the keys of
        such a member move after 7 s, or after 10 s if it also led the cluster. Send the result of
        `token` with each write, so that your database can reject late writes.

        Each call replaces the list of keys from the previous call. With an empty list, this
        application gives up all its keys. When the application leaves, a last WorkEvent removes all
        of its keys, and they move to other members when the application has replied to that event.
        Do not free or drop the group object until the work has stopped.

        Note: `serve` confirms when its function `work` has returned.

        Raises `not_valid` if this node listens on loopback without an arbiter or voters, but has a
        seed (an address in `initial_hosts`) on another machine, or cannot use the store of its
        machine; `not_available` if no node can lead for another reason, or if each datacenter has a
        leader of its own; `conflict` if this application has called `share` in the group; those of
        `share`.
        """
        self._native.share_exclusively(list(keys), weight)

    def token(self, key: str) -> int | None:
        """Return the fencing token to send with writes about a key of exclusive work.

        Each member that takes over the key gets a higher token than the members that worked on it
        before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis
        scripts.

        Returns None if this application must not work on the key at this moment.
        """
        return self._native.token(key)

    def fence(self, key: str) -> int | None:
        """Return a fencing token of 63 bits, for stores that already have such numbers.

        The result of `token` is this number divided by 2048, rounded down, so do not mix the two
        kinds of numbers in one database. To switch a database over to `token`, stop all workers,
        divide the stored numbers by 2048, and start workers that use `token`.

        Returns None if this application must not work on the key at this moment.
        """
        return self._native.fence(key)

    def leave(self) -> None:
        """Leave the group, without waiting.

        The other members stop sending to this node. Messages that they have already sent still
        arrive, and the group's stream of events ends when the members have confirmed that. The
        application can respond to each request that it has received until that request's timeout,
        for up to `work_timeout_millis`. `Cluster.leave` waits until all of these steps are
        complete. It is safe to leave a group more than once.

        Note: `serve` returns when it has handled the last events and answered the requests.
        """
        self._native.leave()

    def _ready(self, min_members: int | None, timeout: float | None) -> Pending:
        if min_members is None:
            return self._native.settled(timeout)
        return self._native.ready(min_members, timeout)

    def __repr__(self) -> str:
        return f"<{type(self).__module__}.Group {self.name}>"
