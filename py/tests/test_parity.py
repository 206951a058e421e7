"""The package offers what the manifest lists: nothing missing, nothing extra, nothing else."""

import inspect
from enum import IntEnum
from typing import Any, get_type_hints

import pytest
import seafoam
from seafoam import _native, blocking
from seafoam._options import LiveSetters, Options
from support import MANIFEST, fails

ENUMERATIONS = {
    "error_codes": seafoam.ErrorCode,
    "event_kinds": seafoam.EventKind,
    "hints": seafoam.Hint,
    "join_reasons": seafoam.JoinReason,
    "leader_scopes": seafoam.LeaderScope,
    "link_directions": seafoam.LinkDirection,
    "log_levels": seafoam.LogLevel,
    "map_event_kinds": seafoam.MapEventKind,
    "node_ranks": seafoam.NodeRank,
    "node_statuses": seafoam.NodeStatus,
    "profiles": seafoam.Profile,
    "term_qualities": seafoam.TermQuality,
    "validity_bases": seafoam.ValidityBasis,
    "validity_states": seafoam.ValidityState,
}
RECORDS: dict[str, Any] = {
    "node_fields": seafoam.Node,
    "lease_fields": seafoam.Lease,
    "validity_fields": seafoam.Validity,
    "why_fields": seafoam.Why,
    "receipt_fields": seafoam.Receipt,
    "joined_fields": seafoam.Joined,
    "join_failure_fields": seafoam.JoinFailure,
}
CLASSES = [seafoam.Cluster, blocking.Cluster]
# A job is an argument of its calls here.
CLUSTER_CALLS = [row for row in MANIFEST["cluster_calls"] if row["name"] != "job"]
JOB_CALLS = {row["name"] for row in MANIFEST["job_calls"]}
# What Python adds to the calls of every language.
FORMS = {"asyncio", "blocking"}
OWN_CALLS = {"settings", *FORMS}
# Names of arguments that Python has in another way.
OWN_ARGUMENTS = {"start": {"config"}}
# What Python adds: a receipt is asked for by an argument too, and a lead may be kept.
# `reads`, `weight` and `to` stand for calls of their own in Rust and C.
MORE_ARGUMENTS = {
    "broadcast": {"receipt", "timeout"},
    "on_event": {"initial"},
    "on_status": {"initial"},
    "leadership": {"resign"},
    "group": {"reads", "weight"},
    "run_task": {"grace", "retries", "overlap", "lease"},
    "try_lock": {"at_least", "at_most", "lease", "timeout"},
    "lock": {"at_least", "at_most", "lease", "timeout"},
    "map": {"max_bytes", "evict", "copy", "lease", "timeout"},
    "run_as_leader": {"job", "progress_timeout"},
}
MORE_GROUP_ARGUMENTS = {
    **{name: {"to", "subject", "headers"} for name in ("publish", "post")},
    **{name: {"headers"} for name in ("send", "request", "request_subject", "stream", "reply")},
    "ask": {"subject", "headers"},
}


def fields(rows: list[dict[str, str]]) -> tuple[str, ...]:
    return tuple(row["name"] for row in rows)


@pytest.mark.parametrize("table", ENUMERATIONS)
def test_every_word_has_its_number(table: str) -> None:
    words = {str(member): member.value for member in ENUMERATIONS[table]}
    assert words == {row["name"]: row["number"] for row in MANIFEST[table]}


def test_no_vocabulary_is_missing() -> None:
    made = {value for value in vars(seafoam).values() if isinstance(value, type)}
    made = {value for value in made if issubclass(value, IntEnum) and value is not seafoam.Word}
    assert made == set(ENUMERATIONS.values())
    assert set(_native.vocabularies()) == {enumeration.__name__ for enumeration in made}


def test_a_word_prints_as_in_every_language() -> None:
    assert f"{seafoam.NodeStatus.DEAD}" == "dead"
    assert f"{seafoam.NodeStatus.DEAD:>6}" == "  dead"
    assert int(seafoam.NodeStatus.DEAD) == 3


@pytest.mark.parametrize("table", ENUMERATIONS)
def test_every_word_equals_its_text_and_its_number(table: str) -> None:
    kind: Any = ENUMERATIONS[table]
    for member in kind:
        for row in MANIFEST[table]:
            same = row["number"] == member.value
            for other in (row["name"], row["number"], kind(row["name"])):
                assert (member == other, other == member) == (same, same)
                assert (member != other, other != member) == (not same, not same)
        assert {member.value: True}[member] and {member: True}[kind(member.value)]  # noqa: PT018
        assert member < member.value + 1
    with pytest.raises(ValueError, match="nonsense"):
        kind("nonsense")


def test_every_event_kind_has_its_class_and_fields() -> None:
    classes = {}
    for row in MANIFEST["event_kinds"]:
        name = f"{row['name'].title().replace('_', '')}Event"
        classes[name] = fields(row["fields"])
    made = {name: cls.__match_args__ for name, cls in vars(_native).items() if name in classes}
    assert made == classes
    union = {cls.__name__ for cls in seafoam.Event.__args__}
    assert union == set(classes)
    assert all(getattr(seafoam, name) is getattr(_native, name) for name in classes)


@pytest.mark.parametrize("table", RECORDS)
def test_every_record_has_its_fields(table: str) -> None:
    expected = fields(MANIFEST[table])
    assert RECORDS[table].__match_args__ == expected
    assert all(hasattr(RECORDS[table], field) for field in expected)


