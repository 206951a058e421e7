"""Starts and closes without number: nothing of them stays behind, and nobody hangs."""

import asyncio
import sys
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
import seafoam
from seafoam import ErrorCode, EventKind, blocking
from support import (
    SECONDS,
    collect,
    fails,
    in_threads,
    in_time,
    needs_proc,
    output_of,
    own,
    python,
    until,
)

# The allocator keeps some 600 KB in all. With fewer clusters, that would look like a leak.
CYCLES = 1000

# Prints what the process holds after a few cycles, and after all of them.
TORTURE = """
import asyncio, gc, os, sys, threading, time
import seafoam
from pathlib import Path

own = dict(listen_port=0, multicast_enabled=False, cluster_name=f"cycles-{os.getpid()}")

def holds():
    gc.collect()
    pages = int(Path("/proc/self/statm").read_text().split()[1])
    kinds = [Path("/proc/self/task"), Path("/proc/self/fd")]
    return [*(len(list(kind.iterdir())) for kind in kinds), pages * os.sysconf("SC_PAGE_SIZE")]

def blocking_cycle():
    cluster = seafoam.blocking.Cluster.start(**own)
    events = cluster.events(initial=True)
    handle = cluster.on_event(lambda event: None)
    assert next(events).node.name == cluster.local_node().name
    cluster.broadcast(b"x" * 256)
    cluster.close()
    assert isinstance(list(events)[-1], seafoam.ClosedEvent)

async def asyncio_cycle():
    async with await seafoam.Cluster.start(**own) as cluster:
        events = cluster.events(initial=True)
        handle = cluster.on_event(lambda event: None)
        assert (await events.__anext__()).node.name == cluster.local_node().name
        cluster.broadcast(b"x" * 256)

async def asyncio_cycles(count):
    for _ in range(count):
        await asyncio_cycle()

def cycles(count):
    if sys.argv[1] == "blocking":
        for _ in range(count):
            blocking_cycle()
    else:
        asyncio.run(asyncio_cycles(count))

def settled(before):
    # The engine's thread and its sockets end a moment after its last cluster.
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline:
        after = holds()
        if after[0] <= before[0] and after[1] <= before[1]:
            break
        threading.Event().wait(0.01)
    return after

cycles(int(sys.argv[2]))  # allocators take their memory at the beginning
before = holds()
cycles(int(sys.argv[2]))
print(*before)
print(*settled(before))
"""


@pytest.mark.slow
@needs_proc
@pytest.mark.parametrize("kind", ["asyncio", "blocking"])
def test_cycles_leave_nothing_behind(kind: str) -> None:
    done = python(TORTURE, kind, str(CYCLES))
    assert done.returncode == 0, done.stderr
    before, after = ([int(word) for word in line.split()] for line in done.stdout.splitlines())
    threads, descriptors, resident = (new - old for new, old in zip(after, before, strict=True))
    assert threads <= 1, (before, after)
    assert descriptors <= 1, (before, after)
    assert resident < CYCLES * 2_000, (before, after)  # bytes; any cluster has far more


# Prints what the callback of a cluster hears that no variable refers to.
FORGOTTEN = """
import asyncio, gc, queue, sys
import seafoam

heard = queue.SimpleQueue()

def blocking():
    one = seafoam.blocking.Cluster.start(name="one")
    def setup():
        two = seafoam.blocking.Cluster.start(initial_hosts=one.local_node().address)
        two.on_broadcast(lambda origin, data: heard.put(data))
    setup()
    gc.collect()
    one.ready(2, timeout=20)
    one.broadcast("hello")
    print(heard.get(timeout=20))

async def asyncio_():
    one = await seafoam.Cluster.start(name="one")
    heard = asyncio.Queue()
    async def setup():
        two = await seafoam.Cluster.start(initial_hosts=one.local_node().address)
        two.on_broadcast(lambda origin, data: heard.put_nowait(data))
    await setup()
    gc.collect()
    await one.ready(2, timeout=20)
    one.broadcast("hello")
    print(await asyncio.wait_for(heard.get(), 20))

blocking() if sys.argv[1] == "blocking" else asyncio.run(asyncio_())
"""


