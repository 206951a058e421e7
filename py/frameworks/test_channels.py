"""The channel layer between processes. Each test runs in a new event loop."""

import asyncio
import multiprocessing
import pickle
import signal
from collections.abc import AsyncIterator, Iterator
from typing import Any
from uuid import uuid4

import msgpack
import pytest
import seafoam
from channels.exceptions import ChannelFull, MessageTooLarge
from processes import Peer, peer, stat
from seafoam import _channel_groups, _channel_router, _mailbox, _rooms, _shared, blocking
from seafoam.channels import ChannelLayer, lifespan
from support import SECONDS, fails, in_time, python, until, until_true

LAST = {"type": "last"}


@pytest.fixture
async def layer(seed: blocking.Cluster, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Any]:
    # On a busy machine, a healthy process can answer later than a call usually waits.
    monkeypatch.setattr(_channel_router, "PATIENCE_SECONDS", SECONDS)
    layer = ChannelLayer(capacity=3)
    await layer.start()
    yield layer
    await layer.flush()


@pytest.fixture(scope="module")
def other(seed: blocking.Cluster) -> Iterator[Peer]:
    with peer() as process:
        process.call("start")
        yield process
        process.end()


@pytest.fixture
def apart(seed: blocking.Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[str, Peer]]:
    """Return a group that this process has not joined, and a member without `route_by_room`."""
    monkeypatch.setattr(_rooms.Rooms, "_patience", lambda _: SECONDS)
    monkeypatch.setenv("LAYER_GROUP", name := uuid4().hex[:8])
    with peer() as process:
        process.call("start")
        yield name, process
        process.end()


async def received(layer: ChannelLayer, channel: str) -> dict[str, Any]:
    return await in_time(layer.receive(channel))


async def assert_empty(layer: ChannelLayer, channel: str, reader: Peer) -> None:
    """Check that a new message is the next one that another process receives from a channel."""
    await layer.send(channel, LAST)
    assert reader.call("receive", channel) == LAST


async def in_room(layer: ChannelLayer) -> str:
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    return channel


async def test_messages_keep_their_types(layer: ChannelLayer, other: Peer) -> None:
    message = {"b": b"\xff", "t": "é", "n": [-(2**63), 0.5, None, True], "big": "x" * 2**20}
    channel = await layer.new_channel()
    await layer.send(channel, message)
    assert await received(layer, channel) == message
    del message["b"]
    remote = other.call("new_channel")
    await layer.send(remote, message)
    assert other.call("receive", remote) == message


async def test_a_channel_of_another_process_has_a_capacity(
    layer: ChannelLayer, other: Peer
) -> None:
    channel = other.call("new_channel")
    for number in range(3):
        await layer.send(channel, {"number": number})
    with pytest.raises(ChannelFull):
        await layer.send(channel, LAST)
    assert [other.call("receive", channel)["number"] for _ in range(3)] == [0, 1, 2]
    await assert_empty(layer, channel, other)


async def test_a_message_expires_in_another_process(layer: ChannelLayer, other: Peer) -> None:
    channel = other.call("new_channel")
    await ChannelLayer(expiry=1e-9).send(channel, {"type": "expired"})
    await assert_empty(layer, channel, other)


async def test_any_process_changes_a_membership(layer: ChannelLayer, other: Peer) -> None:
    channel = other.call("new_channel")
    await layer.group_add("room", channel)
    await ChannelLayer(group_expiry=1e-9).group_add("brief", channel)
    await layer.group_send("room", {"type": "first"})
    await layer.group_send("brief", {"type": "expired"})
    await layer.group_discard("room", channel)
    await layer.group_send("room", {"type": "discarded"})
    await layer.send(channel, LAST)
    assert [other.call("receive", channel)["type"] for _ in range(2)] == ["first", "last"]


