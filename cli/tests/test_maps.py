"""`seafoam map`, `seafoam maps`, and the metrics of maps."""

from __future__ import annotations

import json
import urllib.request

import pytest
from program import environment, run, running, until
from seafoam import blocking

from stores import free_port


@pytest.fixture
def application():
    """Return a map, and the environment of commands in its cluster."""
    port = free_port()
    settings = {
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
            environment(
                SEAFOAM_LISTEN_PORT=str(port), SEAFOAM_MULTICAST_ENABLED="false", **variables
            ),
        )


def test_the_command_reads_and_changes_entries(application):
    shop, env = application

    def call(*arguments):
        return run("map", "shop", *arguments, env=env)[:2]

    assert call("set", "user:1", "a\x1b", "--ttl", "600") == (0, f"{shop.get('user:1').version}\n")
    assert call("set", "user:1", "b", "--if-version", "0") == (1, "")
    assert call("add", "count", "-2") == (0, "-2\n")
    assert call("add", "user:1") == (4, "")
    listed = json.loads(call("list", "user:", "--json")[1])
    assert listed["text"] == "a\x1b"
    assert 0 < listed["ttl_millis"] <= 600_000
    assert call("delete", "user:1") == (0, "a\x1b")
    assert call("get", "user:1") == (1, "")
    assert run("map", "typo", "list", "--timeout", "1", env=env)[0] == 4


def test_a_watching_command_is_no_backup(application, tmp_path):
    shop, env = application
    log = tmp_path / "watch.log"
    with running("map", "shop", "watch", log=log, env=env):
        until("the watch has begun", lambda: "synced" in log.read_text())
        shop.set("a", "b")
        until("the change arrives", lambda: "set\ta\tb" in log.read_text())
        [info] = json.loads(run("maps", "--json", env=env)[1])
    assert (info["name"], info["entries"], len(info["copies"])) == ("shop", 1, 1)
    with urllib.request.urlopen(f"http://{env['SEAFOAM_ADMIN_ADDRESS']}/metrics") as response:
        assert 'seafoam_map_bytes{map="shop"} 114\n' in response.read().decode()
