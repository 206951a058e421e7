"""The twin for threads: the same names, and what waits blocks its thread."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import seafoam
from seafoam import EventKind, NodeStatus, blocking
from support import SECONDS, fails, in_threads, joined_blocking, own


def test_broadcast_returns_a_receipt_on_request() -> None:
    with joined_blocking(2) as (one, two):
        heard = two.events(kinds=EventKind.BROADCAST, timeout=SECONDS)
        receipt = one.broadcast(memoryview(b"hello"), receipt=True, timeout=SECONDS)
        match receipt, next(heard):
            case seafoam.Receipt(label, [node], []), seafoam.BroadcastEvent() as event:
                assert (label, node.name, event.bytes) == (event.label, "n1", b"hello")
            case other:
                pytest.fail(f"no match: {other}")
    with fails(seafoam.ErrorCode.CLOSED):
        one.broadcast("x", receipt=True)


def test_start_works_on_the_class_and_on_an_instance() -> None:
    made = blocking.Cluster.start(**own())
    held = blocking.Cluster(**own())
    assert held.start() is held
    with made, held:
        assert made.local_node().status is NodeStatus.ALIVE
    assert made.is_closed()
    assert held.is_closed()


def test_an_iteration_can_time_out(cluster: blocking.Cluster) -> None:
    events = cluster.events(kinds=EventKind.MESSAGE, timeout=0.05)
    for _ in range(2):  # the subscription goes on
        with pytest.raises(seafoam.SeafoamTimeoutError, match=r"no event came within 0\.05 s"):
            next(events)
    assert events.next(timeout=0.01) is None
    assert events.next_batch(timeout=0.01) == []


def test_batches_and_single_events() -> None:
    with joined_blocking(2) as (one, two):
        with two.events(kinds=EventKind.BROADCAST) as heard:
            sent = {one.broadcast(f"{number}") for number in range(10)}
            got: set[str] = set()
            while got != sent:
                event = heard.next(timeout=SECONDS)
                assert isinstance(event, seafoam.BroadcastEvent)
                batch = [event, *heard.next_batch(timeout=0)]
                got |= {each.label for each in batch if isinstance(each, seafoam.BroadcastEvent)}
        rest = list(heard)
        assert [type(event) for event in rest] == [seafoam.ClosedEvent]


def test_threads_share_a_subscription() -> None:
    with joined_blocking(2) as (one, two):
        heard = two.events(kinds=EventKind.BROADCAST)
        got: list[str] = []

        def read() -> None:
            got.extend(event.label for event in heard if isinstance(event, seafoam.BroadcastEvent))

        with in_threads(*[read] * 4):
            counter = two.events(kinds=EventKind.BROADCAST, timeout=SECONDS)
            sent = [one.broadcast(f"{number}") for number in range(50)]
            for _ in sent:
                next(counter)
            heard.close()
        assert sorted(got) == sorted(sent)


# Safety test: never retried.
def test_waiting_threads_share_a_burst_of_events() -> None:
    with joined_blocking(2) as (one, two):
        heard = two.events(kinds=EventKind.BROADCAST)
        counter = two.events(kinds=EventKind.BROADCAST, timeout=SECONDS)
        # Passed only while each of the three threads has an event, and this one waits for them.
        together = threading.Barrier(4)

        def work() -> None:
            for event in heard:
                if isinstance(event, seafoam.BroadcastEvent):
                    together.wait(SECONDS)

        with in_threads(*[work] * 3):
            for last in [False] * 10 + [True]:
                for _ in range(3):
                    one.broadcast("work")
                for _ in range(3):
                    next(counter)
                if last:
                    heard.close()  # what waits is shared all the same
                together.wait(SECONDS)


def test_close_ends_every_wait() -> None:
    with joined_blocking(2) as (one, two):
        ends: list[object] = []

        def read() -> None:
            ends.append(list(one.events())[-1])

        def wait() -> None:
            try:
                one.ready(9, timeout=None)
            except seafoam.SeafoamError as error:
                ends.append(error.code)

        with in_threads(read, read, wait):
            while one.stats()["subscriptions"] < 2:
                time.sleep(0.001)
            one.close()
        assert len(ends) == 3
        assert seafoam.ErrorCode.CLOSED in ends
        two.close()  # nobody is left to acknowledge that it leaves


def test_clusters_of_several_threads() -> None:
    def live() -> None:
        with joined_blocking(2) as (one, two):
            heard = two.events(kinds=EventKind.BROADCAST, timeout=SECONDS)
            one.broadcast("x")
            next(heard)

    with ThreadPoolExecutor(3) as pool:
        for done in [pool.submit(live) for _ in range(3)]:
            done.result()
