"""The integrations in a process that waits for its name."""

import textwrap
from collections.abc import Iterator

import pytest
from seafoam import blocking
from support import own, python

START = """
import asyncio, sys, seafoam
cluster = seafoam.shared(
    name="web", wait_for_name=True, cluster_name=sys.argv[1], initial_hosts=sys.argv[2]
)
cluster.ready()
"""
CHANNELS = "from seafoam.channels import ChannelLayer; asyncio.run(ChannelLayer().{})"


@pytest.fixture
def predecessor() -> Iterator[blocking.Cluster]:
    with blocking.Cluster(**own(name="web")) as cluster:
        yield cluster


@pytest.mark.parametrize(
    "call",
    [
        CHANNELS.format("group_send('room', {'type': 'a'})"),
        CHANNELS.format("send('specific.0123456789ab!c', {'type': 'a'})"),
        "from seafoam.socketio import Manager; Manager(write_only=True).emit('a', 1)",
        "from seafoam.caches import Invalidator; Invalidator('a', clear=list).invalidate('b')",
    ],
)
def test_a_job_fails(predecessor: blocking.Cluster, call: str) -> None:
    seed = predecessor.get("cluster_name"), predecessor.local_node().address
    done = python(START + call, *seed)
    assert done.returncode == 1
    errors = [line for line in done.stderr.splitlines() if line.startswith("seafoam.")]
    assert "name" in errors[-1], done.stderr


def test_the_messages_of_a_server_wait(predecessor: blocking.Cluster) -> None:
    serve = """
        from seafoam.channels import ChannelLayer

        async def serve():
            layer = ChannelLayer()
            channel = await layer.new_channel()
            await layer.group_add("room", channel)
            await layer.group_send("room", {"type": "local"})
            print((await layer.receive(channel))["type"])

        asyncio.run(serve())
    """
    seed = predecessor.get("cluster_name"), predecessor.local_node().address
    done = python(START + textwrap.dedent(serve), *seed)
    assert (done.returncode, done.stdout) == (0, "local\n"), done.stderr
    assert "queued messages were not sent" in done.stderr
    assert "dropped" not in done.stderr
