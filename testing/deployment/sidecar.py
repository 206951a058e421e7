"""A proxy like that of a service mesh. It accepts each connection before it reaches the node."""

import asyncio
import contextlib
import sys

PORT, NODE_PORT = 15006, 9999


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Forward one direction."""
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


async def main(ip: str) -> None:
    """Forward connections to the node at this address, which sees them come from loopback."""

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            from_node, to_node = await asyncio.open_connection(
                ip, NODE_PORT, local_addr=("127.0.0.6", 0)
            )
            await asyncio.gather(copy(reader, to_node), copy(from_node, writer))

    server = await asyncio.start_server(forward, ip, PORT)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
