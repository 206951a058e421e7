"""Routes the messages of channel layers between processes.

A process-specific channel, which has a `!` in its name, belongs to the process that created it.
That process also stores its group memberships, and subscribes to these groups or to all. A group
message goes once to each subscriber.

A normal channel belongs to no process. Its readers announce themselves, and a sender picks one.
Without a reader that answers, the message waits in the sender, or in a server if the sender is
none. All processes store the group memberships of such a channel.

A frame is a MessagePack array that begins with its kind. Later versions can append fields.
"""

import asyncio
import hashlib
import itertools
import math
import time
from time import monotonic

from msgpack import packb, unpackb

from seafoam._channel_groups import Change, Memberships
from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._link import CONFIRM_SECONDS, PATIENCE_SECONDS, Link
from seafoam._log import records
from seafoam._loop import arrival_within
from seafoam._mailbox import BURST, Mailbox, Waiter, wake
from seafoam._native import Pending
from seafoam._words import ErrorCode
lazy from seafoam.blocking import Cluster, Group

MAX_CHANNELS = 1_000_000
"""Number of channels with messages or readers in one process at which new channels are full."""

_TOKEN_LENGTH = 16
_FULL = b"full"
_MAX_REJECTIONS = 16_384
"""Number of rejected messages whose senders can still ask to keep them."""
_REQUEST_SECONDS = 60.0
_FLUSH_SECONDS = 5.0
_SWEEP_SECONDS = 10.0
_REMEMBER_SECONDS = 60.0


