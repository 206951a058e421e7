"""The cluster for asyncio: its arguments, results, readers and scopes."""

import asyncio

import pytest
import seafoam
from seafoam import EventKind, NodeStatus
from support import (
    SECONDS,
    collect,
    in_loop,
    in_time,
    joined,
    next_of,
    own,
    status_of,
)


@in_loop
async def test_a_broadcast_event_has_the_returned_label() -> None:
    async with joined(2) as (one, two):
        heard = two.events(kinds=[EventKind.BROADCAST])
        label = one.broadcast("hello")
        event = await next_of(heard, seafoam.BroadcastEvent)
        assert event.label == label == f"{one.local_node().address}:{event.index}"


@in_loop
async def test_why_has_all_fields() -> None:
    async with joined(3, heartbeat_millis=100, suspicion_floor_millis=300) as clusters:
        seen = clusters[0].events(kinds=EventKind.STATUS)
        await clusters[2].close()
        await status_of(seen, "n2", NodeStatus.DEAD)
        why = clusters[0].why("n2")
        assert why.node.status is NodeStatus.DEAD
        assert why.source in {"n0", "n1"}
        assert why.accuser in {"n0", "n1"}
        assert seafoam.Hint.GONE in why.witness_hints
        assert isinstance(why.own_hint, seafoam.Hint)
        assert len(why.witnesses) == len(why.witness_hints) == len(why.witness_millis)
        assert max(why.witness_millis) <= why.suspected_millis <= why.heard_millis
        assert why.since_millis <= why.suspected_millis
        assert set(why.helpers_failed + why.helpers_silent) <= {"n1"}
        assert why.stuck_groups == []


@in_loop
async def test_broadcast_returns_a_receipt_on_request() -> None:
    async with joined(2) as (one, _):
        receipt = await one.broadcast(b"all?", receipt=True, timeout=SECONDS)
        assert [node.name for node in receipt.confirmed] == ["n1"]
        assert one.broadcast("to all", receipt=False) > ""


@in_loop
async def test_start_works_on_the_class_and_on_an_instance() -> None:
    made = await seafoam.Cluster.start(**own())
    held = seafoam.Cluster(**own())
    assert await held.start() is held
    async with made, held:
        assert made.local_node().status is NodeStatus.ALIVE
        assert held.local_node().port > 0
    assert made.is_closed()
    assert held.is_closed()


@in_loop
async def test_ping() -> None:
    async with joined(2) as (one, two):
        for target in ("n1", two.local_node().address, two.local_node()):
            assert 0.0 < await one.ping_node(target) < SECONDS * 1000


@in_loop
async def test_reads_and_settings() -> None:
    async with joined(2) as (one, two):
        local = one.local_node()
        assert (local.name, local.ip, local.age_millis) == ("n0", "127.0.0.1", 0)
        found = [one.node("n0"), one.node(local), one.node(local.address)]
        assert [node and node.name for node in found] == ["n0"] * 3
        assert one.node("nobody") is None
        assert len(set(one.all_nodes() + two.all_nodes())) >= 2
        assert one.leader() is None
        assert one.lease() is None
        assert one.validity().state is seafoam.ValidityState.FALLBACK
        assert one.stats()["members"] == 2
        one.set_heartbeat_millis(250)
        one.set("max_broadcast_bytes", "12")
        assert (one.get("heartbeat_millis"), one.get("max_broadcast_bytes")) == ("250", "12")
        assert one.settings()["heartbeat_millis"] == "250"
        one.touch_node("n1")
        added = one.add_node("127.0.0.1:9")
        assert added.status is NodeStatus.UNKNOWN
        assert one.remove_node(added).name == added.name
        assert one.node(added) is None


@in_loop
async def test_events_support_match_repr_and_equality() -> None:
    async with joined(2) as (one, two):
        heard, again = two.events(kinds=["broadcast"]), two.events(kinds=[2])
        one.broadcast(bytearray(b"x"))
        event = await heard.__anext__()
        match event:
            case seafoam.BroadcastEvent(seafoam.Node(name="n0"), index, bytes=b"x"):
                assert index == event.index
            case _:
                pytest.fail(f"no match: {event!r}")
        assert event == await again.__anext__()
        assert event.kind is EventKind.BROADCAST
        assert "status=NodeStatus.ALIVE" in repr(event)
        assert repr(event).startswith("BroadcastEvent(origin=Node(name='n0', address='127.0.")
        with pytest.raises(AttributeError):
            event.index = 7  # type: ignore[misc]


@in_loop
async def test_batches() -> None:
    async with joined(2) as (one, two), two.events(kinds=EventKind.BROADCAST) as heard:
        sent = [one.broadcast(f"{number}") for number in range(20)]
        labels: list[str] = []
        async for batch in heard.batches():
            for event in batch:
                assert isinstance(event, seafoam.BroadcastEvent)
                labels.append(event.label)
            if len(labels) == len(sent):
                break
        assert sorted(labels) == sorted(sent)


@in_loop
async def test_aclose_ends_a_reader_that_waits() -> None:
    async with seafoam.Cluster(**own()) as cluster:
        events = cluster.events(kinds=EventKind.MESSAGE)
        assert cluster.stats()["subscriptions"] == 1
        reader = asyncio.ensure_future(collect(events))
        await asyncio.sleep(0)
        await events.aclose()
        await events.aclose()
        assert await in_time(reader) == []
        assert cluster.stats()["subscriptions"] == 0


@in_loop
async def test_an_unreferenced_subscription_ends() -> None:
    async with joined(2) as (one, two):
        async for _ in two.events(initial=True):
            break
        # The loop finishes what `break` left; no event tells of that.
        while two.stats()["subscriptions"]:  # noqa: ASYNC110
            await asyncio.sleep(0)
        one.broadcast("to nobody")


@in_loop
async def test_one_reader_at_a_time() -> None:
    async with seafoam.Cluster(**own()) as cluster:
        events = cluster.events(kinds=EventKind.MESSAGE)
        waiting = asyncio.ensure_future(collect(events))
        await asyncio.sleep(0)
        for another in (events.batches().__anext__, events.__anext__, lambda: collect(events)):
            with pytest.raises(RuntimeError, match="another task waits"):
                await another()
        await events.aclose()
        await waiting


@in_loop
async def test_close_ends_all_readers() -> None:
    async with joined(3) as clusters:
        streams = [cluster.events() for cluster in clusters for _ in range(10)]
        readers = [asyncio.ensure_future(collect(stream)) for stream in streams]
        await asyncio.sleep(0)
        for cluster in clusters:
            await in_time(cluster.close())
        for collected in await in_time(asyncio.gather(*readers)):
            assert isinstance(collected[-1], seafoam.ClosedEvent)


@in_loop
async def test_many_pings_at_once() -> None:
    async with joined(2) as (one, _):
        times = await asyncio.gather(*(one.ping_node("n1") for _ in range(50)))
        assert all(0.0 < millis < SECONDS * 1000 for millis in times)
