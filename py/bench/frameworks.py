#!/usr/bin/env python3
"""Measure the integrations for Channels and python-socketio beside their Redis backends.

Starts its own redis-server on loopback, and prints tables in Markdown. Channels uses the pub/sub
layer of channels_redis, which is the faster of its two. Takes about a minute.
"""

import argparse
import asyncio
import json
import multiprocessing
import os
import re
import signal
import statistics
import subprocess
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from uuid import uuid4

import socketio
from channels_redis.pubsub import RedisPubSubChannelLayer
from seafoam.channels import ChannelLayer
from seafoam.socketio import AsyncManager

from stores import redis_server

APPS = Path(__file__).resolve().parents[1] / "frameworks" / "apps"
FRAMEWORKS = ("Channels", "python-socketio")
SIZES = {100: 1920, 20_000: 960}
"""Bytes of a message, and the number of messages in one run."""
LOAD = '2["message",{"text"'
"""Beginning of the Socket.IO packets of a run."""
STARTS = 30
AT_ONCE = 3
FAULT_SECONDS = 2.0
DEADLINE_SECONDS = 30.0

Message = dict[str, Any]
processes = multiprocessing.get_context("forkserver")


@dataclass(frozen=True)
class Backend:
    """A framework on Redis, or on seafoam if there is no URL."""

    framework: str
    url: str | None

    def end(self) -> ChannelsEnd | SocketIoEnd:
        """Return an object that sends to rooms and reads one of them."""
        return ChannelsEnd(self.url) if self.framework == "Channels" else SocketIoEnd(self.url)


class ChannelsEnd:
    """A channel layer with one consumer."""

    def __init__(self, url: str | None) -> None:
        """Create the layer with its default capacity."""
        self._layer = RedisPubSubChannelLayer(hosts=[url]) if url else ChannelLayer()
        self.address = ""

    async def enter(self, room: str) -> None:
        """Begin to read a room."""
        self.address = await self._layer.new_channel()
        await self._layer.group_add(room, self.address)

    async def send(self, room: str, message: Message) -> None:
        """Send to a room."""
        await self._layer.group_send(room, message)

    async def send_to(self, address: str, message: Message) -> None:
        """Send to one consumer."""
        await self._layer.send(address, message)

    async def receive(self) -> Message:
        """Wait for the next message."""
        message: Message = await self._layer.receive(self.address)
        return message


class SocketIoEnd:
    """A Socket.IO server with one client, which gets its packets without a socket."""

    def __init__(self, url: str | None) -> None:
        """Create the server."""
        manager = socketio.AsyncRedisManager(url) if url else AsyncManager()
        self._server = socketio.AsyncServer(async_mode="asgi", client_manager=manager)
        self._server.eio.send_packet = self._deliver
        self._packets = asyncio.Queue[str]()
        self.address = ""

    async def _deliver(self, eio_sid: str, packet: Any) -> None:  # noqa: ANN401
        self._packets.put_nowait(packet.data)

    async def enter(self, room: str) -> None:
        """Connect the client, and put it into a room."""
        self._server.manager.initialize()
        self.address = await self._server.manager.connect("client", "/")
        await self._server.enter_room(self.address, room)

    async def send(self, room: str, message: Message) -> None:
        """Send to a room."""
        await self._server.emit("message", message, to=room)

    send_to = send

    async def receive(self) -> Message:
        """Wait for the next message. The load is not decoded, which is the work of a browser."""
        packet = await self._packets.get()
        message: Message = {} if packet.startswith(LOAD) else json.loads(packet[1:])[1]
        return message


def echo(backend: Backend, room: str, home: str) -> None:
    """Read a room, and answer each message that asks for it with the number of messages so far."""

    async def serve() -> None:
        end, count = backend.end(), 0
        await end.enter(room)
        while True:
            message = await end.receive()
            count += 1
            if "ask" in message:
                await end.send(home, {"ask": message["ask"], "count": count, "at": end.address})

    asyncio.run(serve())


def send_once(backend: Backend, room: str) -> None:
    """Send one message as the first action of a process."""
    asyncio.run(backend.end().send(room, {"first": True}))


