"""The web services and other programs of examples/python, each in a process of its own."""

import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import pytest
import seafoam
from seafoam import NodeStatus, blocking
from support import MANIFEST, SECONDS, TREE, own, until

from harness import Lines, Process, StuckError, free_port

pytestmark = pytest.mark.slow

EXAMPLES = TREE / "examples" / "python"

# A socket in a folder: there is no port that another program could take.
SERVICES = {
    "fastapi": lambda path: [
        *("-m", "uvicorn", "fastapi_app:app", "--app-dir", str(EXAMPLES)),
        *("--uds", str(path), "--log-level", "warning"),
    ],
    "gunicorn": lambda path: [
        *("-m", "gunicorn", "flask_app:app", "--chdir", str(EXAMPLES), "--preload"),
        *("--bind", f"unix:{path}", "--log-level", "warning", "--no-control-socket"),
    ],
}


@contextmanager
def service(kind: str, path: Path, peer: blocking.Cluster) -> Iterator[Process]:
    with program(kind, SERVICES[kind](path), peer) as child:
        until_it_serves(path)
        with client_of(path) as client:
            client.get("/health")  # Flask's example joins at its first request
        yield child


def client_of(path: Path) -> httpx.Client:
    transport = httpx.HTTPTransport(uds=str(path))
    return httpx.Client(transport=transport, base_url="http://it", timeout=SECONDS)


def program(name: str, words: list[str], peer: blocking.Cluster, **more: str) -> Process:
    config = {
        "PYTHONUNBUFFERED": "1",
        "SEAFOAM_NAME": name,
        "SEAFOAM_CLUSTER_NAME": peer.get("cluster_name"),
        "SEAFOAM_INITIAL_HOSTS": peer.local_node().address,
        "SEAFOAM_ARBITER": "none",
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_MULTICAST_ENABLED": "false",
        **more,
    }
    return Process([sys.executable, *words], own_group=True, env={**os.environ, **config})


@pytest.mark.parametrize("kind", SERVICES)
def test_a_web_service_is_a_member(kind: str, tmp_path: Path) -> None:
    path = tmp_path / "s"
    with (
        blocking.Cluster(name="peer", **own()) as peer,
        peer.events(kinds="status", timeout=SECONDS) as seen,
        service(kind, path, peer) as child,
        client_of(path) as client,
    ):
        wait_for(seen, kind, NodeStatus.ALIVE)
        until_health_is(client, 200, {"healthy": 2})

        def statuses() -> dict[str, str]:
            return {member["name"]: member["status"] for member in client.get("/members").json()}

        # Where this process was held up it is suspected for a moment.
        assert until(lambda: statuses() == {kind: "alive", "peer": "alive"})
        assert client.get("/members").json()[1]["address"] == peer.local_node().address
        metrics = client.get("/metrics")
        assert metrics.headers["content-type"].startswith("text/plain;")
        rows = dict(line.split(" ") for line in metrics.text.splitlines())
        assert list(rows) == [f"seafoam_{row['name']}" for row in MANIFEST["stats"]]
        assert until(lambda: "\nseafoam_members_alive 2\n" in client.get("/metrics").text)
        peer.leave()
        until_health_is(client, 503, {"healthy": 1})
        child.send_signal(signal.SIGTERM)
        assert child.wait(SECONDS) in (0, -signal.SIGTERM)


@pytest.mark.parametrize("kind", SERVICES)
def test_a_web_service_leaves_when_it_ends(kind: str, tmp_path: Path) -> None:
    with (
        blocking.Cluster(name="peer", **own()) as peer,
        peer.events(kinds="status", timeout=SECONDS) as seen,
        service(kind, tmp_path / "s", peer) as child,
    ):
        wait_for(seen, kind, NodeStatus.ALIVE)
        child.send_signal(signal.SIGTERM)
        wait_for(seen, kind, NodeStatus.LEFT)  # and not DEAD


def test_the_reloader_of_flask_is_no_member() -> None:
    port = free_port()
    words = ["-m", "flask", "--app", str(EXAMPLES / "flask_app.py"), "run", "--debug"]

    def names() -> list[str]:
        with suppress(httpx.TransportError):
            members = httpx.get(f"http://127.0.0.1:{port}/members", trust_env=False).json()
            return [member["name"] for member in members if member["status"] == "alive"]
        return []

    with (
        blocking.Cluster(name="peer", **own()) as peer,
        program("", [*words, "--port", str(port)], peer),
    ):
        assert until(lambda: "peer" in names())
        assert len(peer.all_nodes()) == 2


def until_it_serves(path: Path) -> None:
    deadline = time.monotonic() + SECONDS
    with socket.socket(socket.AF_UNIX) as probe:
        while probe.connect_ex(str(path)) != 0:
            assert time.monotonic() < deadline
            time.sleep(0.02)


