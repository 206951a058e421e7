"""`seafoam once --task`, `seafoam tasks`, `seafoam locks` and `seafoam claims`."""

# Safety tests: never retried.

import json
import signal
import socket
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from endpoint import get
from nights import no_agent
from program import environment, run, running
from seafoam import LockLost, blocking

from harness import free_port, until


@pytest.fixture(params=["voter", "arbiter", "machine"])
def agent(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[dict[str, str]]:
    """Run an agent, and return the environment of commands in its cluster."""
    port = free_port()
    decider = {
        "voter": {"SEAFOAM_LIGHTHOUSES": f"agent=127.0.0.1:{port}"},
        "arbiter": {"SEAFOAM_ARBITER": "in-process"},
        "machine": {},
    }[request.param]
    env = environment(
        XDG_STATE_HOME=str(tmp_path),
        SEAFOAM_CLUSTER_NAME=f"tasks-{port}",
        SEAFOAM_NAME="agent",
        SEAFOAM_LISTEN_PORT=str(port),
        SEAFOAM_ADMIN_ADDRESS=f"127.0.0.1:{free_port()}",
        **decider,
    )
    with running("agent", log=tmp_path / "agent.log", env=env):
        until("the agent responds", lambda: run("members", env=env)[0] == 0)
        yield env


def test_a_claim_is_looked_up_and_released(agent: dict[str, str]) -> None:
    def claim() -> bool:
        url = f"http://{agent['SEAFOAM_ADMIN_ADDRESS']}/claims?remember=600"
        with urllib.request.urlopen(url, b"a b&c") as response:
            return bool(json.load(response)["claimed"])

    assert run("claims", "a b&c", env=agent)[:2] == (1, "not claimed\n")
    assert claim()
    assert run("claims", "a b&c", env=agent)[1].startswith("claimed for another ")
    assert run("claims", "a b&c", "--release", env=agent)[:2] == (0, "released\n")
    assert (claim(), claim()) == (True, False)
    count = (0, "1 of 100000\n") if "SEAFOAM_LIGHTHOUSES" in agent else (2, "")
    assert run("claims", env=agent)[:2] == count
    assert run("tasks", "--json", env=agent)[:2] == (1, "[]\n")


@pytest.mark.parametrize("agent", ["voter", "machine"], indirect=True)
def test_a_failed_command_is_retried_and_its_runs_are_shown(agent: dict[str, str]) -> None:
    at = f"--at={int(time.time())}"
    second_succeeds = ("--", "sh", "-c", "echo $SEAFOAM_ATTEMPT; test $SEAFOAM_ATTEMPT = 2")
    once = ("once", "--task", "report", at, "--retries=1", *second_succeeds)
    assert run(*once, env=agent)[:2] == (0, "1\n2\n")
    assert run(*once, env=agent)[:2] == (0, "")
    code, table, _ = run("tasks", env=agent)
    assert (code, "done (attempt 2)" in table, socket.gethostname()[:40] in table) == (
        0,
        True,
        True,
    )
    assert run("once", "--task", "report", "--at=now", "--", "false", env=agent)[0] == 1
    assert run("tasks", env=agent)[0] == 1
    assert (
        'seafoam_task_last_run{task="report",outcome="failed"'
        in get(agent["SEAFOAM_ADMIN_ADDRESS"], "/metrics")[1]
    )
    assert run("tasks", "--remove", "report", env=agent)[:2] == (0, "removed\n")
    assert run("tasks", "--remove", "report", env=agent)[:2] == (1, "no record\n")
    assert run("tasks", "--json", env=agent)[1] == "[]\n"


@pytest.mark.parametrize("arbiter", ["none", "in-process"])
def test_a_lock_is_listed_and_taken_from_its_holder(arbiter: str) -> None:
    address, name = f"127.0.0.1:{free_port()}", "a b&c"
    env = environment(SEAFOAM_ADMIN_ADDRESS=address)

    def lose(lock: blocking.Lock) -> None:
        (listed,) = json.loads(run("locks", "--json", env=env)[1])
        assert (listed["name"], listed["holder"], listed["token"]) == (name, "one", lock.token)
        assert name in run("locks", env=env)[1]
        until(
            "the metrics have the lock",
            lambda: "\nseafoam_locks_held 1\n" in get(address, "/metrics")[1],
        )
        assert run("locks", "--release", name, env=env)[1].startswith("taken from one")
        assert lock.wait_lost(20)

    with blocking.Cluster(
        name="one",
        cluster_name=f"locks-{free_port()}",
        listen_port=0,
        multicast_enabled=False,
        admin_address=address,
        arbiter=arbiter,
    ) as cluster:
        assert run("locks", "--release", name, env=env)[:2] == (1, "not held\n")
        with pytest.raises(LockLost) as lost, cluster.lock(name, at_most=3600) as lock:
            lose(lock)
        assert lost.value.__cause__ is None
        with cluster.lock(name, timeout=20) as successor:
            assert successor.token > lock.token
        assert run("locks", "--json", env=env)[:2] == (0, "[]\n")


@pytest.mark.parametrize("agent", ["voter", "machine"], indirect=True)
@pytest.mark.parametrize("blow", [signal.SIGKILL, signal.SIGSTOP])
def test_the_retry_starts_after_the_lost_command_and_its_child_have_ended(
    agent: dict[str, str], tmp_path: Path, blow: signal.Signals
) -> None:
    lines = tmp_path / "lines"
    write = f"echo $SEAFOAM_ATTEMPT >> {lines}; sleep 0.02"
    first = f"(trap '' TERM; while :; do {write}; done) & wait"
    script = (
        f"if [ $SEAFOAM_ATTEMPT = 1 ]; then {first}; else for _ in 1 2 3 4 5; do {write}; done; fi"
    )
    at = f"--at={int(time.time())}"
    once = ("once", "--task", "report", at, "--retries=1", "--lease=3s", "--", "sh", "-c", script)
    with running(*once, log=tmp_path / "first.log", env=agent) as victim:
        until("the first attempt runs", lines.exists)
        victim.send_signal(blow)
        assert run(*once, env=agent)[0] == 0
        victim.kill()
    attempts = lines.read_text().split()
    assert (attempts[-5:], attempts.count("2")) == (["2"] * 5, 5)


def test_one_machine_remembers_a_task_in_its_directory(tmp_path: Path) -> None:
    env = environment(XDG_STATE_HOME=str(tmp_path), SEAFOAM_CLUSTER_NAME=f"task-{free_port()}")
    now = int(time.time())

    def once(at: int) -> tuple[int, str, str]:
        return run(
            "once", "--task", "job", f"--at={at}", no_agent(tmp_path), "--", "echo", "ran", env=env
        )

    ran, skipped = (0, "ran\n", ""), (0, "", "")
    assert [once(at) for at in (now, now, now - 1)] == [ran, skipped, ran]
    code, out, errors = once(now - 600)
    assert (code, out, "was missed" in errors) == (123, "", True), errors
    assert run("once", "job", "--retries=1", "--", "true", env=env)[0] == 2


def test_the_store_of_the_machine_is_read_without_a_node(tmp_path: Path) -> None:
    directory, node = f"--arbiter={tmp_path}", no_agent(tmp_path)
    store = (directory, f"--cluster-name=read-{free_port()}")
    claim = ("once", "job", *store, node, "--", "echo", "ran")
    assert run(*claim)[1] == "ran\n"
    assert run("once", "--task", "report", *store, node, "--", "true")[0] == 0
    assert [task["name"] for task in json.loads(run("tasks", *store, "--json")[1])] == ["report"]
    assert run("locks", *store, "--json")[:2] == (0, "[]\n")
    assert run("claims", "job", f"--store-dir={tmp_path}", store[1])[1] == "claimed forever\n"
    assert run("claims", "job", directory, "--cluster-name=other")[:2] == (1, "not claimed\n")
    assert run("claims", *store)[0] == 2
    assert run("claims", "job", *store, "--release")[:2] == (0, "released\n")
    assert run(*claim)[1] == "ran\n"
