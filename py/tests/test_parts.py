"""How the binding converts the arguments for a part of a group, for senders and for metadata."""

import asyncio
import socket
from typing import Any

import pytest
import seafoam
from seafoam import blocking
from support import SECONDS, fails, joined, joined_blocking, own, run, until

from harness import free_port


def test_receivers_are_names_or_nodes_one_or_several() -> None:
    with joined_blocking(3) as clusters:
        sender, *_ = groups = [cluster.group("chat") for cluster in clusters]
        for group in groups:
            group.ready(3, SECONDS)
        node = clusters[1].local_node()
        for to in ("n1", node, [node], {"n0", "n1", "stranger"}, iter(["n1"])):
            assert [each.name for each in sender.publish("a", to=to).confirmed] == ["n1"]
        assert sender.publish("a", to=[]).confirmed == []
        wrong: Any = [1]
        with pytest.raises(TypeError, match="not int"):
            sender.post("a", to=wrong)


def test_a_member_that_only_sends_cannot_share_state(cluster: blocking.Cluster) -> None:
    with pytest.raises(seafoam.SeafoamValueError, match="reads = False"):
        cluster.group("chat", shares_state=True, reads=False)
    assert cluster.group("chat", reads=False).owner("key") is None


def test_ready_without_a_number_can_demand_a_quorum() -> None:
    with blocking.Cluster(**own(fallback=True)) as cluster:
        cluster.ready()
        with fails(match="not_valid"):
            cluster.ready(valid=True)
        with fails(match="not_valid"):
            run(cluster.asyncio.ready(valid=True))


def test_ready_without_a_number_is_not_owed_the_broadcasts_before_the_join() -> None:
    async def first_lagged(silent_seed: str) -> seafoam.Event:
        config = own()
        async with joined(2, **config) as (sender, _):
            sender.broadcast("before the start")
            await asyncio.sleep(3)  # until neither gossip nor a repair brings it to a newcomer
            async with seafoam.Cluster(**config, initial_hosts=[silent_seed]) as newcomer:
                events = newcomer.events(kinds=[seafoam.EventKind.BROADCAST])
                ready = asyncio.create_task(newcomer.ready())
                await asyncio.sleep(0.05)
                sender.broadcast("before the join")
                await newcomer.join([sender.local_node().address])
                await ready
                lagged = (it async for it in events if isinstance(it, seafoam.LaggedEvent))
                return await asyncio.wait_for(anext(lagged), 4)

    port = free_port()
    with socket.create_server(("127.0.0.1", port)), pytest.raises(TimeoutError):
        run(first_lagged(f"127.0.0.1:{port}"))


@pytest.mark.parametrize("meta", [b"\xff\x00", bytearray(b"\xff\x00"), ' "text" '])
def test_metadata_at_the_start_stays_as_it_is(meta: bytes | bytearray | str) -> None:
    with blocking.Cluster(**own(meta=meta)) as cluster:
        assert cluster.local_node().meta == (meta.encode() if isinstance(meta, str) else meta)


@pytest.mark.parametrize(("meta", "message"), [(b"\xff" * 513, "513 bytes"), (5, "int")])
def test_wrong_metadata_is_refused(meta: Any, message: str) -> None:  # noqa: ANN401
    with pytest.raises(seafoam.SeafoamValueError, match=f"meta .*{message}"):
        blocking.Cluster(meta=meta)


def test_forget_returns_the_node() -> None:
    with joined_blocking(2) as (first, second):
        second.leave()
        assert until(lambda: len(first.healthy_nodes()) == 1)
        assert str(first.forget("n1").status) == "left"
        assert first.node("n1") is None
