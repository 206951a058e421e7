"""The client managers for python-socketio, below a real server but without sockets to clients."""

import asyncio
import json
import pickle
from typing import Any
from uuid import uuid4

import pytest
import socketio
from processes import stat
from seafoam import blocking
from seafoam.socketio import AsyncManager, Manager
from support import SECONDS, python, until_true


class Client:
    """The only client of a new server."""

    def __init__(self, channel: str, **options: Any) -> None:  # noqa: ANN401
        manager = AsyncManager(channel, **options)
        self.server = socketio.AsyncServer(async_mode="asgi", client_manager=manager)
        self.server.eio.send_packet = self._deliver
        self._packets = asyncio.Queue[Any]()
        self.sid = ""

    async def connect(self) -> Client:
        self.server.manager.initialize()
        self.sid = await self.server.manager.connect(uuid4().hex, "/")
        return self

    async def _deliver(self, eio_sid: str, packet: Any) -> None:  # noqa: ANN401
        self._packets.put_nowait(packet.data)

    async def next(self) -> Any:  # noqa: ANN401
        return await asyncio.wait_for(self._packets.get(), SECONDS)


async def connected(channel: str, **options: object) -> Client:
    return await Client(channel, **options).connect()


@pytest.fixture
def channel(seed: blocking.Cluster) -> str:
    return uuid4().hex[:8]


# Safety test: never retried.
async def test_servers_and_emitters_of_one_process_reach_each_other(channel: str) -> None:
    first, second = await connected(channel), await connected(channel)
    await first.server.emit("line", "server")
    await asyncio.to_thread(Manager(channel, write_only=True).emit, "line", "emitter")
    for client in (first, second):
        assert [await client.next(), await client.next()] == [
            '2["line","server"]',
            '2["line","emitter"]',
        ]


async def test_a_server_can_follow_an_emitter(channel: str) -> None:
    emitter = AsyncManager(channel, write_only=True)
    await emitter.emit("line", "too early")
    client = await connected(channel)
    await emitter.emit("line", "here")
    assert await client.next() == '2["line","here"]'
    await emit_elsewhere(channel, "'there'")
    assert await client.next() == '2["line","there"]'


def run_quietly(program: str) -> None:
    done = python(program)
    assert (done.returncode, done.stderr) == (0, "")


async def emit_elsewhere(channel: str, data: str) -> None:
    program = f"""
        from seafoam.socketio import Manager
        Manager({channel!r}, write_only=True).emit("line", {data})
    """
    await asyncio.to_thread(run_quietly, program)


async def test_a_server_gets_only_the_events_of_its_rooms(channel: str) -> None:
    client, neighbour = [await connected(channel, route_by_room=True) for _ in range(2)]
    rooms = ["a b.*.>\n", "ü" * 300, "\ud800", 7, 0.5]
    for room in [*rooms, "left"]:
        await client.server.enter_room(client.sid, room)
    await client.server.leave_room(client.sid, "left")
    await neighbour.server.enter_room(neighbour.sid, 7)
    await neighbour.server.manager.disconnect(neighbour.sid, "/", ignore_queue=True)
    wanted = [*rooms, 7.0, rooms, [7], client.sid]
    program = f"""
        from seafoam.socketio import Manager
        manager = Manager({channel!r}, write_only=True)
        for room in ["left", "unknown", {neighbour.sid!r}] * 20:
            manager.emit("line", "unwanted", room=room)
        for number, room in enumerate({wanted!a}):
            manager.emit("line", number, room=room)
        manager.enter_room({client.sid!r}, "/", "entered")
        manager.emit("line", {len(wanted)}, room="entered")
    """
    before = stat("messages_received")
    run_quietly(program)  # blocks the loop, so the server cannot subscribe to the last room
    for number in range(len(wanted) + 1):
        assert await client.next() == f'2["line",{number}]'
    assert len(wanted) < stat("messages_received") - before < 20


