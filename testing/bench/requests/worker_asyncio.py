"""The worker for asyncio. run.py describes its arguments and commands."""

import asyncio
import statistics
import sys
import time
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable
from functools import partial

import grpc
import seafoam
import worker_threads
from worker_threads import TIMEOUT_SECONDS, commands


async def parts(payload: bytes, _context: object = None) -> AsyncIterator[bytes]:
    """Yield the parts that a request asks for."""
    count, size = map(int, payload.split())
    part = bytes(size)
    for _ in range(count):
        yield part


async def echo(payload: bytes, _context: object) -> bytes:
    """Return the payload."""
    return payload


async def call(
    stream: Callable[[bytes], AsyncIterable[bytes]], request: Callable[[bytes], Awaitable[bytes]]
) -> None:
    """Run the commands of a client. The loop has nothing to do between two of them."""
    for command, count, size in commands():
        if command == "parts":
            begun, received = time.perf_counter(), 0
            async for part in stream(b"%d %d" % (count, size)):
                received += len(part)
            assert received == count * size
            print("result", count / (time.perf_counter() - begun), flush=True)
            continue
        delays = []
        for _ in range(count):
            begun = time.perf_counter()
            if command == "first":
                times = [time.perf_counter() async for _ in stream(b"2 %d" % size)]
                assert len(times) == 2
                delays.append(times[0] - begun)
            else:
                assert len(await request(bytes(size))) == size
                delays.append(time.perf_counter() - begun)
        print("result", statistics.median(delays) * 1e6, flush=True)


async def with_seafoam(role: str, _address: str = "") -> None:
    """Play a role with seafoam."""
    cluster = await seafoam.Cluster.start()
    group = cluster.group("bench")
    if role == "server":
        print("ready", cluster.local_node().address, flush=True)
        await group.serve(request=lambda _, payload: parts(payload) if payload[0] else payload)
    else:
        await group.ready(2)
        await call(
            lambda payload: group.stream("server", payload, TIMEOUT_SECONDS),
            partial(group.request, "server"),
        )


async def with_rival(role: str, address: str = "") -> None:
    """Play a role with gRPC."""
    if role == "server":
        methods = {
            "stream": grpc.unary_stream_rpc_method_handler(parts),
            "request": grpc.unary_unary_rpc_method_handler(echo),
        }
        server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("bench", methods)])
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        print(f"ready 127.0.0.1:{port}", flush=True)
        await server.wait_for_termination()
    else:
        channel = grpc.aio.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
        await call(channel.unary_stream("/bench/stream"), channel.unary_unary("/bench/request"))


_, system, *arguments = sys.argv
if arguments[0] == "lookup":  # both forms of a group share the method `owner`
    (worker_threads.with_seafoam if system == "seafoam" else worker_threads.with_rival)(*arguments)
else:
    asyncio.run((with_seafoam if system == "seafoam" else with_rival)(*arguments))
