"""A chat on Django Channels, with a websocket consumer, a synchronous view and a worker."""

import os
from typing import Any

from asgiref.sync import async_to_sync
from channels.consumer import AsyncConsumer
from channels.generic.websocket import AsyncWebsocketConsumer
from channels.layers import get_channel_layer
from channels.routing import ChannelNameRouter, ProtocolTypeRouter
from django.core.asgi import get_asgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path
from seafoam.channels import lifespan


class Chat(AsyncWebsocketConsumer):  # type: ignore[misc]
    """Sends its process id, and then the lines of all clients."""

    groups = ("room",)

    async def connect(self) -> None:
        """Accept the client."""
        await self.accept()
        await self.send(str(os.getpid()))

    async def receive(self, text_data: str) -> None:
        """Send a line to all clients."""
        await self.channel_layer.group_send("room", {"type": "line", "text": text_data})

    async def line(self, event: dict[str, Any]) -> None:
        """Pass a line to the client."""
        await self.send(event["text"])


class Worker(AsyncConsumer):  # type: ignore[misc]
    """Reports each job to the channel that the job names."""

    async def job(self, event: dict[str, Any]) -> None:
        """Do a job."""
        await self.channel_layer.send(
            event["reply"], {"number": event["number"], "by": os.getpid()}
        )


def say(request: HttpRequest, text: str) -> HttpResponse:
    """Send a line to all clients."""
    async_to_sync(get_channel_layer().group_send)("room", {"type": "line", "text": text})
    return HttpResponse()


urlpatterns = [path("say/<text>", say)]
application = ProtocolTypeRouter(
    {
        "lifespan": lifespan,
        "http": get_asgi_application(),
        "websocket": Chat.as_asgi(),
        "channel": ChannelNameRouter({"jobs": Worker.as_asgi()}),
    }
)