def test_every_configuration_key() -> None:
    shared = ("name", "environment", "default", "accepts", "live", "secret", "doc")
    rows = [{field: getattr(key, field) for field in shared} for key in seafoam.CONFIG_KEYS]
    assert rows == [{field: row[field] for field in shared} for row in MANIFEST["config_keys"]]
    keys = [row["name"] for row in MANIFEST["config_keys"]]
    assert list(Options.__annotations__) == [*keys, "logger", "on_callback_error"]


@pytest.mark.parametrize("key", MANIFEST["config_keys"], ids=lambda key: str(key["name"]))
def test_every_key_is_a_keyword_argument(key: dict[str, Any]) -> None:
    given: dict[str, Any] = {key["name"]: key["default"] or None}
    assert isinstance(seafoam.Cluster(**given), seafoam.Cluster)
    given[key["name"]] = object()
    with fails():
        seafoam.Cluster(**given)


def test_every_setter() -> None:
    calls = {row["name"] for row in CLUSTER_CALLS}
    generated = {name for name in vars(LiveSetters) if name.startswith("set_")}
    assert generated == {row["name"] for row in MANIFEST["setters"]} - calls


@pytest.mark.parametrize("cls", CLASSES)
def test_every_call(cls: type[Any]) -> None:
    expected = {row["name"] for row in CLUSTER_CALLS}
    setters = {row["name"] for row in MANIFEST["setters"]}
    made = {name for name in dir(cls) if not name.startswith("_")}
    assert made - OWN_CALLS == expected | setters


@pytest.mark.parametrize("cls", CLASSES)
@pytest.mark.parametrize("row", CLUSTER_CALLS, ids=lambda row: str(row["name"]))
def test_every_argument(cls: type[Any], row: dict[str, Any]) -> None:
    expected = {argument["name"] for argument in row["arguments"]}
    if row["name"] in OWN_ARGUMENTS:
        assert expected == OWN_ARGUMENTS[row["name"]]
        return
    made = set(inspect.signature(getattr(cls, row["name"])).parameters) - {"self"}
    if cls is blocking.Cluster and row["name"] in ("events", "leadership"):
        made.remove("timeout")  # which asyncio limits by itself
    if row["name"] in JOB_CALLS:
        expected.add("job")
    assert made == expected | MORE_ARGUMENTS.get(row["name"], set())


@pytest.mark.parametrize("row", CLUSTER_CALLS, ids=lambda row: str(row["name"]))
def test_calls_that_wait_are_coroutines(row: dict[str, Any]) -> None:
    if row["name"] == "start":
        return
    call = getattr(seafoam.Cluster, row["name"])
    # `lock` waits when its block is entered.
    assert inspect.iscoroutinefunction(call) == (row["waits"] and row["name"] != "lock")
    assert not inspect.iscoroutinefunction(getattr(blocking.Cluster, row["name"]))


@pytest.mark.parametrize("cls", [seafoam.Group, blocking.Group])
def test_every_call_of_a_group(cls: type[Any]) -> None:
    own = {"events", "serve"}  # a loop over the events, and one that calls functions for them
    own |= {"request_event", "request_subject_event"}  # in C, each request returns the event
    calls = {row["name"]: row for row in MANIFEST["group_calls"]}
    made = {name for name in dir(cls) if not name.startswith("_")}
    assert made - own - FORMS == set(calls)
    for name, row in calls.items():
        arguments = {argument["name"] for argument in row["arguments"]}
        arguments |= MORE_GROUP_ARGUMENTS.get(name, set())
        assert set(inspect.signature(getattr(cls, name)).parameters) - {"self"} == arguments
        is_coroutine = inspect.iscoroutinefunction(getattr(cls, name))
        assert is_coroutine == (row["waits"] and cls is seafoam.Group)


@pytest.mark.parametrize("cls", [seafoam.Map, blocking.Map])
def test_every_call_of_a_map(cls: type[Any]) -> None:
    calls = {row["name"]: row for row in MANIFEST["map_calls"]}
    made = {name for name in dir(cls) if not name.startswith("_")}
    assert made - FORMS == {*calls, "name", "watch"}
    for name, row in calls.items():
        arguments = [argument["name"] for argument in row["arguments"]]
        assert list(inspect.signature(getattr(cls, name)).parameters) == ["self", *arguments]
        is_coroutine = inspect.iscoroutinefunction(getattr(cls, name))
        assert is_coroutine == (row["waits"] and cls is seafoam.Map)


def test_every_process_call() -> None:
    for row in MANIFEST["process_calls"]:
        if row["name"] == "version":
            assert seafoam.__version__ == MANIFEST["version"]
            continue
        call = getattr(seafoam, row["name"])
        expected = {argument["name"] for argument in row["arguments"]}
        assert set(inspect.signature(call).parameters) == expected


def test_constants() -> None:
    assert {name: getattr(seafoam, name) for name in MANIFEST["constants"]} == MANIFEST["constants"]


def test_all_exported_names_can_be_loaded() -> None:
    assert all(getattr(seafoam, name) is not None for name in seafoam.__all__)
    assert set(seafoam.__all__) <= set(dir(seafoam))
    with pytest.raises(AttributeError, match="no attribute 'nonsense'"):
        _ = seafoam.nonsense


def test_annotations_can_be_read() -> None:
    assert get_type_hints(seafoam.SeafoamError)["code"] is seafoam.ErrorCode
