"""Groups: ordered messages, requests, shared state and shared work, for asyncio and threads."""

import asyncio
import threading
from functools import partial

import pytest
import seafoam
from seafoam import ErrorCode, blocking
from support import (
    LONG_LEASE,
    SECONDS,
    fails,
    groups,
    in_loop,
    in_threads,
    in_time,
    joined,
    joined_blocking,
    next_of,
    own,
    run,
    until_true,
)


# Safety test: never retried.
@in_loop
async def test_messages_of_any_size_arrive_in_order() -> None:
    async with groups(3, "chat") as chats:
        payloads = [bytes([number]) * (1 + number * 70_000) for number in range(12)]
        sent = [asyncio.create_task(chats[0].publish(payload)) for payload in payloads]
        readers = [chat.events() for chat in chats[1:]]
        for events in readers:
            received = [(await next_of(events, seafoam.MessageEvent)).bytes for _ in payloads]
            assert received == payloads
        for receipt in await asyncio.gather(*sent):
            assert receipt.is_complete
            assert [node.name for node in receipt.confirmed] == ["n1", "n2"]
        await chats[0].send("n1", "to one")
        message = await next_of(readers[0], seafoam.MessageEvent)
        assert (message.sender.name, message.bytes) == ("n0", b"to one")


@in_loop
async def test_serve_answers_requests_and_reports_failed_handlers() -> None:
    async with groups(3, "jobs") as chats:

        async def double(sender: seafoam.Node, payload: bytes) -> bytes:
            assert sender.name == "n0"
            return payload * 2

        def fail(_sender: seafoam.Node, _payload: bytes) -> bytes:
            raise ValueError("out of order")

        servers = [
            asyncio.create_task(chats[1].serve(request=double)),
            asyncio.create_task(chats[2].serve(request=fail)),
        ]
        assert await chats[0].request("n1", b"ab", timeout=SECONDS) == b"abab"
        with fails(ErrorCode.NOT_AVAILABLE, match="ValueError: out of order"):
            await chats[0].request("n2", b"", timeout=SECONDS)
        answers = [answer async for answer in chats[0].ask(b"x", timeout=SECONDS)]
        by_name = {answer.node.name: (answer.bytes, answer.error) for answer in answers}
        assert by_name["n1"] == (b"xx", None)
        assert "out of order" in str(by_name["n2"][1])
        for chat in chats[1:]:
            chat.leave()
        await in_time(asyncio.gather(*servers))
        with fails(ErrorCode.CLOSED):
            await chats[1].publish(b"")


# Safety test: never retried.
def test_threads_share_state_and_work() -> None:
    with joined_blocking(2) as (first, second):
        state = {b"a"}
        members = [cluster.group("cache", shares_state=True) for cluster in (first, second)]
        merged: set[bytes] = set()
        work: list[list[str]] = [[], []]
        done = threading.Event()

        def add(index: int, added: list[str], removed: list[str]) -> None:
            assert not removed
            work[index].extend(added)
            if len(work[0]) + len(work[1]) == 50:
                done.set()

        def serve(index: int) -> None:
            own = (state, merged)[index]
            members[index].serve(
                state=lambda: b" ".join(own),
                merge=lambda _node, given: own.update(given.split()),
                work=lambda added, removed: add(index, added, removed),
            )

        with in_threads(partial(serve, 0), partial(serve, 1)):
            members[1].ready(2, timeout=SECONDS)
            assert merged == {b"a"}
            for group in members:
                group.share(f"feed {number}" for number in range(50))
            assert done.wait(SECONDS)
            assert len(set(work[0] + work[1])) == 50
            with pytest.raises(seafoam.SeafoamValueError, match="weight 101"):
                members[0].share(["a"], weight=101)
            for group in members:
                group.leave()


def test_a_group_can_be_joined_again_after_its_block(cluster: blocking.Cluster) -> None:
    for _ in range(2):
        with cluster.group("chat") as chat:
            assert repr(chat) == "<seafoam.blocking.Group chat>"
            assert [node.name for node in chat.members()] == [cluster.local_node().name]


# Safety test: never retried.
@in_loop
async def test_serve_gives_a_key_to_at_most_one_member() -> None:
    keys = [f"account {number}" for number in range(30)]

    async with joined(2, **LONG_LEASE) as clusters:
        members = [cluster.group("accounts") for cluster in clusters]
        held = [dict[str, int](), dict[str, int]()]

        def work(index: int, added: list[str], removed: list[str]) -> None:
            for key in removed:
                del held[index][key]
            for key in added:
                assert key not in held[1 - index]
                number = members[index].fence(key)
                assert number is not None
                held[index][key] = number

        with fails(match="weight 101"):
            members[0].share_exclusively(keys, weight=101)
        for group in members:
            group.share_exclusively(keys)
        with fails(match="in the other way"):
            members[0].share(keys)
        served = [
            asyncio.create_task(group.serve(work=partial(work, index)))
            for index, group in enumerate(members)
        ]
        await until_true(lambda: all(held) and len(held[0]) + len(held[1]) == len(keys))
        before = dict(held[1])
        members[1].leave()
        held[1].clear()  # the program has stopped
        await until_true(lambda: len(held[0]) == len(keys))
        assert all(held[0][key] > number for key, number in before.items())
        assert members[0].fence("another key") is None
        members[0].leave()
        await asyncio.gather(*served)


def test_serve_ends_if_a_function_closes_the_cluster(cluster: blocking.Cluster) -> None:
    group = cluster.group("jobs")
    group.share(["a"])
    group.serve(work=lambda _added, _removed: cluster.close())
    assert cluster.is_closed()


def test_serve_reports_why_the_cluster_closed_itself() -> None:
    settings = own()
    with blocking.Cluster(**settings) as cluster:
        me = cluster.local_node()
        same = {**settings, "name": me.name, "initial_hosts": [me.address]}
        with (
            blocking.Cluster(**same) as other,
            other.group("jobs") as group,
            fails(ErrorCode.CLOSED, match="conflict"),
        ):
            group.serve()

        async def serve() -> None:
            async with seafoam.Cluster(**same) as other:
                await other.group("jobs").serve()

        with fails(match="conflict"):
            run(serve())


def test_a_message_handler_can_wait_for_a_request_to_its_own_node() -> None:
    with joined_blocking(2) as clusters:
        sender, owner = (cluster.group("limits") for cluster in clusters)
        responses: list[bytes] = []

        def on_message(_sender: seafoam.Node, data: bytes) -> None:
            try:
                responses.append(owner.request("n1", data, timeout=SECONDS))
            finally:
                owner.leave()

        sender.ready(2, timeout=SECONDS)
        sender.post(b"key")
        owner.serve(message=on_message, request=lambda _sender, data: data + b"!")
        assert responses == [b"key!"]


@in_loop
async def test_a_reader_keeps_its_group_until_it_is_dropped() -> None:
    async with joined(2) as (reader, sender):
        events = aiter(reader.group("chat"))
        chat = sender.group("chat")
        await chat.ready(2, timeout=SECONDS)
        chat.post("hello")
        while not isinstance(await anext(events), seafoam.MessageEvent):
            pass
        unread = reader.group("other").events()
        del unread
        reader.group("other")  # fails with `conflict` while the node is in the group


def test_a_blocking_reader_keeps_its_group_until_it_is_dropped() -> None:
    with joined_blocking(2) as (reader, sender):
        events = iter(reader.group("chat"))
        chat = sender.group("chat")
        chat.ready(2, timeout=SECONDS)
        chat.post("hello")
        assert any(isinstance(event, seafoam.MessageEvent) for event in events)
        del events
        reader.group("chat")
