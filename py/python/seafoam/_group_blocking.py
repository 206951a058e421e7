"""Groups for threads."""

import builtins
from collections.abc import Callable, Iterator
from functools import cached_property
from types import TracebackType
from typing import Self

from seafoam._arguments import Headers, Payload
from seafoam._duration import Duration, to_seconds
from seafoam._group import GroupCalls, Receivers
from seafoam._handlers import Handlers
from seafoam._native import AnswerEvent, Events, NativeGroup, Node, PresenceEntry, Receipt
from seafoam._parts import is_answer
from seafoam._parts_blocking import Parts
from seafoam._request_blocking import Request
from seafoam._serve_threads import Server
lazy from seafoam import Event
lazy from seafoam._group_asyncio import Group as AsyncGroup
lazy from seafoam._log import ErrorLog
lazy from seafoam._work import RunningWork

type Response = Payload | Iterator[Payload]


class Group(GroupCalls):
    """This program's membership in a group, for threads. `Cluster.group` joins one.

    Only members of the group exchange messages. Messages can have any size up to 64 MiB. Each
    member receives those of a sender in the order in which they were sent, and none twice.

    Call `serve` on a thread with functions for what arrives, or read `events`. A program that does
    not read for too long misses messages, and gets a LaggedEvent.

    `with cluster.group("chat") as chat:` leaves the group at the end of the block, and waits until
    `serve` has ended.
    """

    def __init__(
        self,
        name: str,
        native: NativeGroup,
        work: RunningWork | None = None,
        log: ErrorLog | None = None,
    ) -> None:
        """Create a group. Programs call `Cluster.group` instead."""
        super().__init__(name, native, work, log)
        self._server: Server | None = None

    @cached_property
    def asyncio(self) -> AsyncGroup:
        """This group with the calls for asyncio. Read or serve only one of the two forms."""
        other = AsyncGroup(self.name, self._native, self._work, self._log)
        other.blocking = self
        return other

    def __iter__(self) -> Iterator[Event]:
        """Iterate over what arrives. The last event is a ClosedEvent."""
        return iter(self.events())

    def events(self, timeout: Duration | None = None) -> Events:
        """Return what arrives. An iteration raises `timeout` if no event comes for that long."""
        timeout = to_seconds("timeout", timeout)
        return self._native.events_blocking(timeout)

    def stream(
        self,
        node: Node | str,
        bytes: Payload,
        timeout: Duration | None = None,
        *,
        headers: Headers | None = None,
    ) -> Parts:
        """Send a request to one member, and yield the parts of its response.

        The parts arrive in order, while the member's handler is still running. That handler waits
        while 1 MiB is unread. If it sends no parts, its response is the only one, unless that is
        empty. The timeout covers the whole stream.

        A stream ends without an error only if it is complete. Otherwise the error follows the parts
        that have arrived.

        The argument `node` is a name, an address or a Node. `timeout` is in seconds; None waits
        without a limit.

        Note: A handler that sends parts returns a generator. Leaving the loop cancels the request.

        Raises the same as `request`.
        """
        timeout = to_seconds("timeout", timeout)
        return Parts(self._native.stream_blocking(node, bytes, timeout, headers), self._native)

    def ask(
        self,
        bytes: Payload,
        timeout: Duration | None = 5.0,
        *,
        subject: str | None = None,
        headers: Headers | None = None,
    ) -> Iterator[AnswerEvent]:
        """Send a request to all other members, and yield their responses.

        With `subject`, only the subscribers of that subject get the request.

        The call yields one AnswerEvent for each member. That event contains an error if the member
        dies, leaves, rejects the request, or does not respond in time.

        The call ends without an error only if each member has its event.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if this node has not found its cluster in time; `payload_too_large`,
        `busy`.
        """
        timeout = to_seconds("timeout", timeout)
        return self._answers(self._native.ask_blocking(bytes, timeout, subject, headers))

    def _answers(self, events: Events) -> Iterator[AnswerEvent]:
        """Yield the responses. As a method, the generator keeps the group from being collected."""
        yield from filter(is_answer, events)

    def serve(
        self,
        *,
        message: Callable[[Node, bytes], object] | None = None,
        request: Callable[[Node, bytes], Response] | None = None,
        state: Callable[[], Payload] | None = None,
        merge: Callable[[Node, bytes], object] | None = None,
        work: Callable[[list[str], list[str]], object] | None = None,
        member: Callable[[Node, bool], object] | None = None,
        lagged: Callable[[int], object] | None = None,
        subject_message: Callable[[Node, str, bytes], object] | None = None,
        subject_request: Callable[[Node, str, bytes], Response] | None = None,
        presence: Callable[[PresenceEntry, bool], object] | None = None,
        any_request: Callable[[Request], Response] | None = None,
        any_event: Callable[[Event], object] | None = None,
        stop_on_error: bool = False,
    ) -> None:
        """Call these functions for what arrives, one after the other, until the group ends.

        `message(sender, bytes)` gets each message, `request(sender, bytes)` returns the answer,
        `state()` returns the state of the program and `merge(node, bytes)` merges that of another
        one, `work(added, removed)` gets keys, `member(node, joined)` members that join or leave,
        and `lagged(missed)` the number of messages that this program missed, or 0 if it is unknown.

        `subject_message(sender, subject, bytes)` and `subject_request(sender, subject, bytes)` get
        what was sent to a subject, and `presence(entry, joined)` the changes of watched entries.

        `any_event(event)` gets each event that has no other handler, except requests and states. It
        can read the headers of a message, and the sender of a LaggedEvent.

        A request handler can be a generator, whose parts the caller reads with `stream`. If the
        caller gives up, the generator is closed at its next `yield`. Nothing interrupts a thread,
        so use `any_request(request)` for long work, and check `request.wait_cancelled`. That
        handler gets the requests for which there is no other one, with or without a subject.

        While a function runs for longer than 20 ms, other threads answer requests.

        An exception costs only the event: it is logged and counted. That of `request` is also the
        error of the member that asked. With `stop_on_error`, an exception of another function ends
        `serve`.

        The process leaves the group when `serve` ends. To end it, call `leave` on another thread or
        in a signal handler: `serve` handles what still arrives, and finishes all answers. Ctrl-C
        does the same, and `serve` raises KeyboardInterrupt then. A second Ctrl-C ends it at once.
        Exclusive keys whose removal Ctrl-C has interrupted stay with this process until it exits.

        Raises `closed` if the cluster closes itself, for example because its name is taken.
        """
        handlers = Handlers(
            message,
            request,
            state,
            merge,
            work,
            member,
            lagged,
            subject_message,
            subject_request,
            presence,
            stop_on_error,
            self._log,
            any_request and (lambda event: any_request(Request(self._native, event))),
            any_event,
        )
        with self._begin_serving():
            server = self._server = Server(self._native, self.events(), handlers)
            server.run()

    # Methods as for asyncio: generated by `make bless`.
    def __enter__(self) -> Self:
        """Return the group."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Leave the group, and wait until `serve` has ended."""
        self.leave()
        if self._server is not None and not self._is_in_handler():
            self._server.join()

    def ready(self, min_members: int | None = None, timeout: Duration | None = 30.0) -> None:
        """Wait until the group has `min_members` members, including this node.

        If the group shares state and has other members, the call also waits until this application
        has merged the state of one of those members. With a number below 2, it waits until this
        node has found its cluster.

        Before it returns, the call waits up to 1 s for the other members to learn that this node is
        in the group. After it has returned, this node receives every message, or a LaggedEvent
        reports that some are missing.

        `timeout` is in seconds; None waits without a limit.

        Note: Without a number, it waits until the other members are found, or it is clear that
        there are none.

        Raises `timeout`, whose message gives the number of members.
        """
        timeout = to_seconds("timeout", timeout)
        self._ready(min_members, timeout).wait()

    def publish(
        self,
        bytes: Payload,
        timeout: Duration | None = None,
        *,
        to: Receivers | None = None,
        subject: str | None = None,
        headers: Headers | None = None,
    ) -> Receipt:
        """Send up to 64 MiB to all other members, in order, and return a receipt.

        With `to`, only the listed members get the message; this node and nodes outside of the group
        are skipped. With `subject`, only the subscribers of that subject get the message. `headers`
        travel beside the payload.

        The call applies backpressure: it completes when each member has queued the message for its
        application, or has died or left. The call waits only 0.1 s for a member whose application
        is not reading its messages, and 4 s for a member that this node cannot reach. The receipt
        lists such a member as missing, and the message stays queued for that member. With
        `timeout`, the call instead waits up to that long for every member.

        The messages and requests of a new node wait, in order, until it has found its cluster.

        Note: `timeout` is in seconds. An abandoned call does not stop the message.

        Raises `timeout` if the call waits for that until its timeout, or for 30 s if it has none;
        `payload_too_large`; `busy` if the send queue for a member is full (64 MiB). Nothing was
        sent in these cases.
        """
        timeout = to_seconds("timeout", timeout)
        receipt: Receipt = self._native.publish(bytes, timeout, to, subject, headers).wait()
        return receipt

    def send(
        self,
        node: Node | str,
        bytes: Payload,
        timeout: Duration | None = None,
        *,
        headers: Headers | None = None,
    ) -> None:
        """Send up to 64 MiB to one member, in order.

        The call applies backpressure: it completes when the member has queued the message for its
        application. If that application is not reading its messages, the call waits only 0.1 s, and
        the message stays queued for the member. With `timeout`, the call waits up to that long
        instead of 0.1 s.

        The argument `node` is a name, an address or a Node.

        Note: `timeout` is in seconds.

        Raises `unknown_node` if the node is not a member of the group; `timeout` if the member has
        died or left; `timeout` if this node cannot reach the member for 10 s (the message can still
        arrive later); `timeout` if the member's queue stays full until `timeout` expires (the
        message can still arrive later); `not_available` if the member has joined the group only to
        send; `payload_too_large`; `busy` if the send queue for the member is full (64 MiB).
        """
        timeout = to_seconds("timeout", timeout)
        self._native.send(node, bytes, timeout, headers).wait()

    def request(
        self,
        node: Node | str,
        bytes: Payload,
        timeout: Duration | None = 5.0,
        *,
        headers: Headers | None = None,
    ) -> bytes:
        """Send a request to one member and return its response.

        A node can send a request to itself, for example when it is the owner of the key that the
        request is about.

        The argument `node` is a name, an address or a Node. `timeout` is in seconds; None waits
        without a limit.

        Raises `timeout` if the member has died, has left, is unreachable or did not respond in
        time; `not_available` if the member's application rejected the request; `busy` if 16,384
        requests to the member are still unanswered, or if the member is at the limit of
        `set_max_requests`; those of `send`.
        """
        timeout = to_seconds("timeout", timeout)
        pending = self._native.request(node, None, bytes, timeout, headers)
        answer: builtins.bytes = pending.wait()
        return answer

    def request_event(
        self,
        node: Node | str,
        bytes: Payload,
        timeout: Duration | None = 5.0,
        *,
        headers: Headers | None = None,
    ) -> AnswerEvent:
        """Send a request as `request` does, and return the whole AnswerEvent with its headers.

        The argument `node` is a name, an address or a Node. `timeout` is in seconds; None waits
        without a limit.

        Raises the same as `request`.
        """
        timeout = to_seconds("timeout", timeout)
        pending = self._native.request_event(node, None, bytes, timeout, headers)
        event: AnswerEvent = pending.wait()
        return event

    def subscribe(self, subject: str) -> None:
        """Subscribe to the messages and requests that other members send to a subject.

        A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes
        and no whitespace. The wildcard token `*` matches one token, and `>` as the last token
        matches one or more tokens. A message arrives once, as a SubjectMessageEvent, even if
        several subscriptions match it. Subscribing twice changes nothing.

        Once the call has completed, this node receives the matching messages that any healthy
        member sends afterwards. A new process must first wait for `ready` to get this guarantee.
        The call does not wait for a member that has been suspected for 1 s or has acknowledged
        nothing for 5 s. If this node may have missed a message from such a member as a result, it
        receives a LaggedEvent.

        Raises `invalid_config` for an invalid subject; `conflict` if this application has joined
        the group only to send; `busy` if there would be more than 1,000,000 subscriptions, or more
        than 64 different arrangements of wildcards (`a.*` and `b.*` have the same arrangement).
        """
        self._native.subscribe(subject).wait()

    def request_subject(
        self,
        subject: str,
        bytes: Payload,
        timeout: Duration | None = 5.0,
        *,
        headers: Headers | None = None,
    ) -> bytes:
        """Send a request to one other subscriber of a subject, and return its response.

        The request goes to the healthy subscriber that has the fewest unanswered requests from this
        node, and arrives there as a SubjectRequestEvent. A request that fails is not retried.

        `timeout` is in seconds; None waits without a limit.

        Raises `not_available`, immediately, if there is no subscriber; `not_available` if the
        subscriber rejected the request; `timeout` if the subscriber has died or did not respond in
        time; `invalid_config` for an invalid subject, or one with a wildcard; `payload_too_large`,
        `busy`.
        """
        timeout = to_seconds("timeout", timeout)
        pending = self._native.request("", subject, bytes, timeout, headers)
        response: builtins.bytes = pending.wait()
        return response

    def request_subject_event(
        self,
        subject: str,
        bytes: Payload,
        timeout: Duration | None = 5.0,
        *,
        headers: Headers | None = None,
    ) -> AnswerEvent:
        """Send a request as `request_subject` does, and return the whole AnswerEvent.

        `timeout` is in seconds; None waits without a limit.

        Raises the same as `request_subject`.
        """
        timeout = to_seconds("timeout", timeout)
        pending = self._native.request_event("", subject, bytes, timeout, headers)
        event: AnswerEvent = pending.wait()
        return event

    def announce(self, subject: str, key: str, value: Payload = b"") -> None:
        """Add a presence entry of this node under a subject, or replace its value.

        The entry vanishes when this node leaves the group or dies. If it has vanished because of a
        network partition, it returns when the partition heals. The call waits for the other members
        as `subscribe` does.

        Raises `invalid_config` for an invalid subject, or for a key that is empty, contains control
        characters or is longer than 255 bytes; `payload_too_large` for a value of more than 1024
        bytes; `busy` if this node would have more than 100,000 entries.
        """
        self._native.announce(subject, key, value).wait()

    def presence(self, subject: str) -> list[PresenceEntry]:
        """Return the presence entries of all members under a subject, which can have wildcards.

        The result includes this node's own entries, and is sorted by subject, key and node name.
        The call has to wait only if the entries of a new member are still arriving.

        Raises `invalid_config` for an invalid subject.
        """
        entries: list[PresenceEntry] = self._native.presence(subject).wait()
        return entries

    # End of methods as for asyncio.


Group.__module__ = "seafoam.blocking"
