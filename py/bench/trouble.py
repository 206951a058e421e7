#!/usr/bin/env python3
"""Measures what one member of a group in trouble costs the others, and prints a table.

The first rows run on loopback with all nodes in this process, the last ones in virtual time.
"""

import asyncio
import contextlib
import itertools
import logging
import os
import statistics
import time
from collections.abc import AsyncIterator, Iterator

import seafoam
from seafoam import sim

SEEDS = range(100)


class Service:
    """Starts processes that are members of one group."""

    def __init__(self) -> None:
        """Begin without processes."""
        self.hosts: list[str] = []

    @contextlib.asynccontextmanager
    async def process(self) -> AsyncIterator[seafoam.Group]:
        """Run a member that leaves in order at the end of the block."""
        cluster = seafoam.Cluster(
            cluster_name=f"trouble-{os.getpid()}",
            arbiter="none",  # in a container, groups need the setting
            listen_port=0,
            initial_hosts=self.hosts[:1],
            multicast_enabled=False,
            log_level="off",
        )
        async with cluster, cluster.group("service") as group:
            self.hosts.append(cluster.local_node().address)
            yield group


@contextlib.asynccontextmanager
async def members(count: int) -> AsyncIterator[list[seafoam.Group]]:
    """Run members that know each other."""
    service = Service()
    async with contextlib.AsyncExitStack() as stack:
        groups = [await stack.enter_async_context(service.process()) for _ in range(count)]
        for group in groups:
            await group.ready(count)
        yield groups


async def bad_message() -> str:
    """Publish a message that is no number, and then 1000 numbers."""
    numbers: list[int] = []
    async with members(3) as (sender, *others):
        served = [
            asyncio.create_task(other.serve(message=lambda _, text: numbers.append(int(text))))
            for other in others
        ]
        for text in ["hello", *map(str, range(1000))]:
            await sender.publish(text)
    await asyncio.gather(*served)
    return f"{len(numbers)} of 2000"


async def publish_timed(readers: int) -> tuple[int, float]:
    """Publish 100 MB to two members. Return how many messages one got, and the longest call."""
    senders: list[seafoam.Node] = []
    longest = 0.0
    async with members(3) as (sender, *others):
        served = [
            asyncio.create_task(other.serve(message=lambda node, _: senders.append(node)))
            for other in others[:readers]
        ]
        for _ in range(1000):
            began = time.perf_counter()
            await sender.publish(bytes(100_000))
            longest = max(longest, time.perf_counter() - began)
    await asyncio.gather(*served)
    return len(senders) // readers, longest


async def hung_member() -> str:
    """Compare a group in which one of three programs reads nothing with a healthy one."""
    _, usual = await publish_timed(readers=2)
    arrived, longest = await publish_timed(readers=1)
    return f"{arrived} of 1000; longest call {longest:.3f} s, and {usual:.3f} s without it"


async def last_messages() -> str:
    """Let 20 processes post five messages each right before they leave."""
    service = Service()
    senders: list[seafoam.Node] = []
    async with service.process() as receiver:
        served = asyncio.create_task(receiver.serve(message=lambda node, _: senders.append(node)))
        for _ in range(20):
            async with service.process() as sender:
                await sender.ready(2)
                for _ in range(5):
                    sender.post(bytes(20_000))
    await served
    return f"{len(senders)} of 100"


async def cancelled_receiver() -> str:
    """Cancel a slow `serve` when its sender has all confirmations."""
    handled = 0

    async def handle(_node: seafoam.Node, _payload: bytes) -> None:
        nonlocal handled
        await asyncio.sleep(0.001)
        handled += 1

    async with members(2) as (sender, receiver):
        served = asyncio.create_task(receiver.serve(message=handle))
        receipts = await asyncio.gather(*(sender.publish(bytes(200)) for _ in range(3000)))
        served.cancel()
        await asyncio.wait([served])
    return f"{handled} of {sum(len(receipt.confirmed) for receipt in receipts)}"


