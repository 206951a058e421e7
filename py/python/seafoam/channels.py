"""A channel layer for Django Channels that needs no server.

    CHANNEL_LAYERS = {
        "default": {"BACKEND": "seafoam.channels.ChannelLayer", "CONFIG": {"cluster_name": "shop"}}
    }

This module needs the packages `channels` and `msgpack`.
"""

import re
import secrets
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Any, Unpack

from channels.exceptions import ChannelFull, MessageTooLarge
from channels.layers import BaseChannelLayer, channel_layers
from msgpack import packb, unpackb

from seafoam._channel_router import Router, token_in
from seafoam._duration import Duration
from seafoam._errors import failure
from seafoam._lifespan import leave_shared, run_lifespan
from seafoam._log import records
from seafoam._rooms import checked_route_by_room
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster
lazy from seafoam._options import Options

__all__ = ["ChannelLayer", "lifespan"]

MAX_MESSAGE_BYTES = 16 << 20

_REDIS_KEYS = {
    "hosts": "remove it, or name other machines in initial_hosts",
    "prefix": "cluster_name keeps projects apart",
    "symmetric_encryption_keys": "keys or keys_file encrypts the messages",
}


class ChannelLayer(BaseChannelLayer):  # type: ignore[misc]  # Channels has no types
    """A channel layer on a group of the cluster that `seafoam.shared` returns.

    Any thread and any event loop can use it. The process joins at the first call, so a server can
    load the application before it forks.
    """

    extensions = ["groups", "flush"]  # noqa: RUF012 - the specification demands a list
    ChannelFull = ChannelFull
    MessageTooLarge = MessageTooLarge

    def __init__(
        self,
        *,
        expiry: Duration = 60,
        group_expiry: Duration = 86400,
        capacity: int = 100,
        channel_capacity: Mapping[str | re.Pattern[str], int] | None = None,
        group: str = "channels",
        route_by_room: bool = False,
        **config: Unpack[Options],
    ) -> None:
        """Check the settings. The node does not start yet.

        Unread messages expire after `expiry` seconds, and memberships after `group_expiry`.
        `capacity` messages can wait in a channel, unless a pattern in `channel_capacity` matches
        its name. Layers with the same `group` share their channels. With `route_by_room`, this
        process gets only the messages of groups in which it has a channel, and `group_add` waits
        for the other processes. The other arguments are configuration keys for `seafoam.shared`.

        Raises ValueError for an unknown key or an invalid value.
        """
        super().__init__(expiry=_seconds("expiry", expiry), capacity=_count("capacity", capacity))
        self.group_expiry = _seconds("group_expiry", group_expiry)
        self.channel_capacity = self.compile_capacities(
            {
                pattern: _count(f"channel_capacity[{pattern!r}]", value)
                for pattern, value in (channel_capacity or {}).items()
            }
        )
        for key, advice in _REDIS_KEYS.items():
            if key in config:
                raise failure(
                    ErrorCode.INVALID_CONFIG, f"{key} is a setting of channels_redis: {advice}"
                )
        Cluster(**config)  # raises for an unknown key or an invalid value
        self._group = group
        self._all_rooms = not checked_route_by_room(route_by_room)
        self._config = config
        self._router: Router | None = None

    async def start(self) -> None:
        """Join the other processes now, instead of at the first call.

        Raises the errors of `seafoam.shared`.
        """
        await self._ready()

    async def close(self) -> None:
        """Leave and close the shared cluster of the process. The next call starts a new one."""
        await leave_shared()

    async def new_channel(self, prefix: str = "specific") -> str:
        """Return the name of a new channel, which only this process can read."""
        router = await self._ready()
        router.become_server()
        return f"{prefix.rstrip('.')}.{router.token}!{secrets.token_hex(12)}"

    async def send(self, channel: str, message: dict[str, Any]) -> None:
        """Send a message to a channel. It is dropped if the process of the channel is gone.

        If that process responds too late, the call returns, and the channel keeps the message even
        beyond its capacity.

        Raises ChannelFull and MessageTooLarge, and TypeError for an invalid name or message.
        """
        self.require_valid_channel_name(channel)
        body, router = _encode(message), await self._ready()
        if not await router.send(channel, body, float(self.expiry), self.get_capacity(channel)):
            raise ChannelFull(channel)

    async def receive(self, channel: str) -> dict[str, Any]:
        """Wait for the next message of a channel. A cancelled call loses no message.

        `channel` must be a full name, not the prefix of a process, which ends in `!`.

        Raises `closed` if the cluster ends meanwhile.
        """
        self.require_valid_channel_name(channel)
        router = await self._ready()
        if "!" in channel and token_in(channel) != router.token:
            # The Redis layer raises the same class.
            raise AssertionError(f"the channel {channel} belongs to another process")
        router.become_server()
        while True:
            body = await router.mailbox(channel).get()
            try:
                if body is not None:
                    return _decode(body)
            except (ValueError, TypeError) as error:
                router.group.count_failure()
                records.error("a message for the channel %s was dropped: %r", channel, error)

    async def group_add(self, group: str, channel: str) -> None:
        """Add a channel to a group for `group_expiry` seconds. It can belong to any process."""
        await self._set_membership(group, channel, float(self.group_expiry))

    async def group_discard(self, group: str, channel: str) -> None:
        """Remove a channel from a group, if it is a member."""
        await self._set_membership(group, channel, 0.0)

    async def group_send(self, group: str, message: dict[str, Any]) -> None:
        """Send a message to all channels of a group, except those that are full.

        Raises MessageTooLarge, and TypeError for an invalid name or message.
        """
        self.require_valid_group_name(group)
        body, router = _encode(message), await self._ready()
        await router.group_send(group, body, float(self.expiry))

    async def flush(self) -> None:
        """Remove all messages and groups in all processes.

        Raises `timeout` if a process has not confirmed this after five seconds.
        """
        await (await self._ready()).flush()

    async def _set_membership(self, group: str, channel: str, seconds: float) -> None:
        self.require_valid_group_name(group)
        self.require_valid_channel_name(channel)
        router = await self._ready()
        await router.set_membership(group, channel, seconds, self.get_capacity(channel))

    async def _ready(self) -> Router:
        """Return the router of this process. Open a new one after a fork or a close."""
        router = self._router
        if router is None or not router.is_ready:
            router = self._router = Router.open(
                self._group, self._config, all_rooms=self._all_rooms
            )
            if not router.is_ready:
                await router.ready()
        return router