def until_health_is(client: httpx.Client, status: int, body: dict[str, int]) -> None:
    deadline = time.monotonic() + SECONDS
    while ((health := client.get("/health")).status_code, health.json()) != (status, body):
        assert time.monotonic() < deadline, health.json()
        time.sleep(0.02)


def wait_for(seen: blocking.Events, name: str, status: NodeStatus) -> None:
    for event in seen:
        if isinstance(event, seafoam.StatusEvent) and event.node.name == name:
            assert event.status is not NodeStatus.DEAD
            if event.status is status:
                return
    raise AssertionError("the events ended")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_the_first_program_of_the_documentation_leaves_at_a_signal(number: signal.Signals) -> None:
    with (
        blocking.Cluster(name="peer", **own()) as peer,
        peer.events(timeout=SECONDS) as seen,
        program("ada", [str(EXAMPLES / "until_sigterm.py")], peer) as child,
    ):
        assert any(isinstance(it, seafoam.BroadcastEvent) and it.bytes == b"hello" for it in seen)
        peer.broadcast("good day")
        assert child.read_line("good day") == "peer says good day"
        child.send_signal(number)
        wait_for(seen, "ada", NodeStatus.LEFT)  # and not DEAD
        assert child.wait(SECONDS) == 0


def test_the_first_steps_with_a_leader() -> None:
    config = own()
    config["listen_port"] = free_port()
    lighthouse = f"127.0.0.1:{config['listen_port']}"
    with (
        blocking.Cluster(**config, lighthouses=lighthouse, leader_eligible=False) as peer,
        program("ada", [str(EXAMPLES / "leader.py")], peer, SEAFOAM_LIGHTHOUSES=lighthouse) as ada,
    ):
        assert ada.read_line().startswith("ada leads, term ")
        leader = peer.leader()
        assert leader is None or leader.name == "ada"  # news travel


# Safety test: never retried.
def test_the_job_of_the_readme_moves_when_its_process_is_killed() -> None:
    words = [str(EXAMPLES / "mailer.py")]
    with blocking.Cluster(**own()) as peer, program("ada", words, peer) as ada:
        assert [ada.read_line() for _ in range(2)] == ["ada waits for the job", "ada sends mail"]
        with program("bob", words, peer) as bob:
            assert bob.read_line() == "bob waits for the job"
            with pytest.raises(StuckError, match="within"):  # ada still has the job
                bob.read_line(within_s=2)
            ada.kill()
            assert bob.read_line() == "bob sends mail"


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_any_loop(backend: str) -> None:
    done = subprocess.run(
        [sys.executable, "-W", "error", str(EXAMPLES / "any_loop.py"), backend],
        capture_output=True,
        text=True,
        timeout=SECONDS * 2,
        check=False,
    )
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout == "two hears hello\nand nothing else\n"


# Safety test: never retried.
def test_each_feed_is_polled_by_one_process() -> None:
    with (
        blocking.Cluster(name="peer", **own()) as peer,
        program("ada", [str(EXAMPLES / "poll_feeds.py")], peer) as ada,
        program("grace", [str(EXAMPLES / "poll_feeds.py")], peer) as grace,
    ):
        owners = dict[str, set[str]]()
        for child in (ada, grace):
            name, _, feed = child.read_line().split()
            owners.setdefault(feed, set()).add(name)
        assert set().union(*owners.values()) == {"ada", "grace"}
        assert all(len(names) == 1 for names in owners.values())
        grace.kill()
        lost = next(feed for feed, names in owners.items() if names == {"grace"})
        assert f"ada polls {lost}" in iter(ada.read_line, None)


# Safety test: never retried.
def test_each_scheduled_run_has_one_process() -> None:
    config = own()
    config["listen_port"] = free_port()
    lighthouse = f"127.0.0.1:{config['listen_port']}"
    words = [str(EXAMPLES / "once.py"), "0.1"]
    more = {"SEAFOAM_LIGHTHOUSES": lighthouse, "SEAFOAM_LEADER_LEASE_MILLIS": "500"}
    with (
        blocking.Cluster(**config, lighthouses=lighthouse, leader_lease_millis=500) as peer,
        program("ada", words, peer, **more) as ada,
        program("grace", words, peer, **more) as grace,
    ):
        peer.ready(3)
        lines = Lines([ada, grace])
        runs = [lines.next()[1].split()[-1] for _ in range(15)]
        assert len(runs) == len(set(runs))


def test_each_cluster_has_its_logger() -> None:
    done = subprocess.run(
        [sys.executable, EXAMPLES / "loggers.py"],
        capture_output=True,
        text=True,
        check=True,
        timeout=SECONDS,
    )
    for line in done.stdout.splitlines():
        assert line.startswith(("web shop/127.0.0.1:", "jobs stock/127.0.0.1:"))
    assert done.stdout.count(": listens on ") == 2
