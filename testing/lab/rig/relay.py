"""The network of the demo: a relay for all datagrams and streams, which can cut links.

A node listens on one port of 127.0.0.1 and advertises another, where the relay listens for it. The
relay forwards each datagram from the advertised port of its sender, so nodes see only the addresses
that they know. The port of a stream does not identify its sender, so a cut stalls all streams.
This needs no root, no second address and no hook in the engine.
"""

import asyncio
import contextlib
import socket
from collections.abc import Callable, Collection, Iterable
from functools import partial

from harness import free_port

IP = "127.0.0.1"
CHUNK = 65536

Address = tuple[str, int]


class Relay:
    """All links of one cluster on loopback. Any thread can call `cut` and `heal`."""

    _loop: asyncio.AbstractEventLoop

    def __init__(self) -> None:
        """Begin without nodes."""
        self.listening: dict[str, Address] = {}
        """The address on which each node listens."""
        self.advertised: dict[str, Address] = {}
        """The address at which the other nodes reach it."""
        self._endpoints: dict[str, asyncio.DatagramTransport] = {}
        self._servers: list[asyncio.AbstractServer] = []
        self._streams: set[asyncio.Task[None]] = set()
        self._passes: Callable[[str, str], bool] = lambda sender, receiver: True
        self._is_whole = asyncio.Event()
        self._is_whole.set()
        self.dropped = 0

    async def open(self, names: Iterable[str]) -> None:
        """Listen for each of these nodes."""
        loop = self._loop = asyncio.get_running_loop()
        for name in names:
            self.listening[name], self.advertised[name] = (IP, free_port()), (IP, free_port())
            endpoint, _ = await loop.create_datagram_endpoint(
                partial(_Endpoint, self, name), self.advertised[name]
            )
            self._endpoints[name] = endpoint

            def accept(
                reader: asyncio.StreamReader, writer: asyncio.StreamWriter, to: str = name
            ) -> None:
                task = asyncio.ensure_future(self._stream(reader, writer, to))
                self._streams.add(task)
                task.add_done_callback(self._streams.discard)

            self._servers.append(await asyncio.start_server(accept, *self.advertised[name]))

    async def close(self) -> None:
        """Release all sockets."""
        for server in self._servers:
            server.close()
        for endpoint in self._endpoints.values():
            endpoint.close()
        for task in self._streams:
            task.cancel()
        await asyncio.gather(*self._streams, return_exceptions=True)

    def cut(self, *sides: Collection[str]) -> None:
        """Let nothing pass between these sides."""
        self._loop.call_soon_threadsafe(self._is_whole.clear)
        self._passes = lambda sender, receiver: any(
            sender in side and receiver in side for side in sides
        )

    def heal(self) -> None:
        """Let everything pass."""
        self._loop.call_soon_threadsafe(self._is_whole.set)
        self._passes = lambda sender, receiver: True

    def datagram(self, data: bytes, source: Address, to: str) -> None:
        """Pass a datagram on from the sender's advertised address."""
        sender = next((name for name, address in self.listening.items() if address == source), None)
        if sender is None or not self._passes(sender, to):
            self.dropped += 1
            return
        self._endpoints[sender].sendto(data, self.listening[to])

    async def _stream(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, to: str
    ) -> None:
        with contextlib.closing(writer):
            try:
                onward = await asyncio.open_connection(*self.listening[to])
            except OSError:
                _refuse(writer)
                return
            with contextlib.closing(onward[1]):
                await asyncio.gather(self._pump(reader, onward[1]), self._pump(onward[0], writer))

    async def _pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(CHUNK):
                await self._is_whole.wait()
                writer.write(data)
                await writer.drain()
            writer.write_eof()


def _refuse(writer: asyncio.StreamWriter) -> None:
    """Reset a connection, as the kernel does if the process has ended."""
    raw = writer.get_extra_info("socket")
    raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\0\0\0\0\0\0\0")


class _Endpoint(asyncio.DatagramProtocol):
    def __init__(self, relay: Relay, to: str) -> None:
        self._relay = relay
        self._to = to

    def datagram_received(self, data: bytes, addr: Address) -> None:
        self._relay.datagram(data, addr, self._to)