class Bench:
    """This process on one backend."""

    def __init__(self, backend: Backend) -> None:
        """Prepare to use a backend."""
        self.backend, self.end, self.home = backend, backend.end(), uuid4().hex

    async def ask(self, room: str) -> Message:
        """Send a message to an echo process, and wait for its answer."""
        number = uuid4().hex
        await self.end.send(room, {"ask": number})
        while (answer := await self.end.receive()).get("ask") != number:
            pass
        return answer

    @asynccontextmanager
    async def echo(self) -> AsyncIterator[tuple[str, int]]:
        """Run an echo process. Yield its room and its process id."""
        room = uuid4().hex
        process = processes.Process(target=echo, args=(self.backend, room, self.home))
        process.start()
        try:
            for _ in range(int(DEADLINE_SECONDS / 0.1)):
                with suppress(TimeoutError):
                    await asyncio.wait_for(self.ask(room), 0.1)
                    break
            assert process.pid is not None
            yield room, process.pid
        finally:
            process.kill()
            process.join()

    async def rate(self, room: str, size: int, senders: int) -> float:
        """Return the messages a second that arrive in another process."""
        count, message = SIZES[size], {"text": "x" * size}

        async def send() -> None:
            for _ in range(count // senders):
                await self.end.send(room, message)

        before, begun = await self.ask(room), time.perf_counter()
        await asyncio.gather(*(send() for _ in range(senders)))
        after = await asyncio.wait_for(self.ask(room), DEADLINE_SECONDS)
        seconds = time.perf_counter() - begun
        if after["count"] - before["count"] != count + 1:
            raise SystemExit(f"{self.backend} lost messages: {before}, {after}, {count} were sent")
        return count / seconds

    async def latency(self, room: str) -> float:
        """Return the median time of a message in milliseconds: half of a round trip."""
        times = []
        for _ in range(200):
            begun = time.perf_counter()
            await self.ask(room)
            times.append(time.perf_counter() - begun)
        return statistics.median(times) * 500

    async def lost_first_messages(self) -> int:
        """Return how many new processes sent a first message that did not arrive."""
        arguments = (self.backend, self.home)
        for _ in range(STARTS // AT_ONCE):
            group = [processes.Process(target=send_once, args=arguments) for _ in range(AT_ONCE)]
            for process in group:
                process.start()
            for process in group:
                await asyncio.to_thread(process.join)
        lost = STARTS
        with suppress(TimeoutError):
            while lost:
                lost -= "first" in await asyncio.wait_for(self.end.receive(), 1.0)
        return lost

    async def longest_delay(self, room: str, fault: signal.Signals) -> float:
        """Return the longest round trip in seconds while a third process gets a signal.

        Each round also sends a message to a client of that process.
        """
        async with self.echo() as (other_room, pid):
            address, longest = (await self.ask(other_room))["at"], 0.0
            os.kill(pid, fault)
            end = time.perf_counter() + FAULT_SECONDS
            while (begun := time.perf_counter()) < end:
                await self.end.send_to(address, {})
                await self.ask(room)
                longest = max(longest, time.perf_counter() - begun)
                await asyncio.sleep(0.01)
            return longest


def row(*cells: object) -> None:
    """Print a row of a table."""
    print("|", " | ".join(map(str, cells)), "|", flush=True)


async def compare(framework: str, url: str, rounds: int) -> None:
    """Print the table of one framework. The backends take turns."""
    ours, redis = Bench(Backend(framework, None)), Bench(Backend(framework, url))
    for bench in (ours, redis):
        await bench.end.enter(bench.home)
    print()
    row(framework, "seafoam", "Redis", "ratio")
    row(*["---"] * 4)
    row("lines that name the integration, imports included", lines(framework), "", "")
    async with ours.echo() as (our_room, _), redis.echo() as (redis_room, _):
        pairs = ((ours, our_room), (redis, redis_room))
        for senders, size in ((senders, size) for senders in (1, 32) for size in SIZES):
            runs = [[await b.rate(room, size, senders) for b, room in pairs] for _ in range(rounds)]
            one, other = (statistics.median(rates) for rates in zip(*runs, strict=True))
            title = f"messages a second, {senders} sending, {size} B"
            row(title, f"{one:.0f}", f"{other:.0f}", f"{one / other:.1f}")
        row("median latency, ms", *[f"{await b.latency(room):.2f}" for b, room in pairs], "")
        lost = [await bench.lost_first_messages() for bench in (ours, redis)]
        row(f"first messages lost in {STARTS} starts", *lost, "")
        for title, fault in (("killed", signal.SIGKILL), ("stopped", signal.SIGSTOP)):
            delays = [f"{await bench.longest_delay(room, fault):.3f}" for bench, room in pairs]
            row(f"longest delay while a process is {title}, s", *delays, "")


def lines(framework: str) -> int:
    """Return how many lines of the tested chat belong to the integration."""
    names = ("chat.py", "chat_settings.py") if framework == "Channels" else ("sio_wsgi.py",)
    text = "".join((APPS / name).read_text() for name in names)
    return len(re.findall(r"^.*(?:seafoam|lifespan|Manager).*$", text, re.MULTILINE))


def main() -> None:
    """Measure both frameworks."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="runs for each median of a rate")
    rounds = parser.parse_args().rounds
    # Except for the name of the cluster and the log, the nodes have the default settings.
    os.environ["SEAFOAM_ARBITER"] = "none"  # the default, which a container must confirm
    os.environ.update(SEAFOAM_CLUSTER_NAME=f"bench-{uuid4()}", SEAFOAM_LOG_LEVEL="error")
    processes.set_forkserver_preload(
        ["channels_redis.pubsub", "seafoam.channels", "seafoam.socketio", "socketio"]
    )
    print(subprocess.check_output(("redis-server", "--version"), text=True).split(" sha")[0])
    with redis_server() as url:
        for framework in FRAMEWORKS:
            asyncio.run(compare(framework, url, rounds))


if __name__ == "__main__":
    main()
