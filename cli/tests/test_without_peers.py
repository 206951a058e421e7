"""Replicas that reach only their arbiter, with real stores."""

# Safety tests: never retried.

import json
import os
import signal
import socket
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import seafoam
from machine import replicas
from program import environment, errors_of, run
from seafoam.blocking import Cluster

from harness import Process, free_port, until
from stores import PASSWORD, POSTGRES, Kubernetes, Postgres, find, servers

pytestmark = pytest.mark.xdist_group("without peers")

HOST = socket.gethostname().partition(".")[0][-38:]
# Handles a request for each line of its input.
FUNCTION = """
import sys
from seafoam.blocking import Cluster
with Cluster.start() as cluster:
    for line in sys.stdin:
        with cluster.try_lock("order") as lock:
            ran = cluster.run_task("report", None, lambda run: None)
            results = bool(lock), ran, cluster.claim(line.strip(), remember=86_400)
        print(*results, flush=True)
"""


@pytest.fixture(
    scope="module", params=["postgres", pytest.param("kubernetes", marks=pytest.mark.slow)]
)
def url(request: pytest.FixtureRequest) -> Iterator[str]:
    is_postgres = request.param == "postgres"
    if not (POSTGRES if is_postgres else find("kube-apiserver")):
        pytest.skip(
            "PostgreSQL is not installed" if is_postgres else "run tools/setup_kubernetes.sh"
        )
    with servers() as made:
        if not is_postgres:
            yield Kubernetes(made).create().url()
            return
        postgres = Postgres(made).create()
        # In a debug build on a busy machine, a login with SCRAM takes seconds.
        postgres.ask(f"CREATE ROLE by_text LOGIN PASSWORD '{PASSWORD}' IN ROLE shop")
        yield postgres.url(user="by_text")


def open_ports(pid: int) -> list[str]:
    """Return the addresses of the UDP sockets and TCP listeners of a process."""
    descriptors = " ".join(os.path.realpath(path) for path in Path(f"/proc/{pid}/fd").iterdir())
    found = []
    for table in Path(f"/proc/{pid}/net").glob("[tu][cd]p*"):
        for row in map(str.split, table.read_text().splitlines()[1:]):
            listens = table.name.startswith("udp") or row[3] == "0A"
            if listens and f"socket:[{row[9]}]" in descriptors:
                found.append(row[1])
    return found


def test_calls_that_need_peers_fail_immediately() -> None:
    with Cluster.start(arbiter="in-process", peers_enabled=False) as cluster:
        calls: list[Callable[[], object]] = [
            lambda: cluster.group("chat"),
            lambda: cluster.broadcast(b"x"),
            lambda: cluster.send("other", b"x"),
            lambda: cluster.owner("key"),
            lambda: cluster.ready(min_members=2),
            lambda: cluster.transfer_leadership("other"),
            lambda: cluster.add_node(cluster.local_node().address),
            lambda: cluster.join([cluster.local_node().address]),
            lambda: cluster.ping_node(cluster.local_node().name),
        ]
        for call in calls:
            with pytest.raises(seafoam.SeafoamError, match="this node has peers_enabled = false"):
                call()
    with pytest.raises(seafoam.SeafoamError, match="needs an arbiter"):
        Cluster.start(peers_enabled=False)


