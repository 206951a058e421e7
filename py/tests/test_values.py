"""Nodes, statuses and tags in sets, `match` and JSON, and what a type checker makes of them."""

import base64
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from types import MappingProxyType

import pytest
import seafoam
from seafoam import NodeStatus, _native, blocking
from support import own


def snapshot() -> seafoam.Node:
    with blocking.Cluster(name="a", tags={"role": "cache"}, meta=b"\xff" * 100, **own()) as cluster:
        return cluster.local_node()


def changed(node: seafoam.Node, **fields: object) -> seafoam.Node:
    return _native.node_of_fields({it: getattr(node, it) for it in node.__match_args__} | fields)


def test_identity_is_equal_in_all_snapshots_of_one_process() -> None:
    node = snapshot()
    later = changed(node, age_millis=5, status="dead", incarnation=9, tags={})
    assert {node.identity, later.identity} == {("a", node.generation)}
    assert changed(node, generation=node.generation + 1).identity != node.identity


def test_equality_still_compares_the_measurements() -> None:
    node = snapshot()
    assert changed(node) == node != changed(node, ping_millis=1.5)


def test_to_dict_survives_json() -> None:
    node = snapshot()
    plain = json.loads(json.dumps([node], default=seafoam.Node.to_dict))[0]
    assert plain == node.to_dict()
    assert tuple(plain) == node.__match_args__
    assert (plain["status"], plain["rank"], plain["tags"]) == ("alive", "normal", {"role": "cache"})
    assert base64.b64decode(plain["meta"], validate=True) == node.meta


def test_a_status_works_in_sets_and_patterns() -> None:
    node = snapshot()
    assert node.status in {NodeStatus.ALIVE, NodeStatus.SUSPECTED}
    assert str(node.status) in {"alive", "suspected"}
    assert json.dumps([node.status, str(node.status)]) == '[1, "alive"]'
    match node:
        case seafoam.Node(status=NodeStatus.ALIVE, tags={"role": role}):
            assert role == "cache"
        case _:
            pytest.fail("no pattern matches")


def test_each_call_takes_the_tags_that_the_constructor_takes() -> None:
    with blocking.Cluster(**own(tags={"port": 80})) as cluster:
        assert cluster.owner("key", {"port": 80}) is not None
        cluster.set_tag("port", 8000)
        assert cluster.local_node().tags == {"port": "8000"}
        assert cluster.owners("key", 1, {"port": 80}) == []
        cluster.set_tags(MappingProxyType({"shard": 3, "role": "cache"}))
        with pytest.raises(TypeError, match=r"a tag takes str or int, not .*NoneType"):
            cluster.set_tag("shard", None)  # type: ignore[arg-type]
        assert cluster.local_node().tags == {"shard": "3", "role": "cache"}


TYPED = """
import seafoam
from seafoam import EventKind, NodeStatus

def handle(event: seafoam.Event, status: NodeStatus) -> None:
    if event.kind == EventKind.STATUS:
        print(event.previous)
    if event.kind is EventKind.SUBJECT_MESSAGE:
        print(event.subject)
    match event.kind:
        case EventKind.BROADCAST:
            print(event.origin)
        case EventKind.LAGGED:
            print(event.origin)  # attr-defined
    print(status in {NodeStatus.ALIVE}, str(status) in {"alive"}, status == 1)
    print(status in {"alive", "suspected"})  # comparison-overlap
    print(status == "alvie")  # comparison-overlap
"""


def test_mypy_narrows_events_and_finds_comparisons_with_text(tmp_path: Path) -> None:
    pytest.importorskip("mypy")
    (tmp_path / "typed.py").write_text(TYPED)
    command = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "typed.py"]
    variables = os.environ | {"MYPYPATH": str(Path(__file__).parents[1] / "python")}
    done = subprocess.run(
        command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False
    )
    lines = enumerate(TYPED.splitlines(), start=1)
    marked = [(str(number), line.partition("# ")[2]) for number, line in lines if "# " in line]
    assert re.findall(r"typed.py:(\d+): error: .*\[(.+)\]", done.stdout) == marked, done