@pytest.mark.parametrize("kind", ["asyncio", "blocking"])
def test_a_cluster_runs_until_it_is_closed(kind: str) -> None:
    assert output_of(FORGOTTEN, kind) == "b'hello'\n"


def test_a_close_during_the_start_ends_it() -> None:
    cluster = blocking.Cluster(**own())
    starting = cluster._start()  # what another thread, or task, waits for in start()
    cluster.close()
    with fails(ErrorCode.CLOSED, match="closed while it started"):
        starting.wait()
    assert cluster.is_closed()


def test_a_failed_start_can_be_repeated() -> None:
    with ExitStack() as stack:
        taken = stack.enter_context(blocking.Cluster(**own()))
        cluster = blocking.Cluster(**{**own(), "listen_port": taken.local_node().port})
        cluster.close()  # of what never ran: nothing
        for _ in range(2):
            with fails(ErrorCode.ADDRESS_IN_USE):
                cluster.start()
        taken.close()
        with cluster, fails(ErrorCode.BUSY, match="started before"):
            cluster.start()


def test_a_cancelled_start_can_be_repeated() -> None:
    cluster = blocking.Cluster(**own())
    cluster._start().give_up()  # as a cancelled task does, or Ctrl-C
    with cluster:
        assert not cluster.is_closed()


@pytest.mark.slow
def test_fifty_clusters_in_one_process() -> None:
    with ExitStack() as stack:
        config = own()
        clusters = [stack.enter_context(blocking.Cluster(name="n0", **config))]
        seed = clusters[0].local_node().address
        for number in range(1, 50):
            node = blocking.Cluster(name=f"n{number}", initial_hosts=seed, **config)
            clusters.append(stack.enter_context(node))
        for cluster in clusters:
            cluster.ready(50, timeout=SECONDS)
        if sys.platform == "linux":
            # One engine thread, however many clusters. That of an earlier test may still be ending.
            assert until(lambda: names_of_threads().count("seafoam") == 1)
        heard = [cluster.events(kinds=EventKind.BROADCAST) for cluster in clusters[1:]]
        clusters[0].broadcast("all")
        for events in heard:
            event = events.next(SECONDS)
            assert isinstance(event, seafoam.BroadcastEvent)
            assert event.bytes == b"all"
        for cluster in clusters:
            cluster.close()


def names_of_threads() -> list[str]:
    names = []
    for task in Path("/proc/self/task").iterdir():
        with suppress(OSError):  # it ended meanwhile
            names.append((task / "comm").read_text().strip())
    return names


def test_close_from_another_thread_while_readers_wait() -> None:
    for _ in range(20):
        assert ends_of_waits() == ["ClosedEvent", "ClosedEvent", "closed"]


def ends_of_waits() -> list[str]:
    cluster = blocking.Cluster.start(**own())
    ends: list[str] = []
    waiting = threading.Barrier(4)

    def iterate() -> None:
        events = cluster.events(kinds=EventKind.MESSAGE)
        waiting.wait(SECONDS)
        ends.extend(type(event).__name__ for event in events)

    def batches() -> None:
        events = cluster.events(kinds=EventKind.MESSAGE)
        waiting.wait(SECONDS)
        ends.extend(type(event).__name__ for event in events.next_batch(SECONDS))

    def ready() -> None:
        waiting.wait(SECONDS)
        with pytest.raises(seafoam.SeafoamError) as caught:
            cluster.ready(9, timeout=SECONDS)
        ends.append(str(caught.value.code))

    with in_threads(iterate, batches, ready):
        waiting.wait(SECONDS)
        cluster.close()
    return sorted(ends)


def test_close_from_another_thread_while_a_task_waits() -> None:
    async def main(cluster: seafoam.Cluster) -> list[seafoam.Event]:
        closer = threading.Thread(target=lambda: asyncio.run(cluster.close()))
        events = cluster.events(kinds=EventKind.MESSAGE)
        reader = asyncio.ensure_future(collect(events))
        await asyncio.sleep(0)
        closer.start()
        read = await in_time(reader)
        await asyncio.to_thread(closer.join)
        return read

    async def once() -> list[seafoam.Event]:
        return await main(await seafoam.Cluster.start(**own()))

    for _ in range(10):
        assert [type(event) for event in asyncio.run(once())] == [seafoam.ClosedEvent]