async def test_only_a_process_with_a_member_gets_a_group_message(apart: tuple[str, Peer]) -> None:
    layer, other = ChannelLayer(group=apart[0], route_by_room=True), apart[1]
    channel = await layer.new_channel()
    other.call("new_channel")
    # These two names have the same subject.
    assert _rooms.hash_of("plumless") == _rooms.hash_of("buckeroo")
    for group in ("left", "plumless", "buckeroo"):
        await layer.group_add(group, channel)
    for group in ("left", "plumless"):
        await layer.group_discard(group, channel)
    before = stat("messages_received")
    for group in ["left", "unknown"] * 20 + ["plumless", "buckeroo"]:
        other.call("group_send", group, {"type": group})
    assert await received(layer, channel) == {"type": "buckeroo"}
    assert 2 <= stat("messages_received") - before < 10


@pytest.mark.parametrize("follows_routing", [False, True])
async def test_the_default_joins_without_waiting_and_mixes_with_routing(
    apart: tuple[str, Peer], follows_routing: bool
) -> None:
    name, other = apart
    routing, plain = ChannelLayer(group=name, route_by_room=True), ChannelLayer(group=name)
    first = routing if follows_routing else plain
    early, remote = await in_room(first), other.call("new_channel")
    other.call("group_add", "room", remote)
    await first.group_send("room", LAST)
    assert other.call("receive", remote) == await received(first, early) == LAST
    channel = await plain.new_channel()
    with pytest.raises(StopIteration):  # the call completes in its first step
        plain.group_add("fresh", channel).send(None)
    for group, layer, member in (("fresh", plain, channel), ("room", routing, early)):
        other.call("group_send", group, {"type": group})
        assert await received(layer, member) == {"type": group}


async def test_the_default_gets_all_messages_from_the_moment_of_joining(
    apart: tuple[str, Peer], monkeypatch: pytest.MonkeyPatch
) -> None:
    name, other = apart
    frames: list[bytes] = []
    add_all = _rooms.Rooms.add_all

    def add_all_late(rooms: _rooms.Rooms) -> None:
        group = blocking.Group(name, rooms._group, _shared.shared()._work)
        group.ready(2, timeout=SECONDS)
        for subject in ("one", "two", "three"):  # afterwards, the other process filters
            group.subscribe(subject)
        for _ in range(5):
            other.call("group_send", "room", {"type": "early"})
        add_all(rooms)

    other.call("new_channel")
    monkeypatch.setattr(_rooms.Rooms, "add_all", add_all_late)
    monkeypatch.setattr(_channel_router.Router, "_receive", lambda *it, **_: frames.append(it[2]))
    await ChannelLayer(group=name).start()
    other.call("group_send", "room", LAST)
    assert until(lambda: any(b"last" in frame for frame in frames))
    assert sum(b"early" in frame for frame in frames) == 5


async def test_group_add_waits_until_the_others_have_the_subscription(
    apart: tuple[str, Peer],
) -> None:
    layer, other = ChannelLayer(group=apart[0], route_by_room=True), apart[1]
    channel = await layer.new_channel()
    await other.pause()
    adding = asyncio.create_task(layer.group_add("fresh", channel))
    done, _ = await asyncio.wait([adding], timeout=0.05)
    other.resume()
    assert not done
    await adding
    other.call("group_send", "fresh", LAST)
    assert await received(layer, channel) == LAST


async def test_flush_empties_all_processes(layer: ChannelLayer, other: Peer) -> None:
    channel = other.call("new_channel")
    other.call("group_add", "room", channel)
    await layer.send(channel, {"type": "flushed"})
    await layer.flush()
    await layer.group_send("room", {"type": "to no member"})
    await assert_empty(layer, channel, other)


# Safety test: never retried.
async def test_a_reader_gets_a_burst_beyond_its_capacity(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_mailbox, "IDLE_SECONDS", SECONDS)
    monkeypatch.setattr(_mailbox, "BURST", 200)
    reading, idle = await in_room(layer), await in_room(layer)
    await layer.send(reading, LAST)
    await received(layer, reading)
    for number in range(300):
        await layer.group_send("room", {"number": number})
    for channel, count in ((reading, 200), (idle, 3)):
        assert [(await received(layer, channel))["number"] for _ in range(count)] == [*range(count)]
        await layer.send(channel, LAST)
        assert await received(layer, channel) == LAST