async def answer_slowly(service: Service) -> None:
    """Run a process that needs 20 ms for each request, until it is cancelled."""
    async with service.process() as group:
        await group.serve(request=lambda _, question: asyncio.sleep(0.02, question))


async def rolling_restart() -> str:
    """Restart each of three servers three times while 20 callers ask them in turn."""
    service = Service()
    outcomes: list[bool] = []

    async def call(group: seafoam.Group) -> None:
        while True:
            servers = [node for node in group.members() if node.address != service.hosts[0]]
            try:
                await group.request(servers[len(outcomes) % len(servers)], b"question")
            except seafoam.SeafoamError:
                outcomes.append(False)
            else:
                outcomes.append(True)

    async with service.process() as client:
        tasks = [asyncio.create_task(answer_slowly(service)) for _ in range(3)]
        await client.ready(4)
        tasks += [asyncio.create_task(call(client)) for _ in range(20)]
        for place in [0, 1, 2] * 3:
            await asyncio.sleep(0.5)
            tasks[place].cancel()
            await asyncio.wait([tasks[place]])
            tasks[place] = asyncio.create_task(answer_slowly(service))
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
    return f"{outcomes.count(False)} of {len(outcomes)} in 9 restarts"


def message_after_pause(seed: int) -> float:
    """Return the duration of the first `publish` to a member that was paused for 12 s."""
    with sim.Cluster(["a", "b", "paused"], seed=seed) as cluster:
        group, *_ = (member.group("service") for member in cluster)
        cluster.advance(5)
        group.publish("opens the connections")
        cluster.advance(1)
        cluster.pause("paused", 12)
        cluster.advance(13)
        began = cluster.now
        cluster.run_until(group.publish(bytes(100)).done)
        return cluster.now - began


def death_after_pause(seed: int) -> float:
    """Return the time until all report a process as DEAD that was paused 3 s before its death."""
    with sim.Cluster(5, seed=seed) as cluster:
        pause = 1 + seed % 5
        cluster.advance(10)
        cluster.pause("n0", pause)
        cluster.advance(pause + 3)
        began = cluster.now
        cluster.crash("n0")
        others = cluster.running()
        cluster.run_until(lambda: all(len(it.healthy_nodes()) == len(others) for it in others))
        return cluster.now - began


def idle_keys(seed: int) -> float:
    """Return for how long some key has no worker when a fourth process starts."""
    keys = [f"key {number}" for number in range(50)]
    with sim.Cluster(3, seed=seed) as cluster:
        groups = [member.group("service") for member in cluster]
        for group in groups:
            group.share(keys)
        cluster.advance(5)
        groups.append(cluster.add("new").group("service"))
        groups[-1].share(keys)
        idle_millis = 0
        for _ in range(2000):
            cluster.advance(0.001)
            worked = set(itertools.chain.from_iterable(group.work() for group in groups))
            idle_millis += len(worked) < len(keys)
        return idle_millis / 1000


def rows() -> Iterator[tuple[str, str]]:
    """Yield what is measured, and the result."""
    yield "messages handled after a bad one", asyncio.run(bad_message())
    yield "messages to the healthy member if one hangs", asyncio.run(hung_member())
    yield "messages of 20 kB before `leave` that arrive", asyncio.run(last_messages())
    yield "confirmed messages that a cancelled `serve` handles", asyncio.run(cancelled_receiver())
    yield "requests that fail in a rolling restart", asyncio.run(rolling_restart())
    for name, measure in (
        ("first message after a pause", message_after_pause),
        ("death after a pause", death_after_pause),
        ("keys without a worker at a start", idle_keys),
    ):
        times = [measure(seed) for seed in SEEDS]
        yield name, f"median {statistics.median(times):.3f} s, most {max(times):.3f} s"


if __name__ == "__main__":
    logging.disable()  # of the bad message
    for row in rows():
        print("| {} | {} |".format(*row), flush=True)
