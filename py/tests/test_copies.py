"""What never changes can be copied, and a node travels between processes."""

from __future__ import annotations

import copy
import multiprocessing
import pickle
from dataclasses import asdict, dataclass

import pytest
import seafoam
from seafoam import blocking
from support import SECONDS, own


@dataclass
class Report:
    """A program's own record of something that it saw."""

    node: seafoam.Node
    event: seafoam.Event | None


def seen() -> tuple[seafoam.Node, seafoam.Event | None]:
    with blocking.Cluster(name="n0", datacenter=3, tags={"role": "cache"}, **own()) as cluster:
        event = cluster.events(initial=True).next(SECONDS)
        return cluster.local_node(), event


def test_copy_returns_the_same_object() -> None:
    node, event = seen()
    assert copy.copy(node) is copy.deepcopy(node) is node
    assert copy.copy(event) is copy.deepcopy(event) is event
    assert asdict(Report(node, event)) == {"node": node, "event": event}


def test_a_node_can_be_pickled() -> None:
    node, event = seen()
    unknown = pickle.loads(pickle.dumps(added()))
    assert (unknown.name, unknown.ip, unknown.status) == ("nobody:1", None, node.status.UNKNOWN)
    for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
        twin = pickle.loads(pickle.dumps(node, protocol))
        assert twin == node
        assert hash(twin) == hash(node)
        assert repr(twin) == repr(node)
    queue = multiprocessing.get_context("spawn").Queue()
    queue.put(node)
    assert queue.get(timeout=SECONDS) == node
    with pytest.raises(TypeError, match="StatusEvent"):
        pickle.dumps(event)


def added() -> seafoam.Node:
    with blocking.Cluster(**own()) as cluster:
        return cluster.add_node("nobody:1")