def _token(node: str) -> str:
    """Return the part of a channel name that identifies a process."""
    return hashlib.blake2s(node.encode(), digest_size=_TOKEN_LENGTH // 2).hexdigest()


def token_in(channel: str) -> str:
    """Return the token of the process that a process-specific channel belongs to."""
    return channel.partition("!")[0][-_TOKEN_LENGTH:]


class Router(Link):
    """The channels and groups of this process."""

    def __init__(self, cluster: Cluster, group: Group, reads: bool) -> None:
        super().__init__(cluster, group, reads)
        self.token = _token(self.node)
        self._boxes: dict[str, Mailbox] = {}
        self._own = Memberships(0.0, self.rooms)
        self._common = Memberships(_REMEMBER_SECONDS)
        self._reading: set[str] = set()
        """The normal channels that this process reads."""
        self._readers: dict[str, set[str]] = {}
        """The normal channels that each other process reads."""
        self._nodes: dict[str, str] = {}
        """The names of the other processes by their tokens."""
        self._late: dict[str, Pending] = {}
        """An unanswered request for each process that calls no longer wait for."""
        self._is_server: dict[str, bool] = {}
        """Whether each other process is a server. Its greeting says so."""
        self._with_all_rooms: set[str] = set()
        """The other processes that are known to get the messages of all groups."""
        self._numbers = itertools.count(time.time_ns())  # a later process can have this name
        self._rejected: dict[tuple[str, int], None] = {}
        """The sender and the number of the latest requests that found their channel full."""
        self._turn = 0
        self._sweep_at = monotonic() + _SWEEP_SECONDS

    def become_server(self) -> None:
        """Announce that this process has readers, so that jobs wait until it has their messages."""
        if not self.is_server:
            with self._lock, self._dropping_undeliverable():
                self.is_server = True
                self._announce(self._greeting(wants_reply=False))

    def _announce(self, frame: bytes) -> None:
        """Post a change that later members get with the greeting.

        A process without others sends nothing, because that fails while it waits for its name.
        """
        if self.others():
            self.group.post(frame)

    def mailbox(self, channel: str) -> Mailbox:
        """Return the mailbox of a channel that the caller is about to read."""
        with self._lock:
            box = self._box(channel)
            box.read_at = monotonic()
            if "!" not in channel and channel not in self._reading:
                self._announce(packb(("reads", channel, True)))
                self._reading.add(channel)
            return box

    async def send(self, channel: str, body: bytes, seconds: float, capacity: int) -> bool:
        """Send a message to a channel. Return False if the channel is full."""
        # Only a server can keep a message until the reader of a normal channel is found.
        if (token_in(channel) != self.token) if "!" in channel else not self.is_server:
            await self.require_cluster()
        woken: list[Waiter] = []
        with self._lock:
            nodes = self._route(channel)
            if nodes is None and not self.is_server:
                nodes = self._route_to_server(channel)
            entry = (monotonic() + seconds, body)
            is_stored = nodes is None and self._store(channel, entry, capacity, woken, burst=False)
        if nodes is None:
            wake(woken)
            await asyncio.sleep(0)
            return is_stored
        for node in nodes:
            if await self._send_to(node, ("send", channel, body, seconds), capacity):
                return True
        # Without a node to try, the process of the channel is gone. That does not count as full.
        return not nodes

    async def _send_to(self, node: str, head: tuple[object, ...], capacity: int) -> bool:
        """Send a message to a process. Return False if it was rejected.

        If the response is late, the caller takes the message as accepted, so the receiver must
        keep it regardless of the capacity.
        """
        if self._is_late(node):
            return await self.post(packb((*head, BURST)), [node])
        number = next(self._numbers)
        try:
            answer = await self._request(node, packb((*head, capacity, number)))
        except SeafoamError as error:
            if error.code is not ErrorCode.BUSY:
                raise
            return False
        # The receiver may yet reject the request. `keep` then makes it store the message anyway.
        if answer is None:
            return self._try_post(packb(("keep", *head[1:], number)), [node])
        return answer != _FULL

    async def group_send(self, group: str, body: bytes, seconds: float) -> None:
        """Send a message to the channels of a group."""
        woken: list[Waiter] = []
        with self._lock:
            now = monotonic()
            self._deliver(group, (now + seconds, body), now, woken)
            for channel, capacity in self._common.channels(group, now):
                self._store_or_forward(channel, (now + seconds, body), capacity, woken)
        if woken:
            wake(woken)
        await self.post(packb(("group", group, body, seconds)), room=group)

    async def set_membership(self, group: str, channel: str, seconds: float, capacity: int) -> None:
        """Add a channel to a group for some time, or remove it if the time is 0."""
        with self._lock:
            if "!" in channel:
                change = Change(group, channel, 0.0, seconds, capacity)
                nodes = self._route(channel)
                if nodes is None:
                    self._own.apply(change)
            else:
                # The version must exceed the last one even if this host's clock is behind.
                version = max(time.time(), self._common.version(group, channel) + 0.001)
                change = Change(group, channel, version, seconds, capacity)
                self._common.apply(change)
                nodes = self.others()
        if nodes is None:
            if seconds > 0:
                await self.rooms.confirm(group)
            return
        frames = dict.fromkeys(nodes, packb(("member", change)))
        if nodes and "!" in channel and seconds > 0 and nodes[0] not in self._with_all_rooms:
            # The process of the channel responds before the others have its subscription.
            self.rooms.expect_join(group)
            frames = dict.fromkeys(self._is_server.copy(), packb(("joining", group))) | frames
        await asyncio.gather(*(self._ask(node, frame) for node, frame in frames.items()))

    async def flush(self) -> None:
        """Remove all messages and memberships in all processes."""
        with self._lock:
            self._clear()
        answers = self.group.asyncio.ask(packb(("flush",)), _FLUSH_SECONDS)
        failed = {answer.node.name async for answer in answers if answer.error}
        if missing := sorted(failed.intersection(self.others())):
            raise SeafoamTimeoutError(f"{', '.join(missing)} did not confirm the flush")

    async def _ask(self, node: str, frame: bytes) -> None:
        """Send a frame to a process, and wait briefly until it has handled it."""
        try:
            if not self._is_late(node):
                await self._request(node, frame)
                return
        except SeafoamError as error:
            if error.code is not ErrorCode.BUSY:
                raise
        await self.post(frame, [node])

    async def _request(self, node: str, frame: bytes) -> bytes | None:
        """Return the response of a process, or None if it is late. Raises `busy`.

        After one late response, calls do not wait for this process until that one has arrived.
        """
        seconds = PATIENCE_SECONDS if self.is_server else max(PATIENCE_SECONDS, CONFIRM_SECONDS)
        try:
            pending = self.group._native.request(node, None, frame, _REQUEST_SECONDS, None)
            answer = await arrival_within(pending, seconds)
        except SeafoamError as error:
            if error.code in (ErrorCode.UNKNOWN_NODE, ErrorCode.TIMEOUT, ErrorCode.NOT_AVAILABLE):
                return b""  # the process is gone, or has logged why it rejected the frame
            raise
        if answer is None and node in self._readers:
            self._late[node] = pending
        return None if answer is None else bytes(answer[0])

    def _subject(self, room: str | None) -> str | None:
        # A call that waits for the subscribers of a subject cannot skip the jobs among them.
        if not self.is_server and any(
            self._is_server.get(node) is False for node in self._with_all_rooms.copy()
        ):
            return None
        return super()._subject(room)

    def _is_late(self, node: str) -> bool:
        """Return whether the response to an earlier request to this process is still overdue."""
        with self._lock:
            try:
                if node not in self._late:
                    return False
                if self._late[node].take() is None:
                    return True
            except SeafoamError as error:
                records.debug("group %s: %s did not answer: %s", self.group.name, node, error)
            del self._late[node]
            return False

    # The remaining methods need the lock.

    def _route(self, channel: str) -> list[str] | None:
        """Return the processes to try for a channel in order, or None for this process.

        Messages that wait here for a reader are forwarded first, so that none is overtaken.
        """
        if "!" in channel:
            token = token_in(channel)
            if token == self.token:
                return None
            if token in self._nodes:
                return [self._nodes[token]]
            # The thread may not have handled the event of a new member yet.
            return [node for node in self.others() if _token(node) == token]
        readers = [
            node
            for node, channels in self._readers.items()
            if channel in channels and not self._is_late(node)
        ]
        if channel in self._reading or not readers:
            return None
        # Round robin among the readers.
        self._turn += 1
        first = self._turn % len(readers)
        readers = readers[first:] + readers[:first]
        self._forward_waiting(channel, readers)
        return readers

    def _route_to_server(self, channel: str) -> list[str] | None:
        """Return a server to hold the messages of a normal channel until it has a reader."""
        servers = [node for node, is_server in self._is_server.items() if is_server]
        servers = [node for node in servers if not self._is_late(node)]
        if "!" in channel or not servers:
            return None
        self._forward_waiting(channel, [min(servers)])
        return [min(servers)]

    def _box(self, channel: str) -> Mailbox:
        box = self._boxes.get(channel)
        if box is None:
            box = self._boxes[channel] = Mailbox(self._lock)
            box.is_closed = self._cluster.is_closed()
        return box

    def _store(
        self,
        channel: str,
        entry: tuple[float, bytes],
        capacity: int,
        woken: list[Waiter],
        burst: bool,
    ) -> bool:
        """Put a message into a local channel. Return False if that or the channel table is full."""
        if len(self._boxes) >= MAX_CHANNELS and channel not in self._boxes:
            return False
        return self._box(channel).put(entry, capacity, woken, burst=burst)

    def _deliver(
        self, group: str, entry: tuple[float, bytes], now: float, woken: list[Waiter]
    ) -> None:
        """Store a group message in the process-specific channels of this process."""
        full = 0
        for channel, capacity in self._own.channels(group, now):
            if not self._store(channel, entry, capacity, woken, burst=True):
                full += 1
        if full:
            records.info("%s full channels of the group %s missed a message", full, group)

    def _store_or_forward(
        self, channel: str, entry: tuple[float, bytes], capacity: int, woken: list[Waiter]
    ) -> None:
        """Store or forward a message whose sender does not wait for the outcome."""
        nodes = self._route(channel)
        if nodes:
            self._forward(nodes[0], channel, entry, capacity)
        elif nodes is None and not self._store(channel, entry, capacity, woken, burst=True):
            # A sender was told that a message with this capacity is accepted.
            log = records.warning if capacity == BURST else records.info
            log("the full channel %s missed a message", channel)

    def _forward(self, node: str, channel: str, entry: tuple[float, bytes], capacity: int) -> None:
        """Post a message to another process with its remaining lifetime, unless it has expired."""
        expires_at, body = entry
        seconds = expires_at - monotonic()
        if seconds > 0:
            with self._dropping_undeliverable():
                self.group.post(packb(("send", channel, body, seconds, capacity)), to=[node])

    def _forward_waiting(self, channel: str, nodes: list[str]) -> None:
        """Spread the messages that wait in a normal channel over these processes."""
        if (box := self._boxes.get(channel)) is not None:
            for number, entry in enumerate(box.take_all()):
                # These messages were accepted once, so the receiver must accept all of them.
                self._forward(nodes[number % len(nodes)], channel, entry, BURST)

    def _forward_to_readers(self) -> None:
        """Forward the waiting messages of all normal channels that have readers elsewhere."""
        for channel in {channel for channels in self._readers.values() for channel in channels}:
            if len(self._boxes.get(channel, ())) > 0:
                self._route(channel)  # forwards as a side effect

    def _stop_reading(self, channel: str) -> None:
        self._announce(packb(("reads", channel, False)))
        self._reading.discard(channel)

    def _clear(self) -> None:
        for box in self._boxes.values():
            box.take_all()
        self._own.clear()
        self._common.clear()

    def _lacks_state(self) -> bool:
        return any(name not in self._is_server for name in self.others())

    def _greeting(self, wants_reply: bool = True) -> bytes:
        # The reply matters after a pause, when only one side has seen the other one return.
        changes, role = self._common.changes(), (self.is_server, self.rooms.has_all)
        return bytes(packb(("hello", list(self._reading), changes, wants_reply, *role)))

    def _receive(self, sender: str, frame: bytes, woken: list[Waiter], is_request: bool) -> bytes:
        match unpackb(frame):
            case ["group", str(group), bytes(body), float(seconds), *_]:
                now = monotonic()
                self._deliver(group, (now + seconds, body), now, woken)
            case ["send", str(channel), bytes(body), float(seconds), int(capacity), *more]:
                entry = (monotonic() + seconds, body)
                if not is_request or self._route(channel) is not None:
                    self._store_or_forward(channel, entry, capacity, woken)
                elif not self._store(channel, entry, capacity, woken, burst=False):
                    self._note_rejection(sender, more)
                    return _FULL
            case ["keep", str(channel), bytes(body), float(seconds), int(number), *_]:
                if (sender, number) in self._rejected:
                    del self._rejected[sender, number]
                    self._store_or_forward(channel, (monotonic() + seconds, body), BURST, woken)
            case ["member", change, *_]:
                self._apply(change)
            case ["joining", str(group), *_]:
                self.rooms.expect_join(group)
            case ["reads", str(channel), bool(reads), *_]:
                self._set_reader(sender, channel, reads)
            case [
                "hello",
                list(channels),
                list(changes),
                bool(wants_reply),
                bool(is_server),
                bool(has_all_rooms),
                *_,
            ]:
                # A process that is gone has no entry, and must not get a new one.
                if sender in self._readers:
                    self._note_role(sender, is_server=is_server, has_all_rooms=has_all_rooms)
                    self._readers[sender] = set(map(str, channels[:MAX_CHANNELS]))
                    self._forward_to_readers()
                for change in changes:
                    self._apply(change)
                if wants_reply:
                    self.group.post(self._greeting(wants_reply=False), to=[sender])
            case ["flush", *_]:
                self._clear()
            case _:
                raise ValueError(f"{frame[:40]!r} is not a frame of a channel layer")
        return b""

    def _note_rejection(self, sender: str, fields: list[object]) -> None:
        """Remember a rejected request for a later `keep`. `fields` can begin with its number."""
        if fields and isinstance(number := fields[0], int):
            self._rejected[sender, number] = None
            if len(self._rejected) > _MAX_REJECTIONS:
                del self._rejected[next(iter(self._rejected))]

    def _note_role(self, sender: str, *, is_server: bool, has_all_rooms: bool) -> None:
        """Store what a greeting says about its sender."""
        if has_all_rooms:
            self._with_all_rooms.add(sender)
        self._is_server[sender] = is_server
        # A process without readers needs no message, and may be a job that has just exited.
        self._unawaited[sender] = 0.0 if is_server else math.inf

    def _apply(self, fields: object) -> None:
        match fields:
            case [str(group), str(channel), float(version), float(seconds), int(capacity), *_]:
                table = self._own if "!" in channel else self._common
                table.apply(Change(group, channel, version, seconds, capacity))
            case _:
                raise ValueError(f"{fields!r:.80} is not a change of a group")

    def _set_reader(self, node: str, channel: str, reads: bool) -> None:
        channels = self._readers.get(node)
        if channels is None:
            return  # the process is gone
        if not reads:
            channels.discard(channel)
        elif len(channels) < MAX_CHANNELS:
            channels.add(channel)
            self._route(channel)  # forwards the waiting messages to the new reader

    def _member(self, name: str, joined: bool) -> None:
        self._late.pop(name, None)
        self._with_all_rooms.discard(name)
        if joined:
            self._nodes[_token(name)] = name
            self._readers[name] = set()
        else:
            self._nodes.pop(_token(name), None)
            self._readers.pop(name, None)
            self._is_server.pop(name, None)

    def _tick(self) -> None:
        """Stop reading idle channels, forward waiting messages, and drop what has expired."""
        now = monotonic()
        for channel in [name for name in self._reading if not self._box(name).is_read(now)]:
            self._stop_reading(channel)
        self._forward_to_readers()
        if now < self._sweep_at:
            return
        self._sweep_at = now + _SWEEP_SECONDS
        self._own.expire()
        self._common.expire()
        for channel, box in list(self._boxes.items()):
            box.expire(now)
            if len(box) == 0 and not box.is_read(now - _SWEEP_SECONDS):
                del self._boxes[channel]

    def _hand_over(self) -> None:
        """Pass the messages of normal channels to other processes before this one leaves."""
        for channel in list(self._reading):
            self._stop_reading(channel)
        self._forward_to_readers()
        # Other processes may be short commands too, so the oldest one takes the rest.
        others = [node for node in self.group.members() if node.name != self.node]
        if others:
            oldest = min(others, key=lambda node: (self._is_late(node.name), node.generation)).name
            for channel in [name for name in self._boxes if "!" not in name]:
                self._forward_waiting(channel, [oldest])

    def _ended(self) -> None:
        for box in self._boxes.values():
            box.close()
