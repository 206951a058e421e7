"""Groups: the part that the forms for asyncio and for threads share."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from seafoam._arguments import Payload
from seafoam._native import Node

if TYPE_CHECKING:
    from seafoam._native import NativeGroup, Pending
    from seafoam._work import RunningWork

Receivers = Iterable[Node | str] | Node | str


class GroupCalls:
    """The calls that do not wait for other members."""

    def __init__(self, name: str, native: NativeGroup, work: RunningWork | None) -> None:
        self.name = name
        """Name of the group."""
        self._native = native
        self._work = work
        if work is not None:
            work.add(self)

    def _skip_if_idle(self) -> None:
        """End the wait for the work on exclusive keys, if no reader can confirm its end."""

    def members(self) -> list[Node]:
        """Return the members of the group, including this node, sorted by name."""
        return self._native.members()

    def reply(self, id: int, bytes: Payload) -> None:
        """Reply to a request or to an exchange of state.

        The `id` is that of the RequestEvent, the SubjectRequestEvent or the StateEvent. The call
        does nothing if the application has replied already, or if the other member is gone.

        With the id of a WorkEvent and an empty payload, it confirms that this application has
        stopped working on the removed keys of `share_exclusively`.

        Raises `payload_too_large`; `busy` if 64 MiB of responses are queued for that member.
        """
        self._native.reply(id, bytes)

    def refuse(self, id: int, reason: str) -> None:
        """Reject a request, an exchange of state, or work.

        The sender of a request gets `not_available` with the reason. An exchange of state is
        retried later.

        With the id of a WorkEvent, the application gives up all its keys: a further such event
        removes them, and other members get them. The application takes part again after a pause of
        5 s, which doubles with each further failure, up to a minute.
        """
        self._native.refuse(id, reason)

    def owner(self, key: Payload) -> Node | None:
        """Return the member that owns a key, among those of the group that read.

        The owner is chosen as in `Cluster.owner`.

        Returns None if no member reads.
        """
        return self._native.owner(key)

    def post(
        self, bytes: Payload, *, to: Receivers | None = None, subject: str | None = None
    ) -> None:
        """Send a message as `publish` does, without waiting.

        With `to`, only those members get the message. With `subject`, only its subscribers get it.

        Raises the same as `publish`.
        """
        self._native.post(bytes, to, subject)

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

        There is a PresenceEvent for each entry that was not watched before, and then for changes.
        Changes of an entry in quick succession can arrive as one.

        Raises `invalid_config` for an invalid subject; `conflict` if this application only sends;
        `busy` at the limits of `subscribe`.
        """
        self._native.watch_presence(subject)

    def unwatch_presence(self, subject: str) -> None:
        """Remove the watch that was made with exactly this subject, if there is one.

        Raises `invalid_config` for an invalid subject.
        """
        self._native.unwatch_presence(subject)

    def count_failure(self) -> None:
        """Count an event that this application could not handle.

        The count is the statistic `group_failures`.

        Note: `serve` does this for each function that fails.
        """
        self._native.count_failure()

    def share(self, keys: Iterable[str], weight: int = 1) -> None:
        """Divide keys of work among the members that list them.

        A WorkEvent reports the keys that this application gains and loses. Each member gets a
        number of keys in proportion to its weight, 1 to 100. The first keys arrive after a second,
        in which the node finds the other members. When a member joins or leaves, only its own keys
        move. During a network partition, both sides work on all keys, so the work must do no harm
        if it is done twice.

        A new list replaces the earlier one. An empty one ends the work of this application.

        Raises `invalid_config` for more than 100,000 keys, for a weight that is not accepted, or
        for a key that is empty or has more than one line or 1024 bytes.
        """
        self._native.share(list(keys), weight)

    def share_exclusively(self, keys: Iterable[str], weight: int = 1) -> None:
        """Divide keys so that at most one member works on each, even in a partition.

        The leader of the cluster assigns the keys, so this needs an arbiter or voters, except on
        one machine.

        A WorkEvent reports changes. Other members get the removed keys when this application
        confirms with `reply` that it has stopped working on them. The keys of a member that is lost
        move within one lease (`leader_lease_millis`) with an arbiter. With voters and the default
        lease, they move after 7 s, or 10 s if that member also led the cluster. Send the result of
        `token` with each write, so that the store can reject late writes.

        A new list replaces the earlier one. An empty one ends the work of this application. When
        the application leaves, a last event removes all of its keys, and they move when it has
        replied. Release the group only after the work has stopped.

        Note: `serve` confirms when its function `work` has returned.

        Raises `not_valid` if this node listens on loopback without an arbiter or voters, but has a
        seed on another machine; `not_available` if no node can lead for another reason, or if each
        datacenter has a leader of its own; `conflict` if this application has called `share` in the
        group; those of `share`.
        """
        self._native.share_exclusively(list(keys), weight)

    def token(self, key: str) -> int | None:
        """Return the fencing token to send with writes about a key of exclusive work.

        Each later worker of the key has a higher token. Tokens are below 2^53, so JSON, JavaScript
        and the scripts of Redis keep them exact.

        Returns None if this application must not work on the key at this moment.
        """
        return self._native.token(key)

    def fence(self, key: str) -> int | None:
        """Return a fencing token of 63 bits, for stores that already have such numbers.

        The result of `token` is this number divided by 2048, rounded down, so a store must not mix
        the two. To switch a store, stop all workers, divide its numbers by 2048, and start workers
        that use tokens.

        Returns None if this application must not work on the key at this moment.
        """
        return self._native.fence(key)

    def leave(self) -> None:
        """Leave the group, without waiting.

        Other members stop sending to this one. What they have sent before still arrives, and the
        events end a fraction of a second later. The application can respond to the requests that it
        has received for another 10 s at most. `Cluster.leave` waits for all of this. It is safe to
        call it again.

        Note: `serve` returns when it has handled the last events and answered the requests.
        """
        self._native.leave()

    def _ready(self, min_members: int | None, timeout: float | None) -> Pending:
        if min_members is None:
            return self._native.settled(timeout)
        return self._native.ready(min_members, timeout)

    def __repr__(self) -> str:
        return f"<{type(self).__module__}.Group {self.name}>"