async def test_the_first_message_of_a_new_process_arrives(layer: ChannelLayer) -> None:
    channel = await in_room(layer)
    with peer() as command:
        command.call("group_send", "room", LAST)
        command.end()
    assert await received(layer, channel) == LAST


# Safety test: never retried.
async def test_a_job_outlives_its_sender_until_a_worker_starts(layer: ChannelLayer) -> None:
    with peer() as command:
        command.call("send", "jobs", LAST)
        command.end()
    with peer() as worker:
        assert worker.call("receive", "jobs") == LAST
        worker.end()


# Safety test: never retried.
async def test_a_normal_channel_gets_a_group_message_once(layer: ChannelLayer, other: Peer) -> None:
    await layer.group_add("room", "archive")
    await layer.group_send("room", {"type": "from here"})
    assert other.call("receive", "archive") == {"type": "from here"}
    with peer() as newcomer:
        newcomer.call("send", await layer.new_channel(), LAST)  # the answer follows the greeting
        newcomer.call("group_send", "room", {"type": "from the newcomer"})
        newcomer.end()
    assert other.call("receive", "archive") == {"type": "from the newcomer"}
    await assert_empty(layer, "archive", other)


async def test_calls_do_not_wait_for_a_stopped_process(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()
    channel = await in_room(layer)
    with peer() as stopped:
        remote = stopped.call("new_channel")
        await layer.send(remote, LAST)
        members = len(seafoam.shared().healthy_nodes())
        stopped.process.send_signal(signal.SIGSTOP)
        for number in range(500):
            await layer.send(remote, {"number": number})
            await layer.group_send("room", {"number": number})
            assert await received(layer, channel) == {"number": number}
        assert len(seafoam.shared().healthy_nodes()) == members, "the calls waited for its death"
        stopped.resume()
        assert stopped.call("receive", remote) == LAST
        stopped.process.kill()
        await layer.send(remote, LAST)
        await until_true(lambda: len(seafoam.shared().healthy_nodes()) < members)
        await layer.send(remote, LAST)


@pytest.mark.parametrize("earlier", [1, 3], ids=["with room", "full"])
async def test_a_message_that_a_late_process_could_not_reject_is_kept(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch, earlier: int
) -> None:
    await layer.new_channel()
    with peer() as slow:
        remote = slow.call("new_channel")
        for number in range(earlier):
            await layer.send(remote, {"number": number})
        monkeypatch.undo()
        await slow.pause()
        for number in range(earlier, 10):
            await layer.send(remote, {"number": number})
        slow.resume()
        # Nobody reads the channel before the process has handled all messages, and this request.
        group = (await layer._ready()).group.asyncio
        request = msgpack.packb(("reads", "nothing", False))
        assert {answer.error async for answer in group.ask(request, SECONDS)} == {None}
        assert [slow.call("receive", remote)["number"] for _ in range(10)] == [*range(10)]
        slow.end()


# Safety test: never retried.
@pytest.mark.parametrize("call", ["group_send('room'", "send({own!r}", "send('results'"])
async def test_the_message_of_a_job_survives_its_exit(layer: ChannelLayer, call: str) -> None:
    own = await in_room(layer)
    # A long message cannot leave the process by chance before it exits.
    program = f"""
        import asyncio, os, seafoam.channels
        seafoam._link.CONFIRM_SECONDS = seafoam._channel_router.CONFIRM_SECONDS = {SECONDS}
        seafoam._link._GREETING_SECONDS = 1.0
        async def job():
            await seafoam.channels.ChannelLayer().{call.format(own=own)}, dict(a=bytes(8 << 20)))
            os._exit(0)
        asyncio.run(job())
    """
    assert (await asyncio.to_thread(python, program)).returncode == 0
    message = await received(layer, "results" if "results" in call else own)
    assert len(message["a"]) == 8 << 20


# Safety test: never retried.
async def test_a_sender_waits_once_for_a_stopped_server_and_never_for_a_job(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    router = await layer._ready()
    with peer() as server, peer() as job:
        before = set(router.others())
        server.call("group_add", "room", server.call("new_channel"))
        job.call("start")
        await until_true(lambda: len(set(router._is_server) - before) == 2)
        await until_true(lambda: any(router._is_server[n] for n in set(router._is_server) - before))
        monkeypatch.setattr(router, "is_server", False)
        monkeypatch.setattr(router, "_unrouted_until", 0.0)
        # Earlier tests have announced joins of this room.
        monkeypatch.setattr(router.rooms, "route", _rooms.Rooms(router.group._native).route)
        waits = list[set[str]]()
        note = router._note

        def record(receipt: seafoam.Receipt) -> None:
            waits.append({node.name for node in receipt.missing})
            note(receipt)

        monkeypatch.setattr(router, "_note", record)
        (name,) = (name for name in set(router._is_server) - before if router._is_server[name])
        for each in (server, job):
            await each.pause()
        for _ in range(3):
            await layer.group_send("room", LAST)
        assert [missing - before for missing in waits] == [{name}, set(), set()]
    await until_true(lambda: set(router.others()) <= before)


# Safety test: never retried.
async def test_jobs_wait_for_the_next_worker_if_one_does_not_answer(
    layer: ChannelLayer, other: Peer, monkeypatch: pytest.MonkeyPatch
) -> None:
    router = await layer._ready()
    with peer() as worker:
        worker.begin("receive", "mails")
        await until_true(lambda: {"mails"} in router._readers.values())
        monkeypatch.undo()
        await worker.pause()
        for number in range(4):
            await layer.send("mails", {"number": number})
        assert [other.call("receive", "mails")["number"] for _ in range(3)] == [1, 2, 3]
        worker.resume()
        assert worker.result() == {"number": 0}
        worker.end()


# Safety test: never retried.
async def test_a_process_learns_the_channels_of_a_worker_that_returns(layer: ChannelLayer) -> None:
    router = await layer._ready()
    with peer() as worker:
        worker.begin("receive", "videos")
        await until_true(lambda: {"videos"} in router._readers.values())
        with router._lock:  # the events of a worker that was paused, and has seen none itself
            (name,) = (name for name, read in router._readers.items() if read == {"videos"})
            router._member(name, False)
            router._member(name, True)
            router.group.post(router._greeting(), to=name)
        await layer.send("videos", LAST)
        assert worker.result() == LAST
        worker.end()


async def test_a_bad_message_costs_one_message(layer: ChannelLayer, seed: blocking.Cluster) -> None:
    channel = await in_room(layer)
    pickled = pickle.dumps({"type": "pickled"})
    frames = [["group", "room", body, 60.0] for body in (pickled, b"\xc1", msgpack.packb("text"))]
    frames += [["group", 1], ["newer kind"], ["member", ["room"]]]
    bad = [b"", b"\xc1", pickled, *map(msgpack.packb, frames)]
    before = stat("group_failures")
    reader = asyncio.create_task(received(layer, channel))
    await asyncio.sleep(0.0)
    async with seed.asyncio.group("channels") as group:
        await group.ready(2, SECONDS)
        for frame in bad:
            await group.publish(frame)
        await until_true(lambda: stat("group_failures") == before + len(bad))
        await group.publish(msgpack.packb(["group", "room", msgpack.packb(LAST), 60.0, "newer"]))
        assert await reader == LAST


# Safety test: never retried.
async def test_a_cancelled_receive_loses_no_message(layer: ChannelLayer) -> None:
    channel = await layer.new_channel()
    first, second = (asyncio.create_task(layer.receive(channel)) for _ in range(2))
    await asyncio.sleep(0)
    sending = asyncio.create_task(layer.send(channel, LAST))
    await asyncio.sleep(0)
    first.cancel()
    await sending
    assert await in_time(second) == LAST


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
async def test_a_forked_child_sends_with_the_layer_of_its_parent(layer: ChannelLayer) -> None:
    channel = await in_room(layer)
    child = multiprocessing.get_context("fork").Process(
        target=lambda: asyncio.run(layer.group_send("room", LAST))
    )
    child.start()
    assert await received(layer, channel) == LAST
    assert until(lambda: child.exitcode == 0)


async def test_wrong_messages_are_refused(layer: Any) -> None:  # noqa: ANN401
    with pytest.raises(TypeError, match="a message is a dict, not str"):
        await layer.send("jobs", "text")
    with pytest.raises(TypeError):
        await layer.group_send("room", {"value": object()})
    with pytest.raises(MessageTooLarge):
        await layer.group_send("room", {"value": bytes(16 << 20)})


async def test_tables_have_limits(layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch) -> None:
    channel = await in_room(layer)
    await layer.send(channel, LAST)
    monkeypatch.setattr(_channel_groups, "MAX_MEMBERSHIPS", 1)
    monkeypatch.setattr(_channel_router, "MAX_CHANNELS", 1)
    monkeypatch.setattr(_mailbox, "MAX_BYTES", 1)
    with fails(match="1 group memberships"):
        await in_room(layer)
    for full in (channel, await layer.new_channel()):
        with pytest.raises(ChannelFull):
            await layer.send(full, LAST)


async def test_ended_channels_and_memberships_are_removed(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    brief = ChannelLayer(expiry=1e-9, group_expiry=1e-9)
    channel = await in_room(brief)
    await brief.send(channel, LAST)
    router = await brief._ready()
    assert channel in router._boxes
    monkeypatch.setattr(router, "_sweep_at", 0.0)
    await until_true(lambda: channel not in router._boxes and not router._own.changes())


async def test_close_ends_readers_and_the_next_call_joins_again(layer: ChannelLayer) -> None:
    reader = asyncio.create_task(layer.receive(await layer.new_channel()))
    await asyncio.sleep(0)
    await layer.close()
    with fails(match="closed"):
        await in_time(reader)
    channel = await layer.new_channel()
    await layer.send(channel, LAST)
    assert await received(layer, channel) == LAST


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"hosts": ["redis://"]}, "hosts"),
        ({"prefix": "shop"}, "cluster_name keeps projects apart"),
        ({"symmetric_encryption_keys": ["a"]}, "keys or keys_file encrypts"),
        ({"route_by_room": "no"}, "route_by_room = 'no' is refused"),
        ({"capacity": 0}, "capacity = 0 is refused"),
        ({"expiry": "60"}, "expiry = '60' is refused"),
        ({"channel_capacity": {"a*": 1.5}}, r"channel_capacity\['a\*'\] = 1.5 is refused"),
    ],
)
def test_wrong_settings_are_refused(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        ChannelLayer(**settings)


async def test_the_server_learns_why_the_start_failed(
    layer: ChannelLayer, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Layers(dict[str, ChannelLayer]):
        configs = ("default",)

    layers = Layers(default=ChannelLayer(cluster_name="another"))
    monkeypatch.setattr("seafoam.channels.channel_layers", layers)
    incoming, outgoing = asyncio.Queue[Any](), asyncio.Queue[Any]()
    incoming.put_nowait({"type": "lifespan.startup"})
    await lifespan({"type": "lifespan"}, incoming.get, outgoing.put)
    answer = outgoing.get_nowait()
    assert answer["type"] == "lifespan.startup.failed"
    assert "cluster_name" in answer["message"]


def test_a_process_that_waits_for_its_name_serves_its_own_channels(seed: blocking.Cluster) -> None:
    program = """
        import asyncio, os
        os.environ.update(SEAFOAM_NAME="seed", SEAFOAM_WAIT_FOR_NAME="true")
        import seafoam
        from seafoam.channels import ChannelLayer

        async def main():
            layer = ChannelLayer()
            channel = await layer.new_channel()
            await layer.group_add("room", channel)
            cluster = seafoam.shared()
            try:
                for _ in cluster.events(initial=True):
                    cluster.broadcast(b"")
            except seafoam.SeafoamError as error:
                print(error.code.name)
            await layer.group_send("room", {"type": "local"})
            print((await layer.receive(channel))["type"])

        asyncio.run(main())
    """
    done = python(program)
    assert done.stdout == "CONFLICT\nlocal\n", done.stderr


def test_the_package_imports_no_framework() -> None:
    program = """
        import sys, seafoam
        [getattr(seafoam, name) for name in seafoam.__all__]
        print(sorted({"channels", "django", "msgpack", "socketio"} & set(sys.modules)))
    """
    assert python(program).stdout == "[]\n"