async def test_the_default_joins_without_waiting_and_mixes_with_routing(channel: str) -> None:
    routing = await connected(channel, route_by_room=True)
    await routing.server.enter_room(routing.sid, "room")
    plain = await connected(channel)
    program = f"""
        from seafoam.socketio import Manager
        manager = Manager({channel!r}, route_by_room=True)
        for room in ("fresh", "room"):
            manager.emit("line", room, room=room)
    """
    run_quietly(program)  # blocks the loop, so the server handles the events after the join
    with pytest.raises(StopIteration):  # the call completes in its first step
        plain.server.enter_room(plain.sid, "fresh").send(None)
    assert [await plain.next(), await routing.next()] == ['2["line","fresh"]', '2["line","room"]']
    with pytest.raises(ValueError, match="route_by_room = 1 is refused"):
        Client(channel, route_by_room=1)


@pytest.mark.parametrize("routes", [False, True])
async def test_rooms_are_subscribed_again_in_a_new_cluster(channel: str, routes: bool) -> None:
    client = await connected(channel, route_by_room=routes)
    await client.server.enter_room(client.sid, "room")
    await client.server.manager.close()
    await client.server.manager.start()
    await emit_elsewhere(channel, "'again', room='room'")
    assert await client.next() == '2["line","again"]'


def test_a_url_as_the_channel_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    Manager("redis://:secret@localhost:6379/0")
    assert "not a URL" in caplog.text
    assert "secret" not in caplog.text


async def test_the_only_event_of_a_short_command_arrives(channel: str) -> None:
    client = await connected(channel)
    await emit_elsewhere(channel, r"b'\xff'")
    assert "_placeholder" in await client.next()
    assert await client.next() == b"\xff"


# Safety test: never retried.
async def test_the_event_of_a_job_survives_its_exit(channel: str) -> None:
    client = await connected(channel)
    # A long message cannot leave the process by chance before it exits.
    program = f"""
        import os, seafoam.socketio
        seafoam._link.CONFIRM_SECONDS = {SECONDS}
        seafoam.socketio.Manager({channel!r}, write_only=True).emit("line", "x" * (8 << 20))
        os._exit(0)
    """
    assert (await asyncio.to_thread(python, program)).returncode == 0
    assert len(await client.next()) > 8 << 20


async def test_a_callback_returns_to_its_server(channel: str) -> None:
    first, second = await connected(channel), await connected(channel)
    answer = asyncio.get_running_loop().create_future()
    await first.server.emit("ask", to=second.sid, callback=answer.set_result)
    assert await second.next() == '21["ask"]'
    await second.server.manager.trigger_callback(second.sid, 1, ["yes"])
    assert await asyncio.wait_for(answer, SECONDS) == "yes"


async def test_a_bad_message_costs_one_message(channel: str, seed: blocking.Cluster) -> None:
    client = await connected(channel)
    good = {"method": "emit", "event": "line", "data": ["good"], "namespace": "/"}
    bad = [pickle.dumps({**good, "data": ["pickled"]}), b"{", b"5", b"[" * 100_000]
    before = stat("group_failures")
    async with seed.asyncio.group(channel) as group:
        await group.ready(2, SECONDS)
        for frame in [*bad, b'{"method": "emit"}', json.dumps(good).encode()]:
            await group.publish(frame)
        assert await client.next() == '2["line","good"]'
    await until_true(lambda: stat("group_failures") == before + len(bad))


async def test_a_server_that_does_not_keep_up_misses_messages(
    channel: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("seafoam.socketio.BURST", 2)
    client, emitter = await connected(channel), Manager(channel, write_only=True)
    for number in range(5):
        emitter.emit("line", number)  # this blocks the server's event loop
    assert [await client.next(), await client.next()] == ['2["line",0]', '2["line",1]']
    emitter.emit("line", 5)
    assert await client.next() == '2["line",5]'
    assert caplog.text.count("does not keep up") == 1


def test_greenlets_need_monkey_patching() -> None:
    server = socketio.Server(async_mode="gevent", client_manager=Manager())
    with pytest.raises(RuntimeError, match="monkey patching with async_mode='gevent'"):
        server.manager.initialize()


def test_wrong_settings_are_refused() -> None:
    with pytest.raises(ValueError, match="url"):
        AsyncManager(url="redis://")
