"""The cluster of the process, and the two forms of a cluster and of a group."""

import asyncio
import logging
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from typing import Any

import pytest
import seafoam
from seafoam import _shared, blocking
from seafoam._lifespan import leave_shared
from support import SECONDS, fails, joined_blocking, needs_unix, next_of, own, python, run, until

from harness import free_port


@pytest.fixture
def config(monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, Any]]:
    monkeypatch.setattr(_shared, "_config", {})
    yield own()
    _shared.leave()


def test_threads_and_loops_get_one_cluster(config: dict[str, Any]) -> None:
    async def in_a_loop() -> blocking.Cluster:
        await seafoam.shared().asyncio.ready(1)
        return seafoam.shared().asyncio.blocking

    with ThreadPoolExecutor(8) as pool:
        clusters = list(pool.map(lambda _: seafoam.shared(**config), range(8)))
    assert {*clusters, run(in_a_loop()), run(in_a_loop())} == {seafoam.shared()}


def test_a_server_leaves_although_its_executor_is_busy(config: dict[str, Any]) -> None:
    async def stop_server() -> None:
        loop, cluster = asyncio.get_running_loop(), seafoam.shared(**config)
        loop.set_default_executor(ThreadPoolExecutor(1))
        work = loop.run_in_executor(None, until, cluster.is_closed)
        await leave_shared()
        assert await work

    run(stop_server())


def test_settings_can_be_repeated_in_another_spelling(config: dict[str, Any]) -> None:
    cluster = seafoam.shared(**config, tags={"a": "1"})
    assert seafoam.shared(listen_port="0", tags="a=1", profile=seafoam.Profile.FAST) is cluster


@pytest.mark.parametrize(
    ("later", "message"),
    [
        ({"heartbeat_millis": 100}, "already runs with heartbeat_millis = '500', not '100'"),
        ({"listen_ip": "0.0.0.0"}, "already runs with listen_ip = '127.0.0.1', not '0.0.0.0'"),
        ({"keys": [seafoam.generate_key()]}, r"already runs with other keys\. "),
        ({"logger": logging.getLogger("shop")}, "already runs with logger = None"),
        ({"hartbeat_millis": 100}, "hartbeat_millis"),
    ],
)
def test_other_settings_are_refused(
    config: dict[str, Any], later: dict[str, Any], message: str
) -> None:
    cluster = seafoam.shared(**config)
    with pytest.raises(seafoam.SeafoamValueError, match=message) as raised:
        seafoam.shared(**later)
    assert str(raised.value.code) == "invalid_config"
    assert seafoam.shared() is cluster


def test_a_second_key_is_refused(config: dict[str, Any]) -> None:
    seafoam.shared(**config, keys=[seafoam.generate_key()])
    with pytest.raises(seafoam.SeafoamValueError, match="other keys"):
        seafoam.shared(keys=[seafoam.generate_key()])


def test_a_closed_cluster_is_replaced(config: dict[str, Any]) -> None:
    with seafoam.shared(**config, name="first") as first:
        pass
    with seafoam.shared() as second:
        assert second is not first
        assert second.local_node().name == "first"
    assert seafoam.shared(**config).local_node().name != "first"


def test_a_node_finds_another_process_of_the_range(config: dict[str, Any]) -> None:
    # It responds to no announcement.
    with blocking.Cluster(**{**config, "listen_port": "9999-10030"}):
        cluster = seafoam.shared(cluster_name=config["cluster_name"], multicast_port=free_port())
        cluster.ready(2, timeout=SECONDS)
        assert seafoam.shared(listen_port="9999-10030") is cluster
        with pytest.raises(seafoam.SeafoamValueError, match="already runs with listen_port"):
            seafoam.shared(listen_port=9000)


def test_a_worker_beyond_loopback_leaves_a_full_range(config: dict[str, Any]) -> None:
    del config["listen_port"]
    with ExitStack() as held:
        for port in range(9999, 10031):
            holder = held.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            with suppress(OSError):  # another process has it
                holder.bind(("127.0.0.1", port))
        cluster = seafoam.shared(**config, listen_ip="0.0.0.0", insecure=True)
        assert cluster.local_node().port > 10030


@needs_unix
def test_a_forked_child_has_its_own_node_and_each_process_leaves() -> None:
    program = """
        import multiprocessing, sys, seafoam

        def child():
            seafoam.shared(name="child").ready(3)

        config = dict(cluster_name=sys.argv[1], initial_hosts=sys.argv[2], multicast_enabled=False)
        seafoam.shared(name="parent", listen_port=0, **config).ready(2)
        process = multiprocessing.get_context("fork").Process(target=child)
        process.start()
        process.join()
        sys.exit(process.exitcode)
    """
    with blocking.Cluster(**own(name="seed")) as seed:
        done = python(program, seed.get("cluster_name"), seed.local_node().address)
        assert done.returncode == 0, done.stderr
        assert until(lambda: len(seed.healthy_nodes()) == 1)
        statuses = {node.name: str(node.status) for node in seed.all_nodes()}
        assert statuses == {"child": "left", "parent": "left", "seed": "alive"}


def test_one_group_serves_asyncio_and_threads() -> None:
    async def main(sender: blocking.Group, reader: seafoam.Group) -> list[bytes]:
        await sender.asyncio.ready(2, SECONDS)
        await sender.asyncio.publish(b"task")
        await asyncio.to_thread(sender.publish, b"thread")
        return [(await next_of(reader.events(), seafoam.MessageEvent)).bytes for _ in range(2)]

    with joined_blocking(2) as (first, second):
        sender, reader = first.group("chat"), second.asyncio.group("chat")
        assert sender.asyncio.blocking is sender
        assert reader.blocking.asyncio is reader
        assert run(main(sender, reader)) == [b"task", b"thread"]


def test_the_other_form_needs_a_started_cluster() -> None:
    with fails(match="was not started"):
        _ = seafoam.Cluster(**own()).blocking


@needs_unix
def test_the_node_leaves_if_the_process_exits_without_ending_python(config: dict[str, Any]) -> None:
    """The master process of uWSGI does that."""
    cluster = seafoam.shared(**config)
    settings = {**config, "name": "master", "initial_hosts": [cluster.local_node().address]}
    program = f"""
        import ctypes, seafoam
        seafoam.shared(**{settings!r}).ready(2)
        ctypes.PyDLL(None).exit(0)
    """
    assert python(program).returncode == 0
    statuses = {node.name: node.status for node in cluster.all_nodes()}
    assert statuses["master"] is seafoam.NodeStatus.LEFT


@needs_unix
def test_a_signal_handler_can_interrupt_shared() -> None:
    done = python("""
        import signal
        from seafoam import _shared, shared

        def handle(*_):
            try:
                print(shared().is_closed())
            except RuntimeError as error:
                print("signal handler" in str(error))

        def interrupt_once(name):
            original = getattr(_shared._Running, name)

            def call(*args):
                setattr(_shared._Running, name, original)
                signal.raise_signal(signal.SIGTERM)
                original(*args)

            setattr(_shared._Running, name, call)

        signal.signal(signal.SIGTERM, handle)
        for name in "__init__", "check":
            interrupt_once(name)
            shared()
    """)
    assert done.stdout == "True\nFalse\n", done.stderr