async def lifespan(
    scope: Mapping[str, Any],
    receive: Callable[[], Awaitable[Mapping[str, Any]]],
    send: Callable[[dict[str, Any]], Awaitable[None]],
) -> None:
    """Join when the server starts and leave when it stops. This is an ASGI application.

    Use it as `ProtocolTypeRouter({"lifespan": lifespan, ...})`. Without it, uvicorn ends without
    leaving, and the other processes report this one as dead.
    """
    await run_lifespan(_start_layers, receive, send)


async def _start_layers() -> None:
    for alias in channel_layers.configs:
        if isinstance(layer := channel_layers[alias], ChannelLayer):
            (await layer._ready()).become_server()


def _encode(message: object) -> bytes:
    if not isinstance(message, dict):
        raise TypeError(f"a message is a dict, not {type(message).__name__}")
    body: bytes = packb(message)
    if len(body) > MAX_MESSAGE_BYTES:
        raise MessageTooLarge(f"the message has {len(body)} bytes; {MAX_MESSAGE_BYTES} are allowed")
    return body


def _decode(body: bytes) -> dict[str, Any]:
    message = unpackb(body, strict_map_key=False)
    if not isinstance(message, dict):
        raise TypeError(f"a message is a dict, not {type(message).__name__}")
    return message


def _seconds(name: str, value: Duration) -> float:
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if not (isinstance(value, int | float) and value > 0):  # type: ignore[redundant-expr]
        raise ValueError(f"{name} = {value!r} is refused: it takes a positive number of seconds")
    return value


def _count(name: str, value: object) -> int:
    if not (isinstance(value, int) and 0 < value < 2**63):
        raise ValueError(f"{name} = {value!r} is refused: it takes a whole number from 1")
    return value
