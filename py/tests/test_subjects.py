"""The handlers and arguments of subjects and presence. The stories cover what the calls do."""

import asyncio
import threading
from contextvars import ContextVar

import pytest
from seafoam import (
    Node,
    PresenceEntry,
    PresenceEvent,
    SubjectMessageEvent,
    SubjectRequestEvent,
    sim,
)
from support import (
    SECONDS,
    blocking_groups,
    fails,
    groups,
    in_loop,
    until,
    until_true,
)


def echo(sender: Node, subject: str, data: bytes) -> str:
    if not data:
        raise ValueError("on purpose")
    return f"{sender.name} {subject} {data.decode()}"


@in_loop
async def test_serve_awaits_the_handlers_and_a_request_overtakes_them() -> None:
    seen, release = list[object](), asyncio.Event()

    async def respond(sender: Node, subject: str, data: bytes) -> str:
        return echo(sender, subject, data)

    async def message(sender: Node, subject: str, data: bytes) -> None:
        await release.wait()
        seen.append(echo(sender, subject, data))

    async def presence(entry: PresenceEntry, has_joined: bool) -> None:
        seen.append((entry.node.name, entry.subject, entry.key, entry.value, has_joined))

    async with groups(2, "g") as (one, other):
        serving = asyncio.create_task(
            other.serve(subject_message=message, subject_request=respond, presence=presence)
        )
        other.watch_presence("room.*")
        await other.subscribe("room.*")
        one.post("first", subject="room.1")
        assert await one.request_subject("room.2", "ask", SECONDS) == b"n0 room.2 ask"
        with fails(match="on purpose"):
            await one.request_subject("room.2", "", SECONDS)
        await one.announce("room.1", "ada", "away")
        one.withdraw("room.1", "ada")
        release.set()
        await until_true(lambda: len(seen) == 3)
    await serving
    entry = ("n0", "room.1", "ada", b"away")
    assert seen == ["n0 room.1 first", (*entry, True), (*entry, False)]


def test_serve_on_a_thread_calls_the_handlers_and_a_request_overtakes_them() -> None:
    seen, release = list[object](), threading.Event()

    def message(sender: Node, subject: str, data: bytes) -> None:
        seen.append(release.wait(SECONDS) and echo(sender, subject, data))

    def presence(entry: PresenceEntry, has_joined: bool) -> None:
        seen.append((entry.key, entry.value, has_joined))

    with blocking_groups(2, "g") as (one, other):
        handlers = {"subject_message": message, "subject_request": echo, "presence": presence}
        threading.Thread(target=other.serve, kwargs=handlers).start()
        other.watch_presence(">")
        other.subscribe(">")
        assert one.request_subject("a", "early", SECONDS) == b"n0 a early"
        one.post(bytearray(b"first"), subject="b")
        assert one.request_subject("c", memoryview(b"late"), SECONDS) == b"n0 c late"
        release.set()
        one.announce("d", "ada")
        assert until(lambda: seen == ["n0 b first", ("ada", b"", True)])
        for send in (one.post, one.publish):
            with pytest.raises(ValueError, match='subject = "a" is rejected with `to`'):
                send("both", to=["n1"], subject="a")


@in_loop
async def test_the_handler_of_plain_requests_gets_only_these_and_each_in_its_own_context() -> None:
    user = ContextVar("user", default=b"nobody")

    def request(_: Node, data: bytes) -> bytes:
        before = user.get()
        user.set(data)
        return before

    async with groups(2, "g") as (one, other):
        serving = asyncio.create_task(other.serve(request=request))
        await other.subscribe("a")
        with fails(match="answers no requests"):
            await one.request_subject("a", "ada", SECONDS)
        assert [await one.request("n1", name, SECONDS) for name in "ab"] == [b"nobody"] * 2
    await serving


def test_simulated_groups_have_subjects_and_presence() -> None:
    with sim.Cluster(nodes=2, seed=1) as cluster:
        one, other = (member.group("g") for member in cluster)
        cluster.run_until(lambda: len(one.members()) == len(other.members()) == 2)
        other.watch_presence("room.*")
        cluster.run_until(other.subscribe("room.*").done)
        cluster.run_until(one.announce("room.1", "ada", "away").done)
        listed, asked = other.presence(">"), one.request_subject("room.1", "ask")
        cluster.run_until(one.publish("wanted", subject="room.1").done)
        (request,) = (it for it in other.events() if isinstance(it, SubjectRequestEvent))
        other.reply(request.id, "yes")
        cluster.run_until(lambda: asked.done() and listed.done())
        assert [it.bytes for it in asked.answers()] == [b"yes"]
        assert [(it.key, it.value) for it in listed.entries()] == [("ada", b"away")]
        other.unsubscribe("room.*")
        other.unwatch_presence("room.*")
        one.publish("unwanted", subject="room.1")
        one.withdraw("room.1", "ada")
        cluster.advance(1)
        events = other.events()
        assert [it.bytes for it in events if isinstance(it, SubjectMessageEvent)] == [b"wanted"]
        assert [it.joined for it in events if isinstance(it, PresenceEvent)] == [True]
        assert other.presence(">").entries() == []
