"""Threads that use the package at the same time, also without the global interpreter lock."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import seafoam
from seafoam import BroadcastEvent, EventKind, blocking
from support import SECONDS, fails, joined_blocking, next_of, own

THREADS = 6
ROUNDS = 100


def test_threads_use_one_cluster_at_once() -> None:
    with joined_blocking(2) as (one, two):
        together = threading.Barrier(THREADS)

        def subscribes(number: int) -> None:
            with one.events(kinds=EventKind.STATUS, initial=True) as events:
                assert len(events.next_batch(SECONDS)) == 2

        def calls_back(number: int) -> None:
            one.on_broadcast(lambda origin, data: None).remove()

        def publishes(number: int) -> None:
            one.set_tag(f"tag{number % 3}", str(number))
            assert one.local_node().tags[f"tag{number % 3}"]

        def reads(number: int) -> None:
            assert len(one.healthy_nodes()) == 2
            assert one.ping_node(two.local_node()) >= 0

        def sends(number: int) -> None:
            one.send(two.local_node(), f"{number}")

        def is_rejected(number: int) -> None:
            with fails(match="nobody"):
                one.send("nobody", b"")

        def repeat(call: Callable[[int], None]) -> None:
            together.wait(SECONDS)
            for number in range(ROUNDS):
                call(number)

        everything = (subscribes, calls_back, publishes, reads, sends, is_rejected)
        with ThreadPoolExecutor(THREADS) as pool:
            for done in [pool.submit(repeat, call) for call in everything]:
                done.result(SECONDS)


def test_each_thread_can_have_an_event_loop() -> None:
    config = own()
    with blocking.Cluster(**config) as seed:
        address = seed.local_node().address
        together = threading.Barrier(THREADS)

        async def main() -> int:
            async with seafoam.Cluster(initial_hosts=[address], **config) as cluster:
                await cluster.ready(THREADS + 1, timeout=SECONDS)
                events = cluster.events(kinds=EventKind.BROADCAST)
                await asyncio.to_thread(together.wait, SECONDS)
                cluster.broadcast(b"to all others")
                heard = [await next_of(events, BroadcastEvent) for _ in range(THREADS - 1)]
                await asyncio.to_thread(together.wait, SECONDS)
                return len({event.label for event in heard})

        with ThreadPoolExecutor(THREADS) as pool:
            answers = [pool.submit(asyncio.run, main()) for _ in range(THREADS)]
            assert [answer.result(SECONDS) for answer in answers] == [THREADS - 1] * THREADS
