"""The membership of a framework integration in a group of the shared cluster."""

import asyncio
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any, Self

from seafoam import _exit, _shared, _uwsgi
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._forked import call_in_child
from seafoam._handlers import report
from seafoam._log import ErrorLog, records
from seafoam._mailbox import Waiter, wake
from seafoam._native import (
    ClosedEvent,
    LaggedEvent,
    MemberEvent,
    MessageEvent,
    RequestEvent,
    SubjectMessageEvent,
)
from seafoam._rooms import Rooms
from seafoam._threads import Thread
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster, Group
lazy from seafoam import Event, Receipt

PATIENCE_SECONDS = 0.05
"""Maximum time that a call waits for another process, which may be stopped or dead."""

CONFIRM_SECONDS = 0.5
"""Maximum time that a process that only sends waits for its receivers.

It waits because a job can call `os._exit`, which discards its queue.
"""

_SILENT_SECONDS = 10.0
"""Time for which calls do not wait again for a member that has not confirmed a message."""

_START_SECONDS = 5.0
"""Maximum time that the first call waits for the node to find the others."""

_GREETING_SECONDS = 0.2
"""Maximum time that the first call then waits for their greetings."""

_POLL_SECONDS = 0.001
_UNDELIVERABLE = (ErrorCode.BUSY, ErrorCode.CONFLICT)
"""The send queue is full, or the node has lost its name after it had joined."""
_TICK_SECONDS = 0.5


