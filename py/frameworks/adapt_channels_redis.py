"""A pytest plugin that makes the tests of channels_redis use seafoam's layer."""

from typing import Any

import channels_redis.core
import channels_redis.pubsub
from seafoam.channels import ChannelLayer


class Layer(ChannelLayer):
    """Ignores what only concerns connections to Redis."""

    def __init__(self, hosts: object = None, **settings: Any) -> None:  # noqa: ANN401
        """Create the layer without the addresses of Redis servers."""
        super().__init__(**settings)

    async def close_pools(self) -> None:
        """Do nothing: this layer has no connections that belong to an event loop."""


channels_redis.core.RedisChannelLayer = Layer
channels_redis.pubsub.RedisPubSubChannelLayer = Layer
