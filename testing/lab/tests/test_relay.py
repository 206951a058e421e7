"""The relay preserves the sender of each packet, and drops packets during a cut."""

import asyncio
import socket
from collections.abc import AsyncIterator

import pytest

from rig.relay import Relay

DEADLINE_S = 10.0


@pytest.fixture
async def relay() -> AsyncIterator[Relay]:
    made = Relay()
    await made.open(["a", "b"])
    yield made
    await made.close()


def endpoint(relay: Relay, name: str) -> socket.socket:
    made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    made.settimeout(DEADLINE_S)
    made.bind(relay.listening[name])
    return made


async def receive(endpoint: socket.socket) -> tuple[bytes, tuple[str, int]]:
    data, (ip, port) = await asyncio.to_thread(endpoint.recvfrom, 100)
    return data, (ip, port)


async def test_a_datagram_comes_from_the_advertised_address(relay: Relay) -> None:
    with endpoint(relay, "a") as a, endpoint(relay, "b") as b:
        a.sendto(b"hello", relay.advertised["b"])
        assert await receive(b) == (b"hello", relay.advertised["a"])


async def test_a_cut_drops_and_a_heal_passes(relay: Relay) -> None:
    with endpoint(relay, "a") as a, endpoint(relay, "b") as b:
        relay.cut(["a"], ["b"])
        a.sendto(b"lost", relay.advertised["b"])
        for _ in range(1000):
            if relay.dropped:
                break
            await asyncio.sleep(DEADLINE_S / 1000)
        relay.heal()
        a.sendto(b"hello", relay.advertised["b"])
        assert (await receive(b))[0] == b"hello"


async def test_a_stream_stalls_during_a_cut(relay: Relay) -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write((await reader.read()) + b" you")
        writer.close()

    server = await asyncio.start_server(answer, *relay.listening["b"])
    reader, writer = await asyncio.open_connection(*relay.advertised["b"])
    relay.cut(["a"], ["b"])
    writer.write(b"hello")
    writer.write_eof()
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(reader.read(), 0.1)
    relay.heal()
    assert await asyncio.wait_for(reader.read(), DEADLINE_S) == b"hello you"
    writer.close()
    server.close()
