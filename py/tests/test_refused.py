"""What is refused, and in which words: nothing bad starts, and every error names what it takes."""

import copy
import pickle
from collections import deque
from collections.abc import Callable
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

import pytest
import seafoam
from seafoam import ErrorCode, blocking
from support import fails, in_loop, joined, own, run

REFUSED: list[tuple[dict[str, Any], str]] = [
    ({"listen_port": -1}, 'listen_port = "-1" is refused: it takes a whole number from 0 to 65535'),
    ({"listen_port": 70000}, "it takes a whole number from 0 to 65535"),
    ({"listen_port": "many"}, 'listen_port = "many" is refused'),
    ({"listen_port": 1.5}, "listen_port takes text, a whole number, a truth value"),
    ({"listen_ip": "here"}, 'listen_ip = "here" is refused: it takes an IPv4 or IPv6 address'),
    ({"listen_ip": b"127.0.0.1"}, "a list or a map, not bytes"),
    ({"multicast_enabled": "perhaps"}, "it takes true or false"),
    ({"initial_hosts": b"a"}, "a list or a map, not bytes"),
    ({"initial_hosts": memoryview(b"a")}, "a list or a map, not memoryview"),
    ({"initial_hosts": ["a,b"]}, "an item of the list contains a comma"),
    ({"initial_hosts": ["a b"]}, 'initial_hosts = "a b" is refused: it takes a comma list'),
    ({"tags": {"a=b": "c"}}, 'tags: "a=b=c" contains a separator (= or ,)'),
    ({"tags": {"a": "b,c"}}, "contains a separator"),
    ({"tags": {"a": "b" * 600}}, "512 bytes at most"),
    ({"name": "two words"}, 'name = "two words" is refused: it takes 1 to 253 bytes'),
    ({"name": "\ud800"}, "name takes text that can be encoded as UTF-8"),
    ({"cluster_name": ""}, "a text of 1 to 255 bytes"),
    ({"log_level": "loud"}, "one of all, trace, debug, info, warn, error, fatal, off"),
    ({"nonsense": 1}, '"nonsense" is not a configuration key; the keys are cluster_name'),
    ({"nonsense": None}, '"nonsense" is not a configuration key'),
]


@pytest.mark.parametrize(("given", "text"), REFUSED, ids=lambda case: str(case)[:30])
@pytest.mark.parametrize("cls", [seafoam.Cluster, blocking.Cluster])
def test_an_invalid_value_is_refused_by_the_constructor(
    cls: Callable[..., object], given: dict[str, Any], text: str
) -> None:
    with pytest.raises(seafoam.SeafoamError) as caught:
        cls(**given)
    assert caught.value.code is ErrorCode.INVALID_CONFIG
    assert isinstance(caught.value, ValueError)
    assert text in caught.value.message
    assert str(caught.value) == f"invalid_config: {caught.value.message}"


def test_a_secret_is_never_shown() -> None:
    for given in ("secret value\n", ["secret,value"], object()):
        with pytest.raises(seafoam.SeafoamError) as caught:
            seafoam.Cluster(keys=given, nonsense=1)  # type: ignore[arg-type, call-arg]
        assert "secret" not in str(caught.value)


def test_values_of_every_type_are_accepted(tmp_path: Path) -> None:
    cluster = seafoam.Cluster(
        listen_ip=IPv4Address("127.0.0.1"),
        listen_port="0",
        multicast_enabled=False,
        initial_hosts=("127.0.0.1:7", "localhost"),
        prefer_datacenters=[1, 2],
        log_level=seafoam.LogLevel.WARN,
        profile="patient",
        state_dir=tmp_path,
        tags={"role": "cache"},
        name=None,
    )
    assert repr(cluster) == "<seafoam.Cluster not started>"


HOSTS = {"127.0.0.1:1": "one", "127.0.0.1:2": "two"}


@pytest.mark.parametrize("hosts", [HOSTS.keys(), deque(HOSTS), iter(HOSTS), frozenset(HOSTS)])
def test_any_iterable_of_texts_is_a_list(hosts: Any) -> None:  # noqa: ANN401 - of any type
    with blocking.Cluster(initial_hosts=hosts, **own()) as cluster:
        assert sorted(cluster.get("initial_hosts").split(",")) == list(HOSTS)


def test_the_environment_is_checked_at_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAFOAM_HEARTBEAT_MILLIS", "fast")
    cluster = blocking.Cluster(**own())
    with pytest.raises(seafoam.SeafoamValueError, match="SEAFOAM_HEARTBEAT_MILLIS"):
        cluster.start()


def test_code_takes_precedence_over_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAFOAM_HEARTBEAT_MILLIS", "700")
    monkeypatch.setenv("SEAFOAM_MIN_PING_TIME", "70")
    with blocking.Cluster(heartbeat_millis=600, **own()) as cluster:
        assert cluster.get("heartbeat_millis") == "600"
        assert cluster.get("min_ping_time_millis") == "70"


