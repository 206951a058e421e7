"""A fixture with three real nodes. Run it with `pytest`."""

import os
import uuid
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from seafoam.blocking import Cluster


@pytest.fixture
def nodes(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Cluster]]:
    for variable in list(os.environ):
        if variable.startswith("SEAFOAM_"):
            monkeypatch.delenv(variable)
    cluster_name = uuid.uuid4().hex
    with ExitStack() as stack:
        nodes = []
        for _ in range(3):
            node = Cluster(
                cluster_name=cluster_name,
                listen_port=0,
                arbiter="in-process",
            )
            nodes.append(stack.enter_context(node))
        for node in nodes:
            node.ready(3)
        yield nodes


def test_a_lock_has_one_holder(nodes: list[Cluster]) -> None:
    with nodes[0].lock("migrate"), nodes[1].try_lock("migrate") as second:
        assert not second
