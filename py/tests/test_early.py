"""Subscriptions and callbacks that are older than the start of their cluster miss nothing."""

import asyncio
from queue import Queue

import pytest
import seafoam
from seafoam import EventKind, blocking
from support import (
    SECONDS,
    fails,
    in_loop,
    in_time,
    needs_unix,
    next_of,
    output_of,
    own,
)

from harness import free_port


def test_threads_get_the_event_of_the_first_member() -> None:
    config = own()
    with blocking.Cluster(name="one", **config) as one:
        two = blocking.Cluster(name="two", initial_hosts=[one.local_node().address], **config)
        events = two.events(kinds="status", timeout=SECONDS)
        seen: Queue[str] = Queue()
        two.on_status(lambda node, _: seen.put(node.name))
        removed = two.on_event(lambda _: seen.put("removed"))
        removed.remove()
        with two:
            told = next(event for event in events if event.node.name == "one")  # type: ignore[union-attr]
            assert told.previous is seafoam.NodeStatus.UNKNOWN  # type: ignore[union-attr]
            assert seen.get(timeout=SECONDS) == "one"


@in_loop
async def test_asyncio_gets_the_event_of_the_first_member() -> None:
    config = own()
    called = asyncio.Event()
    two = seafoam.Cluster(name="two", **config)  # without a loop, as at the top of a module
    two.on_status(lambda node, _: called.set() if node.name == "one" else None)
    events = two.events(kinds=EventKind.STATUS)

    async with (
        two,
        seafoam.Cluster(name="one", initial_hosts=[two.local_node().address], **config) as one,
    ):
        await one.ready(2)
        while (await next_of(events, seafoam.StatusEvent)).node.name != "one":
            pass
        await in_time(called.wait())


def test_a_message_right_after_the_start_is_not_lost() -> None:
    config = own()
    heard: Queue[bytes] = Queue()
    with blocking.Cluster(name="one", **config) as one:
        for number in range(5):
            port = free_port()
            two = blocking.Cluster(name=f"two-{number}", **{**config, "listen_port": port})
            two.on_event(lambda event: heard.put(getattr(event, "bytes", b"")), kinds="message")
            with two:
                one.send(f"127.0.0.1:{port}", f"{number}")
                assert heard.get(timeout=SECONDS) == f"{number}".encode()
            assert heard.get(timeout=SECONDS) == b""  # closed


def test_a_failed_start_keeps_callbacks_and_subscriptions() -> None:
    config = own()
    seen: Queue[str] = Queue()
    with blocking.Cluster(**config) as other:
        port = other.local_node().port
        cluster = blocking.Cluster(**{**config, "listen_port": port})
        events = cluster.events(kinds="status")
        cluster.on_status(lambda node, _: seen.put(node.name))
        with fails(match="address_in_use"):
            cluster.start()
    with cluster:
        seeds = [cluster.local_node().address]
        with blocking.Cluster(name="late", initial_hosts=seeds, **config):
            assert seen.get(timeout=SECONDS) == "late"
            assert events.next(SECONDS) is not None


def test_invalid_calls_are_refused() -> None:
    with fails(match="kinds"):
        blocking.Cluster().on_event(print, kinds="nonsense")
    with pytest.raises(TypeError, match="coroutine"):
        seafoam.Cluster().on_event(asyncio.sleep)  # type: ignore[arg-type]


@needs_unix
def test_callbacks_of_a_program_that_was_loaded_before_a_fork() -> None:
    output = output_of(
        """
        import os, queue, seafoam
        from seafoam import blocking
        cluster, seen = blocking.Cluster(name="worker"), queue.Queue()
        cluster.on_status(lambda node, status: seen.put(f"{node.name} is {status}"))
        if (child := os.fork()) == 0:
            with cluster:
                seeds = [cluster.local_node().address]
                with blocking.Cluster(name="peer", initial_hosts=seeds):
                    print(seen.get(timeout=20), flush=True)
            os._exit(0)
        os.waitpid(child, 0)
        """
    )
    assert output == "peer is alive\n"