def test_conflicting_values_are_refused() -> None:
    with fails(ErrorCode.INVALID_CONFIG, match='"127.0.0.1:1" in lighthouses has no @datacenter'):
        blocking.Cluster.start(
            leader_scope="datacenter", lighthouses=["127.0.0.1:1", "127.0.0.1:2@3"], **own()
        )


def test_calls_fail_before_the_start() -> None:
    cluster = seafoam.Cluster(**own())
    for call in (cluster.local_node, cluster.stats, cluster.all_nodes):
        with fails(ErrorCode.CLOSED, match="was not started"):
            call()
    assert (cluster.is_leader(), cluster.is_valid(), cluster.is_closed()) == (False, False, False)
    run(cluster.close())


@in_loop
async def test_close_ends_iterations_and_changes_the_repr() -> None:
    cluster = await seafoam.Cluster.start(**own())
    events = cluster.events()
    await cluster.close()
    assert isinstance(await events.__anext__(), seafoam.ClosedEvent)
    with pytest.raises(StopAsyncIteration):
        await events.__anext__()
    assert cluster.is_closed()
    assert repr(cluster) == "<seafoam.Cluster closed>"
    with fails(ErrorCode.CLOSED):
        cluster.settings()
    with fails(ErrorCode.CLOSED):
        await cluster.broadcast("x", receipt=True)
    assert not cluster.is_leader()


WRONG_TYPES: list[tuple[Callable[[seafoam.Cluster], object], str]] = [
    (lambda it: it.broadcast(7), "bytes takes bytes or str, not int"),  # type: ignore[call-overload]
    (lambda it: it.node(7), "a node is a Node, or its name"),  # type: ignore[arg-type]
    (lambda it: it.owner(None), "key takes bytes or str"),  # type: ignore[arg-type]
    (lambda it: it.on_event(7), "a callback is callable"),  # type: ignore[arg-type]
    (lambda it: it.on_event(coroutine), "a callback is a plain function"),
    (lambda it: it.events(kinds=[1.5]), "kinds takes a EventKind"),  # type: ignore[list-item]
]


async def coroutine(event: seafoam.Event) -> None:
    """Never runs."""


@in_loop
async def test_arguments_of_calls() -> None:
    async with seafoam.Cluster(**own()) as cluster:
        for call, text in WRONG_TYPES:
            with pytest.raises(TypeError, match=text):
                call(cluster)
        refused: list[tuple[Callable[[], object], ErrorCode, str]] = [
            (lambda: cluster.events(kinds="noise"), ErrorCode.INVALID_CONFIG, "one of status"),
            (lambda: cluster.events(kinds=99), ErrorCode.INVALID_CONFIG, 'kinds = "99"'),
            (lambda: cluster.touch_node("nobody"), ErrorCode.UNKNOWN_NODE, "nobody"),
            (lambda: cluster.why("nobody"), ErrorCode.UNKNOWN_NODE, "nobody"),
            (lambda: cluster.set("name", "x"), ErrorCode.INVALID_CONFIG, "fixed when"),
            (lambda: cluster.set("nonsense", 1), ErrorCode.INVALID_CONFIG, "nonsense"),
            (lambda: cluster.get("nonsense"), ErrorCode.INVALID_CONFIG, "nonsense"),
            (lambda: cluster.set_heartbeat_millis(1), ErrorCode.INVALID_CONFIG, "from 10"),
            (lambda: cluster.set_tags({"a": "b,c"}), ErrorCode.INVALID_CONFIG, "a comma"),
            (
                lambda: cluster.update_node_status("nobody", "sad"),
                ErrorCode.INVALID_CONFIG,
                "status",
            ),
        ]
        for refusal, code, text in refused:
            with fails(code, match=text):
                refusal()
        with fails(match=r"timeout = -2 is refused"):
            await cluster.broadcast("x", receipt=True, timeout=-2)
        with fails(match=r"timeout = -1 is refused"):
            await cluster.leave(-1)
        with fails(match=r"timeout = NaN is refused"):
            await cluster.ready(1, timeout=float("nan"))
        with pytest.raises(seafoam.SeafoamTimeoutError) as late:
            await cluster.ready(2, timeout=0.05)
        assert isinstance(late.value, TimeoutError)


# Safety test: never retried.
@in_loop
async def test_claims_of_a_peer_cannot_be_forged() -> None:
    async with joined(2) as (one, _):
        with fails(match="its own claims"):
            one.update_node_status("n1", seafoam.NodeStatus.ALIVE, rank="leader")


def test_an_error_survives_copies() -> None:
    with pytest.raises(seafoam.SeafoamError) as caught:
        seafoam.Cluster(listen_port=-1)
    for twin in (copy.copy(caught.value), pickle.loads(pickle.dumps(caught.value))):
        assert type(twin) is seafoam.SeafoamValueError
        assert (twin.code, str(twin)) == (caught.value.code, str(caught.value))


def test_every_code_has_an_exception() -> None:
    assert set(seafoam._errors.EXCEPTIONS) == set(ErrorCode)
    assert set(seafoam._errors.EXCEPTIONS.values()) == {
        seafoam.SeafoamError,
        seafoam.SeafoamTimeoutError,
        seafoam.SeafoamValueError,
        seafoam.SeafoamLookupError,
    }
