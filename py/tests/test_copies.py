"""What never changes can be copied, and travels between processes."""

import copy
import multiprocessing
import pickle
from dataclasses import asdict, dataclass

import pytest
import seafoam
from seafoam import _native, blocking
from support import LONG_LEASE, SECONDS, own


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
    node, _ = seen()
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


def added() -> seafoam.Node:
    with blocking.Cluster(**own()) as cluster:
        return cluster.add_node("nobody:1")


def samples() -> dict[str, dict[str, object]]:
    """Return the fields of a value for each native class, all different from their defaults."""
    node, other = seen()[0], added()
    entry = {"key": "k", "value": b"\xff", "version": 3, "ttl": 31_536_000.000001}
    failure = {"address": "a:1", "reason": list(seafoam.JoinReason)[-1], "message": "m"}
    hints, payload = list(seafoam.Hint), {"bytes": b"\x00\xff"}
    message = {**payload, "headers": {"a": "1"}}
    presence = {"node": node, "subject": "s", "key": "k", "value": b"v"}
    validity = {
        "state": list(seafoam.ValidityState)[-1],
        "basis": list(seafoam.ValidityBasis)[-1],
        **{"seen": ["a"], "needed": 2, "missing": ["b", "c"]},
    }
    return {
        "JoinFailure": failure,
        "Joined": {"members": [node], "failures": [restore("JoinFailure", failure)]},
        "Lease": {"term": 1, "remaining_millis": 2, "term_quality": list(seafoam.TermQuality)[-1]},
        "MapCounter": {"value": -1, "version": 2, "ttl": 0.1},
        "MapEntry": entry,
        "MapEvent": {"kind": seafoam.MapEventKind.REMOVED, "entry": restore("MapEntry", entry)},
        "MapInfo": {
            **{"name": "m", "entries": 1, "bytes": 2, "max_bytes": 3, "copies": ["a"]},
            **{"has_copy": True, "resets": 4, "problem": "p"},
        },
        "PresenceEntry": presence,
        "Receipt": {"label": "a:1:2", "confirmed": [node], "missing": [other]},
        "Validity": validity,
        "Why": {
            **{"node": node, "since_millis": 1, "source": "s", "witnesses": ["w"]},
            **{"own_ping_failed": True, "own_health": 2, "accuser": "a", "suspected_millis": 3},
            **{"heard_millis": 4, "witness_hints": hints, "witness_millis": [5]},
            **{"own_hint": hints[-1], "helpers_failed": ["f"], "helpers_silent": ["h"]},
            "stuck_groups": ["g"],
        },
        "AnswerEvent": {"node": node, **message, "error": "timeout: a: b"},
        "BroadcastEvent": {"origin": node, "index": 2, "label": "a:1:2", **payload},
        "ClosedEvent": {"error": "conflict: the name is taken"},
        "ConflictEvent": {"node": node, "other_address": "a:1"},
        "DatacenterEvent": {"number": 3, "lost": True},
        "LaggedEvent": {"missed": 4, "sender": node},
        "LeaderEvent": {"leader": node, "term": 1, "scope": 2},
        "LinkEvent": {"node": node, "direction": seafoam.LinkDirection.OUTBOUND},
        "MemberEvent": {"node": node, "joined": True},
        "MergedEvent": {"members": 5},
        "MessageEvent": {"sender": node, **message},
        "NodeEvent": {"node": node},
        "PresenceEvent": {**presence, "joined": False},
        "RequestEvent": {"sender": node, "id": 6, **message},
        "StateEvent": {"node": None, "id": 7, "wanted": True, **payload},
        "StatusEvent": {
            **{"node": node, "status": seafoam.NodeStatus.DEAD},
            **{"previous": seafoam.NodeStatus.ALIVE, "source": "s"},
        },
        "SubjectMessageEvent": {"sender": node, "subject": "s", **message},
        "SubjectRequestEvent": {"sender": node, "id": 8, "subject": "s", **message},
        "ValidityEvent": validity,
        "WorkEvent": {"id": 9, "added": ["a"], "removed": ["b"]},
    }


restore = _native.record_of_fields


def test_each_native_value_keeps_all_its_fields_in_a_pickle() -> None:
    all_fields = samples()
    classes = {name for name, it in vars(_native).items() if hasattr(it, "__match_args__")}
    assert classes == {*all_fields, "Node", "ConfigKey"}
    for name, fields in all_fields.items():
        twin = pickle.loads(pickle.dumps(restore(name, fields)))
        assert type(twin) is getattr(seafoam, name)
        assert {field: getattr(twin, field) for field in twin.__match_args__} == fields
    with pytest.raises(ValueError, match="LaterEvent"):
        restore("LaterEvent", {})


def test_the_results_of_calls_equal_their_pickled_copies() -> None:
    config = own(keys=seafoam.generate_key(), **LONG_LEASE)
    with blocking.Cluster(**config) as cluster, cluster.group("room") as group:
        counts = cluster.map("counts")
        counts.ready(SECONDS)
        cluster.run_task("report", None, lambda _: None)
        group.announce("online", "ann")
        values = [
            *(counts.add("all", ttl=365 * 86_400), counts.get("all"), *cluster.maps()),
            *(next(iter(counts.watch())), cluster.validity(), group.publish("hello")),
            *(*group.presence("online"), *cluster.tasks(), *_native.config_keys()),
            *(*cluster.keyring().list(), *cluster.keyring().report()),
            cluster.events(initial=True).next(SECONDS),
        ]
    for value in values:
        assert pickle.loads(pickle.dumps(value)) == copy.deepcopy(value) == value
