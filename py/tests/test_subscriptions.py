"""Many subscriptions: bounded, independent, and none in the way of another or of the engine."""

from itertools import pairwise

import seafoam
from seafoam import EventKind, NodeStatus, blocking
from support import SECONDS, joined_blocking


def wait_for_status(cluster: blocking.Cluster, name: str, status: NodeStatus) -> None:
    with cluster.events(kinds=EventKind.STATUS, initial=True, timeout=SECONDS) as events:
        for event in events:
            assert isinstance(event, seafoam.StatusEvent)
            if (event.node.name, event.status) == (name, status):
                return


def test_every_last_status_survives_the_smallest_capacity() -> None:
    with joined_blocking(2) as (one, two):
        events = two.events(capacity=1)
        for number in range(50):
            one.broadcast(f"{number}")
        for _ in range(10):
            two.update_node_status("n0", NodeStatus.DEAD)
            wait_for_status(two, "n0", NodeStatus.ALIVE)
        one.leave()
        wait_for_status(two, "n0", NodeStatus.LEFT)
        assert two.stats()["events_lost"] == 49
        two.close()
        everything = list(events)
        statuses = [event for event in everything if isinstance(event, seafoam.StatusEvent)]
        assert statuses[-1].status is NodeStatus.LEFT
        # What was left out between two of them shows in neither.
        assert all(left.status == right.previous for left, right in pairwise(statuses))
        assert isinstance(everything[-1], seafoam.ClosedEvent)


def test_closing_a_subscription_leaves_others_open() -> None:
    with joined_blocking(2) as (one, two):
        first = two.events(kinds=EventKind.BROADCAST)
        second = two.events(kinds=EventKind.BROADCAST)
        one.broadcast("both")
        assert next_payload(first) == next_payload(second)
        first.close()
        one.broadcast("one")
        assert next_payload(second) == b"one"
        assert [type(event) for event in first] == [seafoam.ClosedEvent]
        assert first.next(0) is None


def next_payload(events: blocking.Events) -> bytes:
    event = events.next(SECONDS)
    assert isinstance(event, seafoam.BroadcastEvent)
    return event.bytes
