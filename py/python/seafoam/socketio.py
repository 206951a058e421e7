"""Client managers for python-socketio that connect several servers without a message queue.

    manager = seafoam.socketio.AsyncManager(cluster_name="chat")
    sio = socketio.AsyncServer(client_manager=manager)

This module needs the package `python-socketio`.
"""

import logging
import math
import select
import threading
import uuid
import weakref
from collections.abc import AsyncIterator, Iterator
from types import BuiltinFunctionType
from typing import Any

from socketio.async_pubsub_manager import AsyncPubSubManager
from socketio.base_manager import BaseManager
from socketio.pubsub_manager import PubSubManager

from seafoam import _shared
from seafoam._forked import call_in_child
from seafoam._lifespan import leave_shared
from seafoam._link import Link
from seafoam._log import records
from seafoam._mailbox import BURST, Mailbox, Waiter, wake
from seafoam._rooms import checked_route_by_room
from seafoam.blocking import Cluster

__all__ = ["AsyncManager", "Manager"]

_ADDRESS_FIELDS = {"emit": "room", "close_room": "room", "disconnect": "sid", "leave_room": "sid"}


def _room_name(namespace: str | None, room: object) -> str | None:
    """Return the name by which a room is routed, or None if its messages go to all servers."""
    if isinstance(room, int) or (isinstance(room, float) and room.is_integer()):
        room = str(int(room))  # equal numbers are the same room
    return " ".join((namespace or "/", room)) if isinstance(room, str) else None


class _Relay(Link):
    """Passes the messages of other processes to the managers of one channel."""

    def _greeting(self) -> bytes:
        return b""

    def note_join(self, message: dict[str, Any]) -> None:
        """Prepare for a new subscriber if a message adds a client to a room."""
        if message.get("method") == "enter_room" and (
            name := _room_name(message.get("namespace"), message.get("room"))
        ):
            self.rooms.expect_join(name)

    def room_of(self, message: dict[str, Any]) -> str | None:
        """Return the only room whose servers need a message, or None if it goes to all."""
        self.note_join(message)
        field = _ADDRESS_FIELDS.get(message.get("method", ""))
        room = None if field is None else message.get(field)
        if isinstance(room, (list, tuple)) and len(room) == 1:
            room = room[0]
        return _room_name(message.get("namespace"), room)

    def _receive(self, sender: str, frame: bytes, woken: list[Waiter], is_request: bool) -> bytes:
        if is_request:
            raise ValueError("Socket.IO servers answer no requests")
        if frame:  # a greeting is empty
            for port in _listening.get(self.group.name, ()):
                port.put(frame, woken)
        return b""


