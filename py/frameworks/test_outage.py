"""The integrations recover by themselves if their node finds no cluster at its start."""

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest
from seafoam import ErrorCode, _link, _shared, blocking
from seafoam.channels import ChannelLayer
from support import fails, in_time, own

from harness import free_port


@pytest.fixture
def config(monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, Any]]:
    monkeypatch.setattr(_shared, "_config", {})
    monkeypatch.setattr(_link, "_START_SECONDS", 0.1)
    yield own()
    _shared.leave()


async def test_a_job_fails_until_its_seed_responds(config: dict[str, Any]) -> None:
    port = free_port()
    layer = ChannelLayer(**config, initial_hosts=f"127.0.0.1:{port}")
    with fails(ErrorCode.TIMEOUT, "refuses the connection"):
        await layer.group_send("room", {"type": "lost"})
    with fails(ErrorCode.TIMEOUT, "refuses the connection"):
        await layer.send("specific.other!channel", {"type": "lost"})
    with blocking.Cluster(**config | {"listen_port": port}):
        await asyncio.to_thread(_shared.shared().ready)
        await layer.group_send("room", {"type": "sent"})
        await layer.send("specific.other!channel", {"type": "sent"})


async def test_a_server_serves_its_clients_and_queues_the_rest(config: dict[str, Any]) -> None:
    port = free_port()
    layer = ChannelLayer(**config, initial_hosts=f"127.0.0.1:{port}")
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    await layer.group_send("room", {"type": "early"})
    assert await in_time(layer.receive(channel)) == {"type": "early"}
    with blocking.Cluster(**config | {"listen_port": port}):
        await asyncio.to_thread(_shared.shared().ready)
        await asyncio.to_thread(_shared.shared().leave)  # it fails if a message is still queued