class Link(ABC):
    """One group, which all objects of an integration in this process use.

    A thread reads the group, so that no event loop has to run. Each member greets each new one.
    """

    def __init__(self, cluster: Cluster, group: Group, reads: bool) -> None:
        self.group = group
        group._native.queue_during_name_wait()
        self.rooms = Rooms(self.group._native)
        self.node = cluster.local_node().name
        self.is_ready = False
        """Whether the wait for the others is over. False again after the cluster's end or fork."""
        self.is_server = False
        """Whether this process has clients or readers. It then stays, and need not wait to send."""
        self._cluster = cluster
        self._has_cluster = False
        self._reads = reads
        self._lock = threading.RLock()
        self._unawaited: dict[str, float] = {}
        """The members whose confirmation no call waits for, and until when."""
        self._unrouted_until = 0.0
        """Until when calls that wait name their receivers, so that they can skip a silent one."""
        self._thread = Thread(f"seafoam-{group.name}", self._run)

    @classmethod
    def open(
        cls,
        name: str,
        config: Mapping[str, Any],
        reads: bool = True,
        *,
        all_rooms: bool = False,
    ) -> Self:
        """Return the link with this name. Start the cluster and join the group if necessary.

        Without `reads`, the others send nothing to this process, unless another caller reads.
        Once a caller has passed `all_rooms`, the process gets the messages of every room.
        """
        _uwsgi.check_thread()  # before the group is joined
        cluster = _shared.shared(**config)
        with _locks.setdefault(None, threading.Lock()):
            link = _links.get(name)
            if isinstance(link, cls) and link._cluster is cluster:
                if link._reads or not reads:
                    if all_rooms and not link.rooms.has_all:
                        link.rooms.add_all()
                        link.is_ready = False
                    return link
                # The link only sends. A group cannot begin to read, so it is joined anew.
                link.is_ready = False
                link.group.leave()
            if all_rooms:
                native = cluster._group_with_all_subjects(name)
                group = Group(name, native, cluster._work, ErrorLog(cluster))
            else:
                group = cluster.group(name, reads=reads)
            link = _links[name] = cls(cluster, group, reads)
            if all_rooms:
                link.rooms.add_all()
            link.start()
            _shared.before_leave(link._leaving)
            return link

    def start(self) -> None:
        """Begin to read the group."""
        self._thread.start()
        _exit.join_at_exit(self)

    async def ready(self) -> None:
        """Wait until the other members know this one, or it is clear that there are none."""
        with self._starting():
            await self._meet_members(_START_SECONDS)

    async def require_cluster(self) -> None:
        """Raise `timeout` if the node has not found its cluster yet, or waits for its name."""
        if not self._has_cluster:
            await self._meet_members(CONFIRM_SECONDS)
        if not self._has_cluster:
            # A node that waits for its name is ready too. Only a message shows the difference.
            with self._lock:
                greeting = self._greeting()
            await self.group.asyncio.publish(greeting, CONFIRM_SECONDS)
            self._has_cluster = True

    async def _meet_members(self, timeout: float) -> None:
        await self.group.asyncio.ready(timeout=timeout)
        for seconds in self._greeting_delays():
            await asyncio.sleep(seconds)
        self._has_cluster = self._has_cluster or bool(self.others())

    def ready_blocking(self) -> None:
        """Like `ready`, for threads."""
        with self._starting():
            self.group.ready(timeout=_START_SECONDS)
            for seconds in self._greeting_delays():
                time.sleep(seconds)

    @contextmanager
    def _starting(self) -> Iterator[None]:
        """Mark the link as ready after the block, even if the node has not found its cluster.

        The node keeps searching. Until then it queues what is posted, and a `publish` fails.
        """
        with suppress(SeafoamTimeoutError):
            yield
        with self._lock:
            self.is_ready = not self._cluster.is_closed()

    def _greeting_delays(self) -> Iterator[float]:
        """Yield times to sleep while greetings are needed, or members still filter by room."""
        deadline = time.monotonic() + _GREETING_SECONDS
        while time.monotonic() < deadline and (self.rooms.is_adding_all() or self._lacks_state()):
            yield _POLL_SECONDS

    def _lacks_state(self) -> bool:
        """Return whether a greeting is missing whose content this process needs."""
        return False

    def others(self) -> list[str]:
        """Return the names of the other members."""
        return [node.name for node in self.group.members() if node.name != self.node]

    async def post(
        self, frame: bytes, to: list[str] | None = None, room: str | None = None
    ) -> bool:
        """Send a message, and let other tasks run. Return False if it was dropped.

        It goes to the processes in `to`, to those that have the `room`, or to all. Unless this
        process is a server, the call waits until the receivers have the message.
        """
        subject = self._subject(room)
        is_sent = self.is_server and self._try_post(frame, to, subject)
        if not is_sent:
            publish = self.group.asyncio.publish
            with self._dropping_undeliverable():
                if self.is_server:
                    await publish(frame, PATIENCE_SECONDS, to=to, subject=subject)
                else:
                    awaited = None if subject else self._post_to_unawaited(frame, to)
                    self._note(await publish(frame, CONFIRM_SECONDS, to=awaited, subject=subject))
                is_sent = True
        await asyncio.sleep(0)
        return is_sent

    def post_blocking(self, frame: bytes, room: str | None = None) -> None:
        """Like `post`, for threads."""
        subject = self._subject(room)
        if not self.is_server:
            self.confirm(frame, None, subject)
        elif not self._try_post(frame, None, subject):
            with self._dropping_undeliverable():
                self.group.publish(frame, PATIENCE_SECONDS, subject=subject)

    def confirm(self, frame: bytes, to: list[str] | None, subject: str | None = None) -> None:
        """Send a message, and block until its receivers have it and all earlier ones."""
        with self._dropping_undeliverable():
            awaited = None if subject else self._post_to_unawaited(frame, to)
            self._note(self.group.publish(frame, CONFIRM_SECONDS, to=awaited, subject=subject))

    def _subject(self, room: str | None) -> str | None:
        """Return the subject for a message to a room, or None if it goes to all members."""
        if room is None or time.monotonic() < self._unrouted_until:
            return None
        return self.rooms.route(room)

    def _post_to_unawaited(self, frame: bytes, to: list[str] | None) -> list[str] | None:
        """Post a message to the receivers that no call waits for, and return the other ones."""
        now = time.monotonic()
        skipped = {name for name, until in self._unawaited.copy().items() if until > now}
        if not skipped:
            return to
        receivers = self.others() if to is None else to
        unawaited = [name for name in receivers if name in skipped]
        # If the queue is full, the caller must publish to all receivers.
        if unawaited and not self._try_post(frame, unawaited):
            return to
        return [name for name in receivers if name not in skipped]

    def _note(self, receipt: Receipt) -> None:
        """Stop waiting for the members that a receipt lists as missing, for `_SILENT_SECONDS`."""
        if receipt.missing:
            until = self._unrouted_until = time.monotonic() + _SILENT_SECONDS
            for name in {node.name for node in receipt.missing}.intersection(self.others()):
                self._unawaited[name] = max(until, self._unawaited.get(name, 0.0))

    def _try_post(self, frame: bytes, to: list[str] | None, subject: str | None = None) -> bool:
        """Post a message. Return False if the queue is full; `publish` still accepts it then."""
        try:
            self.group.post(frame, to=to, subject=subject)
        except SeafoamError as error:
            if error.code not in _UNDELIVERABLE:
                raise
            return False
        return True

    @contextmanager
    def _dropping_undeliverable(self) -> Iterator[None]:
        """Log a message that cannot be sent now, instead of failing.

        A process that only sends fails without its name, because it has no local clients to serve.
        """
        try:
            yield
        except SeafoamError as error:
            is_useless = error.code is ErrorCode.CONFLICT and not self.is_server
            if is_useless or error.code not in _UNDELIVERABLE:
                raise
            records.warning("group %s: a message was dropped: %s", self.group.name, error)

    def join(self) -> None:
        """Wait for the end of the thread, after the cluster was closed."""
        self._thread.join(1.0)

    def _run(self) -> None:
        """Handle the events of the group until it ends. Readers are woken without the lock."""
        events, woken = self.group._native.events_in_background(), list[Waiter]()
        tick_at = 0.0
        while True:
            batch = events.next_batch(_TICK_SECONDS)
            with self._lock:
                for event in batch:
                    self._handle_or_log(event, woken)
                if batch and isinstance(batch[-1], ClosedEvent):
                    self.is_ready = False
                    self._ended()
                    break
                if (now := time.monotonic()) >= tick_at:
                    tick_at = now + _TICK_SECONDS
                    self._handle_or_log(None, woken)
            wake(woken)
        wake(woken)

    def _handle_or_log(self, event: Event | None, woken: list[Waiter]) -> None:
        """Handle an event, or the passing of time. A failure costs only this event."""
        try:
            if event is None:
                self._tick()
            else:
                self._handle(event, woken)
        except Exception as error:  # noqa: BLE001 - other members can send anything
            if isinstance(error, SeafoamError) and error.code is ErrorCode.CLOSED:
                return
            if event is None:
                records.exception("group %s: the periodic cleanup failed", self.group.name)
            else:
                report(self.group._native, self.group._log, event, error)

    def _handle(self, event: Event, woken: list[Waiter]) -> None:
        if isinstance(event, (SubjectMessageEvent, MessageEvent)):
            self._receive(event.sender.name, event.bytes, woken, is_request=False)
        elif isinstance(event, RequestEvent):
            answer = self._receive(event.sender.name, event.bytes, woken, is_request=True)
            self.group.reply(event.id, answer)
        elif isinstance(event, MemberEvent):
            self._member(event.node.name, event.joined)
            if event.joined:
                self.group.post(self._greeting(), to=[event.node.name])
            else:
                self._unawaited.pop(event.node.name, None)
        elif isinstance(event, LaggedEvent):
            missed = event.missed or "an unknown number of"
            records.warning("group %s: this process missed %s messages", self.group.name, missed)
            self.group.post(self._greeting())

    def _leaving(self) -> None:
        with self._lock:
            self.is_ready = False
            self._hand_over()

    # Subclasses define the following methods, which are called with the lock held.

    @abstractmethod
    def _greeting(self) -> bytes:
        """Return the first message for a new member."""

    @abstractmethod
    def _receive(self, sender: str, frame: bytes, woken: list[Waiter], is_request: bool) -> bytes:
        """Handle a message or a request, and return the answer."""

    def _member(self, name: str, joined: bool) -> None:  # noqa: B027 - optional
        """Handle a member that has joined or is gone."""

    def _tick(self) -> None:  # noqa: B027 - optional
        """Clean up. Called about twice a second."""

    def _hand_over(self) -> None:  # noqa: B027 - optional
        """Send the last messages before the node leaves."""

    def _ended(self) -> None:  # noqa: B027 - optional
        """Handle the end of the cluster."""


_links: dict[str, Link] = {}
# The lock is created at its first use in a process, so that gevent can patch `threading` before.
_locks: dict[None, threading.Lock] = {}


def _reset_after_fork() -> None:
    """Make the users of the parent's links open new ones in a forked child."""
    for link in _links.values():
        link.is_ready = False
    _links.clear()
    _locks.clear()


call_in_child(_reset_after_fork)