class _Port:
    """The connection of one manager to the others, in this process and elsewhere."""

    def __init__(
        self,
        manager: AsyncManager | Manager,
        channel: str,
        route_by_room: bool,
        config: dict[str, Any],
    ) -> None:
        Cluster(**config)  # raises for an unknown key or an invalid value
        if "://" in channel:  # the warning omits the URL, which can contain a password
            records.warning(
                "the first argument of a Socket.IO manager is the name of its channel, not a URL: "
                "remove the URL, and connect the servers with cluster_name and initial_hosts"
            )
        self._manager = weakref.ref(manager)
        self._channel = channel
        self._config = config
        self._reads = not manager.write_only
        self.routes = checked_route_by_room(route_by_room) and self._reads
        """Whether the manager subscribes to each of its rooms."""
        self._relay: _Relay | None = None
        self._rooms: dict[tuple[str, object], str] = {}
        """The routed rooms that have clients, with their names."""
        self._is_overloaded = False
        self._lock = threading.RLock()
        self.box = Mailbox(self._lock)
        _ports.add(self)
        weakref.finalize(manager, self._set_listening, False).atexit = False

    def relay(self) -> _Relay:
        """Return the link to the other processes, which may not be ready yet."""
        relay = self._relay
        if relay is None or not relay.is_ready:
            readers = [
                port for port in list(_ports) if port._reads and port._channel == self._channel
            ]
            all_rooms = not all(port.routes for port in readers)
            relay = _Relay.open(self._channel, self._config, bool(readers), all_rooms=all_rooms)
            with self._lock:
                # A new link has none of the subscriptions of this manager.
                if relay is not self._relay:
                    self._relay = relay
                    for name in self._rooms.values():
                        relay.rooms.add(name)
        return relay

    def update(self, rooms: dict[str, dict[object, Any]], namespace: str, room: object) -> None:
        """Subscribe to a room or unsubscribe, after the manager has changed its `rooms`."""
        key, name = (namespace, room), _room_name(namespace, room)
        if name is None or not self.routes:
            return
        with self._lock:
            has_clients = room in rooms.get(namespace, ())
            if has_clients and key not in self._rooms:
                self._rooms[key] = name
                if self._relay is not None:
                    self._relay.rooms.add(name)
            elif not has_clients and key in self._rooms:
                del self._rooms[key]
                if self._relay is not None:
                    self._relay.rooms.remove(name)

    def listen(self) -> None:
        """Begin to collect messages."""
        self._set_listening(True)

    def _set_listening(self, listens: bool) -> None:
        with _changing:
            # The list is replaced, not modified, because other threads iterate over it without a
            # lock.
            others = [port for port in _listening.get(self._channel, ()) if port is not self]
            _listening[self._channel] = [*others, self] if listens else others

    def put(self, frame: bytes, woken: list[Waiter]) -> None:
        """Store a message for the manager."""
        with self._lock:
            is_stored = self.box.put((math.inf, frame), BURST, woken, burst=False)
            if not is_stored and not self._is_overloaded:
                text = "group %s: the Socket.IO server does not keep up, and misses messages"
                records.warning(text, self._channel)
            # An overload lasts until the queue has drained, so that it is logged only once.
            self._is_overloaded = not is_stored or (self._is_overloaded and len(self.box) > 1)

    def encode(self, json: Any, message: dict[str, Any]) -> bytes:  # noqa: ANN401 - any module
        """Return the frame for a message, and pass it to the other managers of this process."""
        text = json.dumps(message)
        frame: bytes = text.encode() if isinstance(text, str) else text
        for port in _listening.get(self._channel, ()):
            if port is not self:
                woken: list[Waiter] = []
                port.put(frame, woken)
                wake(woken)
        return frame

    def decode(self, json: Any, frame: bytes | None) -> dict[str, Any] | None:  # noqa: ANN401
        """Return the message in a frame. Log a frame that contains none, and return None."""
        if frame is None:
            return None
        try:
            message = json.loads(frame.decode())
            if not isinstance(message, dict):
                raise TypeError(f"a message is an object, not {type(message).__name__}")
            if self._relay is not None:
                self._relay.note_join(message)
        except Exception as error:  # noqa: BLE001 - the application can choose the JSON module
            records.error("group %s: a message was dropped: %r", self._channel, error)
            if self._relay is not None:
                self._relay.group.count_failure()
            return None
        return message

    def reset_after_fork(self) -> None:
        """Give the manager its own identity in a forked child.

        Servers ignore messages with their own `host_id`, so workers with the same one would not
        receive each other's events.
        """
        self._lock = threading.RLock()
        self._relay = None
        self.box = Mailbox(self._lock)
        if (manager := self._manager()) is not None:
            manager.host_id = uuid.uuid4().hex


class _Subscribing(BaseManager):  # type: ignore[misc]  # python-socketio has no types
    """Subscribes to the rooms that have clients. All changes of rooms pass these two methods."""

    _port: _Port

    def basic_enter_room(
        self, sid: str, namespace: str, room: object, eio_sid: str | None = None
    ) -> None:
        super().basic_enter_room(sid, namespace, room, eio_sid=eio_sid)
        self._port.update(self.rooms, namespace, room)

    def basic_leave_room(self, sid: str, namespace: str, room: object) -> None:
        super().basic_leave_room(sid, namespace, room)
        self._port.update(self.rooms, namespace, room)


class AsyncManager(AsyncPubSubManager, _Subscribing):  # type: ignore[misc]
    """A client manager for `socketio.AsyncServer`, on the cluster that `seafoam.shared` returns.

    The process joins at the first client or the first event, so a server can load the application
    before it forks.
    """

    name = "seafoam"

    def __init__(
        self,
        channel: str = "socketio",
        write_only: bool = False,
        logger: logging.Logger | None = None,
        json: object = None,
        *,
        route_by_room: bool = False,
        **config: Any,  # noqa: ANN401 - `Options` cannot be used, because it has `logger` too
    ) -> None:
        """Check the settings. The node does not start yet.

        Servers with the same `channel` share their clients. With `write_only`, the manager only
        emits, and needs no server. With `route_by_room`, this process gets only the events of its
        own rooms and clients, and joins wait for the other servers. The other keyword arguments are
        configuration keys for `seafoam.shared`.

        Raises `invalid_config` for an unknown key or an invalid value.
        """
        super().__init__(channel=channel, write_only=write_only, logger=logger, json=json)
        self._port = _Port(self, channel, route_by_room, config)

    async def start(self) -> None:
        """Join the other processes now, for `on_startup`. Raises the errors of `seafoam.shared`."""
        await self._ready()

    async def close(self) -> None:
        """Leave and close the shared cluster of the process, for `on_shutdown`."""
        await leave_shared()

    def initialize(self) -> None:
        """Begin to receive the events of other servers. The server calls this."""
        if not self.write_only:
            self._port.listen()
        super().initialize()

    async def connect(self, eio_sid: str, namespace: str) -> str | None:
        """Register a client as soon as the events of other servers can reach it."""
        (await self._ready()).is_server = True
        sid: str | None = await super().connect(eio_sid, namespace)
        return sid

    async def pre_connect(self, eio_sid: str, namespace: str) -> str | None:
        """Create the id of a client. With `route_by_room`, wait until others can send to it."""
        if self._port.routes:
            await self._ready()
        sid: str | None = await super().pre_connect(eio_sid, namespace)
        await self._confirm(namespace, sid)
        return sid

    async def enter_room(
        self, sid: str, namespace: str, room: object, eio_sid: str | None = None
    ) -> None:
        """Add a client to a room. With `route_by_room`, wait until others send its events here."""
        await super().enter_room(sid, namespace, room, eio_sid=eio_sid)
        await self._confirm(namespace, room)

    async def _confirm(self, namespace: str, room: object) -> None:
        if self._port.routes and (name := _room_name(namespace, room)):
            await (await self._ready()).rooms.confirm(name)

    async def _ready(self) -> _Relay:
        relay = self._port.relay()
        if not relay.is_ready:
            await relay.ready()
        return relay

    async def _publish(self, data: dict[str, Any]) -> None:
        relay = await self._ready()
        await relay.post(self._port.encode(self.json, data), room=relay.room_of(data))

    async def _listen(self) -> AsyncIterator[dict[str, Any]]:
        port = self._port
        while True:
            if (message := port.decode(self.json, await port.box.get())) is not None:
                yield message


