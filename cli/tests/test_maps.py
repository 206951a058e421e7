"""`seafoam map`, `seafoam maps`, the metrics of maps, and a paused process."""

import json
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from endpoint import get
from program import environment, run, running
from seafoam import SeafoamError, blocking

from harness import Process, free_port, until

Application = tuple[blocking.Map, dict[str, str]]


@pytest.fixture
def application() -> Iterator[Application]:
    """Return a map, and the environment of commands in its cluster."""
    port = free_port()
    settings: dict[str, Any] = {
        "cluster_name": f"maps-{port}",
        "arbiter": "none",
        "admin_address": f"127.0.0.1:{free_port()}",
    }
    with blocking.Cluster(listen_port=port, multicast_enabled=False, **settings) as cluster:
        shop = cluster.map("shop")
        shop.ready()
        variables = {f"SEAFOAM_{key.upper()}": value for key, value in settings.items()}
        yield (
            shop,
            environment(SEAFOAM_LISTEN_PORT=str(port), **variables),
        )


def test_the_command_reads_and_changes_entries(application: Application) -> None:
    shop, env = application

    def call(*arguments: str) -> tuple[int, str]:
        return run("map", "shop", *arguments, env=env)[:2]

    assert call("set", "user:1", "a\x1b", "--ttl", "600") == (0, f"{shop.entries()[0].version}\n")
    assert call("set", "user:1", "b", "--if-version", "0") == (1, "")
    assert call("add", "count", "-2") == (0, "-2\n")
    assert call("add", "user:1") == (4, "")
    listed = json.loads(call("list", "user:", "--json")[1])
    assert listed["text"] == "a\x1b"
    assert 0 < listed["ttl_millis"] <= 600_000
    assert call("delete", "user:1") == (0, "a\x1b")
    assert call("get", "user:1") == (1, "")
    assert run("map", "typo", "list", "--timeout", "1", env=env)[0] == 4


def test_a_watching_command_is_no_backup(application: Application, tmp_path: Path) -> None:
    shop, env = application
    log = tmp_path / "watch.log"
    with running("map", "shop", "watch", log=log, env=env):
        until("the watch has begun", lambda: "synced" in log.read_text())
        shop.set("a", "b")
        until("the change arrives", lambda: "set\ta\tb" in log.read_text())
        [info] = json.loads(run("maps", "--json", env=env)[1])
    assert (info["name"], info["entries"], len(info["copies"])) == ("shop", 1, 1)
    assert 'seafoam_map_bytes{map="shop"} 114\n' in get(env["SEAFOAM_ADMIN_ADDRESS"], "/metrics")[1]


HOLDER = """
from seafoam import blocking
with blocking.Cluster() as cluster:
    print(cluster.map("shop").add("count").value, flush=True)
    input()
"""


@pytest.mark.slow
def test_a_process_that_starts_during_a_pause_does_not_create_the_map_again() -> None:
    name = f"paused-{free_port()}"
    env = environment(SEAFOAM_CLUSTER_NAME=name, SEAFOAM_MULTICAST_ENABLED="true")
    with Process([sys.executable, "-c", HOLDER], env=env) as holder:
        assert holder.read_line() == "1"
        holder.send_signal(signal.SIGSTOP)
        os.waitpid(holder.pid, os.WUNTRACED)  # until then, its other threads can respond
        with blocking.Cluster(cluster_name=name, arbiter="none") as cluster:
            shop = cluster.map("shop")
            with pytest.raises(SeafoamError, match="none of its copies responds"):
                shop.ready(8)
            holder.send_signal(signal.SIGCONT)
            shop.ready()
            assert shop.add("count").value == 2