def test_the_commands_need_no_running_node(url: str) -> None:
    name = f"shop-{uuid.uuid4()}"
    env = environment(
        SEAFOAM_ARBITER=url,
        SEAFOAM_CLUSTER_NAME=name,
        SEAFOAM_ADMIN_ADDRESS=f"127.0.0.1:{free_port()}",
    )
    once = (
        "once",
        "x",
        f"--arbiter={url}",
        f"--cluster-name={name}",
        "--peers-enabled=false",
        "--",
    )
    assert [run(*once, "echo", "ran")[1] for _ in range(2)] == ["ran\n", ""]
    key = seafoam.generate_key()
    with Cluster.start(
        arbiter=url, cluster_name=name, listen_ip="127.0.0.1", listen_port=0, keys=key
    ) as cluster:
        assert open_ports(os.getpid()), "a node with peers has ports"
        assert cluster.run_task("report", None, lambda _run: None)
        lock = cluster.try_lock("migrate", at_most=600)
        assert lock
        _, table, errors = run("tasks", f"--arbiter={url}", f"--cluster-name={name}")
        assert "report" in table, errors
        (listed,) = json.loads(run("locks", "--json", env=env)[1])
        assert (listed["name"], HOST in listed["holder"]) == ("migrate", True)
        # A change needs the key of the running cluster.
        assert "other keys" in errors_of(run("locks", "--release=migrate", env=env), code=1)
        env["SEAFOAM_KEYS"] = key
        assert run("locks", "--release=migrate", env=env)[0] == 0
        until("the holder stops", lambda: not lock.held())
        assert run("tasks", "--remove=report", env=env) == (0, "removed\n", "")


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--job=mailer",)], ids=["lead", "job"])
def test_a_command_moves_between_processes_without_ports(
    url: str, tmp_path: Path, options: tuple[str, ...]
) -> None:
    with replicas(
        tmp_path, url, SEAFOAM_PEERS_ENABLED="false", SEAFOAM_LEADER_LEASE_MILLIS="4000"
    ) as made:
        del made.variables["SEAFOAM_LISTEN_IP"], made.variables["SEAFOAM_LISTEN_PORT"]
        made.program("lead", "--job=web")  # it leads first, without waiting for the lead
        made.latest("web")
        for _ in range(3):
            made.command(*options)
        span = made.latest()
        assert not any(map(open_ports, made.processes))
        for end in (made.terminate, made.kill):
            end(span.holder)
            span = made.latest(after=span)
    assert not made.overlaps()
    assert "cannot reach" not in made.log.read_text()


@pytest.mark.slow
def test_a_frozen_process_loses_its_job_and_serves_its_next_request(
    url: str, tmp_path: Path
) -> None:
    with replicas(
        tmp_path, url, SEAFOAM_PEERS_ENABLED="false", SEAFOAM_LEADER_LEASE_MILLIS="4000"
    ) as made:
        function = Process([sys.executable, "-c", FUNCTION], env=environment(**made.variables))
        made.stack.enter_context(function)
        for _ in range(2):
            made.program("lead", "--job=mailer")
        span = made.latest("mailer")
        for _ in range(3):
            frozen = (function.pid, span.holder)
            for process in frozen:
                os.kill(process, signal.SIGSTOP)
            span = made.latest("mailer", after=span)
            function.write_line(str(time.time_ns()))
            for process in frozen:
                os.kill(process, signal.SIGCONT)
            assert function.read_line() == "True True True"
        store = (f"--arbiter={url}", f"--cluster-name={made.variables['SEAFOAM_CLUSTER_NAME']}")
        assert f"taken from {HOST}-" in run("locks", "--release=job:mailer", *store)[1]
        made.latest("mailer", after=span)
    assert not made.overlaps()


def test_the_commands_ignore_a_node_of_another_cluster(url: str) -> None:
    address = f"127.0.0.1:{free_port()}"
    env = environment(
        SEAFOAM_ARBITER=url, SEAFOAM_CLUSTER_NAME="shpo", SEAFOAM_ADMIN_ADDRESS=address
    )
    name = f"shop-{uuid.uuid4()}"
    with Cluster.start(
        arbiter=url, cluster_name=name, peers_enabled=False, admin_address=address
    ) as cluster:
        assert cluster.run_task("report", None, lambda _run: None)
        _, table, errors = run("tasks", env=env)
        assert not table
        assert 'no node of "shpo"' in errors or url.startswith("kubernetes")


def test_work_names_the_holder_of_a_job_in_another_process(url: str) -> None:
    name = f"shop-{uuid.uuid4()}"
    addresses = {member: f"127.0.0.1:{free_port()}" for member in "pq"}

    def start(member: str) -> Cluster:
        admin = addresses[member]
        return Cluster.start(
            arbiter=url, cluster_name=name, peers_enabled=False, name=member, admin_address=admin
        )

    def work(member: str, *words: str) -> tuple[int, list[str], str]:
        code, table, note = run("work", *words, f"--admin={addresses[member]}")
        return code, table.partition("\n")[2].split(), note

    with start("p") as p, start("q") as q:
        p.run_as_leader(lambda job: job.wait_lost(), job="mailer")
        until("the holder", lambda: work("p")[1][:2] == ["mailer", "p"])
        q.run_as_leader(lambda job: job.wait_lost(), job="mailer")
        until("the candidate", lambda: work("q")[1][-1:] == ["q"])
        code, row, note = work("q")
        assert (code, row[:2]) == (0, ["mailer", "p"])
        assert row[3] in ("s", "min"), "no token precedes the age"
        assert "this node has no peers" in note
        assert work("q", "other")[:2] == (1, [])
