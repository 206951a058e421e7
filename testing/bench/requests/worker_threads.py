"""The worker for Python's threads. run.py describes its arguments and commands."""

import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from itertools import cycle, islice, repeat

import grpc
from seafoam.blocking import Cluster, Group
from uhashring import HashRing

KEYS = [f"session-{number}" for number in range(1024)]
TIMEOUT_SECONDS = 120.0


def commands() -> Iterator[tuple[str, int, int]]:
    """Report the start, and yield each command with its count and size."""
    print("ready", flush=True)
    for line in sys.stdin:
        command, count, size = line.split()
        yield command, int(count), int(size)


def parts(payload: bytes) -> Iterator[bytes]:
    """Yield the parts that a request asks for."""
    count, size = map(int, payload.split())
    yield from repeat(bytes(size), count)


def call(stream: Callable[[bytes], Iterator[bytes]], request: Callable[[bytes], bytes]) -> None:
    """Run the commands of a client."""
    for command, count, size in commands():
        if command == "parts":
            begun, received = time.perf_counter(), 0
            for part in stream(b"%d %d" % (count, size)):
                received += len(part)
            assert received == count * size
            print("result", count / (time.perf_counter() - begun), flush=True)
            continue
        delays = []
        for _ in range(count):
            begun = time.perf_counter()
            if command == "first":
                response = stream(b"2 %d" % size)
                first = next(response)
            else:
                response, first = iter(()), request(bytes(size))
            delays.append(time.perf_counter() - begun)
            assert len(first) == size
            assert len(list(response)) == (command == "first")
        print("result", statistics.median(delays) * 1e6, flush=True)


def look_up(owner_among: Callable[[int], Callable[[str], object]]) -> None:
    """Run the commands for `owner`."""
    for _, count, members in commands():
        owner, begun = owner_among(members), time.perf_counter()
        for key in islice(cycle(KEYS), count):
            assert owner(key) is not None
        print("result", count / (time.perf_counter() - begun), flush=True)


def await_members(group: Group, count: int) -> Callable[[str], object]:
    """Return `owner` when the group has exactly this size. An earlier worker may still be in it."""
    while len(group.members()) != count:
        time.sleep(0.1)
    return group.owner


def read_in_background(group: Group) -> None:
    """Serve a group, because only a member that reads owns keys."""
    threading.Thread(target=group.serve, daemon=True).start()


def with_seafoam(role: str, argument: str = "") -> None:
    """Play a role with seafoam."""
    cluster = Cluster.start()
    group, address = cluster.group("bench"), cluster.local_node().address
    if role == "server":
        print("ready", address, flush=True)
        group.serve(request=lambda _, payload: parts(payload) if payload[0] else payload)
    elif role == "client":
        group.ready(2)
        call(
            lambda payload: group.stream("server", payload, TIMEOUT_SECONDS),
            partial(group.request, "server"),
        )
    elif role == "lookup":
        read_in_background(group)
        look_up(partial(await_members, group))
    else:
        others = [Cluster.start(initial_hosts=address) for _ in range(int(argument) - 1)]
        for member in (group, *(other.group("bench") for other in others)):
            read_in_background(member)
        print("ready", address, flush=True)
        sys.stdin.read()


def with_rival(role: str, address: str = "") -> None:
    """Play a role with gRPC or the ring."""
    if role == "server":
        methods = {
            "stream": grpc.unary_stream_rpc_method_handler(lambda payload, _: parts(payload)),
            "request": grpc.unary_unary_rpc_method_handler(lambda payload, _: payload),
        }
        handler = grpc.method_handlers_generic_handler("bench", methods)
        server = grpc.server(ThreadPoolExecutor(), [handler])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        print(f"ready 127.0.0.1:{port}", flush=True)
        server.wait_for_termination()
    elif role == "client":
        channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
        call(channel.unary_stream("/bench/stream"), channel.unary_unary("/bench/request"))
    else:
        look_up(cache(lambda count: HashRing([f"node-{n}" for n in range(count)]).get_node))


if __name__ == "__main__":
    (with_seafoam if sys.argv[1] == "seafoam" else with_rival)(*sys.argv[2:])