class Manager(PubSubManager, _Subscribing):  # type: ignore[misc]
    """A client manager for `socketio.Server` and Flask-SocketIO, with threads or greenlets.

    Otherwise like `AsyncManager`. Both kinds of servers can share a channel.
    """

    name = "seafoam"

    def __init__(
        self,
        channel: str = "socketio",
        write_only: bool = False,
        logger: logging.Logger | None = None,
        json: object = None,
        *,
        route_by_room: bool = False,
        **config: Any,  # noqa: ANN401 - `Options` cannot be used, because it has `logger` too
    ) -> None:
        """Check the settings, which are those of `AsyncManager`. The node does not start yet."""
        super().__init__(channel=channel, write_only=write_only, logger=logger, json=json)
        self._port = _Port(self, channel, route_by_room, config)

    def start(self) -> None:
        """Join the other processes now. Raises the errors of `seafoam.shared`."""
        self._ready()

    def close(self) -> None:
        """Leave and close the shared cluster of the process."""
        _shared.leave()

    def initialize(self) -> None:
        """Begin to receive the events of other servers. The server calls this.

        Raises RuntimeError if the server uses greenlets without monkey patching.
        """
        mode = getattr(self.server, "async_mode", None)
        is_patched = not isinstance(select.select, BuiltinFunctionType)
        if mode in ("eventlet", "gevent", "gevent_uwsgi") and not is_patched:
            raise RuntimeError(
                f"seafoam needs monkey patching with async_mode={mode!r}: call gevent's "
                'monkey.patch_all() or eventlet.monkey_patch() first, or use async_mode="threading"'
            )
        if not self.write_only:
            self._port.listen()
        super().initialize()

    # Methods as for asyncio: generated by `make bless`.
    def connect(self, eio_sid: str, namespace: str) -> str | None:
        """Register a client as soon as the events of other servers can reach it."""
        self._ready().is_server = True
        sid: str | None = super().connect(eio_sid, namespace)
        return sid

    def pre_connect(self, eio_sid: str, namespace: str) -> str | None:
        """Create the id of a client. With `route_by_room`, wait until others can send to it."""
        if self._port.routes:
            self._ready()
        sid: str | None = super().pre_connect(eio_sid, namespace)
        self._confirm(namespace, sid)
        return sid

    def enter_room(
        self, sid: str, namespace: str, room: object, eio_sid: str | None = None
    ) -> None:
        """Add a client to a room. With `route_by_room`, wait until others send its events here."""
        super().enter_room(sid, namespace, room, eio_sid=eio_sid)
        self._confirm(namespace, room)

    def _confirm(self, namespace: str, room: object) -> None:
        if self._port.routes and (name := _room_name(namespace, room)):
            self._ready().rooms.confirm_blocking(name)

    def _ready(self) -> _Relay:
        relay = self._port.relay()
        if not relay.is_ready:
            relay.ready_blocking()
        return relay

    def _publish(self, data: dict[str, Any]) -> None:
        relay = self._ready()
        relay.post_blocking(self._port.encode(self.json, data), room=relay.room_of(data))

    def _listen(self) -> Iterator[dict[str, Any]]:
        port = self._port
        while True:
            if (message := port.decode(self.json, port.box.get_blocking())) is not None:
                yield message

    # End of methods as for asyncio.


_ports: weakref.WeakSet[_Port] = weakref.WeakSet()
_listening: dict[str, list[_Port]] = {}
"""The ports of the running servers of each channel. A list is replaced, never changed."""
_changing = threading.RLock()


def _reset_after_fork() -> None:
    global _changing
    _changing = threading.RLock()
    for port in list(_ports):
        port.reset_after_fork()


call_in_child(_reset_after_fork)
