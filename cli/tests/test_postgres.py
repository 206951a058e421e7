"""PostgreSQL as the arbiter, with a real server."""

import json
import re
import socket
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from fleet import Agents
from machine import replicas
from program import environment, run
from seafoam.blocking import Cluster

from harness import until
from stores import POSTGRES, Postgres, find, servers

# One worker runs all of these tests, so that one server suffices.
pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres"),
]


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    with servers() as made:
        yield Postgres(made).create()


def settings(url: str, **more: str) -> dict[str, str]:
    own = {"SEAFOAM_ARBITER": url, "SEAFOAM_CLUSTER_NAME": f'it\'s "{uuid.uuid4()}"; --'}
    return {**own, "SEAFOAM_LISTEN_IP": "127.0.0.1", **more}


def once(url: str, timeout: str = "20", **more: str) -> str:
    """Claim a new name, and return "ran" or the error."""
    env = environment(**settings(url, **more))
    _, output, errors = run("once", "job", f"--timeout={timeout}", "--", "echo", "ran", env=env)
    assert "s3cret" not in errors
    return (output + errors).strip()


def test_replicas_need_only_the_url_and_survive_a_deployment_and_a_crash(
    postgres: Postgres, tmp_path: Path
) -> None:
    with replicas(tmp_path, postgres.url(), SEAFOAM_LAST_WILL="false") as made:
        old = made.program("all")
        first = made.latest()
        new = [made.program("all") for _ in range(2)]
        made.workers(3)
        made.terminate(old)
        second = made.latest(after=first)
        assert second.holder in new
        made.kill(second.holder)
        made.latest(after=second)
        made.workers(1)
        until("the job runs", lambda: made.latest("mailer").holder not in (old, second.holder))
        made.latest("claim")
    assert not made.overlaps()
    assert "s3cret" not in made.log.read_text()


def test_one_of_several_commands_runs(postgres: Postgres) -> None:
    cluster = {"SEAFOAM_CLUSTER_NAME": "night"}
    with ThreadPoolExecutor() as pool:
        outputs = pool.map(lambda _: once(postgres.url(), **cluster), range(5))
    assert sorted(outputs) == ["", "", "", "", "ran"]


def test_a_role_that_cannot_create_the_table_is_told_the_statements(postgres: Postgres) -> None:
    postgres.ask(
        "CREATE ROLE limited LOGIN PASSWORD 's3cret/@pass word';"
        "CREATE SCHEMA locked; GRANT USAGE ON SCHEMA locked TO limited"
    )
    url = postgres.url("schema=locked", user="limited")
    # On a busy machine, the login alone outlasts a short timeout.
    errors = (once(url, str(2**attempt / 2)) for attempt in range(8))
    found = until("the hint", lambda: re.search('run: (CREATE .*"limited")', next(errors)))
    assert found
    postgres.ask(found[1])
    assert once(url) == "ran"


def test_status_and_doctor_show_an_outage_and_its_end(postgres: Postgres, made: Agents) -> None:
    variables = settings(postgres.url())
    made.start("north", **variables)
    until("it leads", lambda: made.ask("status")[0] == 0)
    until("the store responds", lambda: "no failure of the arbiter" in made.ask("doctor")[1])
    postgres.stop()
    try:
        until("the outage shows", lambda: "Connection refused" in made.ask("status")[1])
        until("nobody leads", lambda: json.loads(made.ask("status", "--json")[1])["leader"] is None)
        code, doctor, _ = made.ask("doctor")
        assert (code, "The arbiter has failed" in doctor) == (1, True), doctor
        assert "no failure of the arbiter" not in doctor
    finally:
        postgres.start()
    until("it leads again", lambda: made.ask("status")[0] == 0)
    fresh = environment(**variables, SEAFOAM_LISTEN_PORT="0", SEAFOAM_NAME="new")
    trial = run("doctor", "--time=0.1", env=fresh)[1]
    assert "grants all that a node needs" in trial
    assert "no member has suspected the trial member" in trial
    assert "The arbiter has failed" in made.log("north")
    assert "s3cret" not in made.log("north") + doctor + trial


@pytest.mark.slow
@pytest.mark.skipif(not find("pgbouncer"), reason="PgBouncer is not installed")
def test_a_pooler_in_transaction_mode_works(postgres: Postgres, tmp_path: Path) -> None:
    with replicas(tmp_path, postgres.pooler()) as made:
        for _ in range(4):
            made.program("all")
        made.workers(4)
        first = made.latest()
        made.terminate(first.holder)
        made.latest(after=first)
        made.latest("claim", after=made.latest("claim"))
    assert not made.overlaps()


# Safety test: never retried.
@pytest.mark.slow
def test_a_failover_that_loses_writes_gives_no_second_leader(tmp_path: Path) -> None:
    with servers() as running:
        primary = Postgres(running).create()
        replica = primary.replica("postgres-replica")
        url = primary.url(hosts=f"127.0.0.1:{replica.port},127.0.0.1:{primary.port}")
        with replicas(tmp_path, url, SEAFOAM_LEADER_LEASE_MILLIS="6000") as made:
            old = made.program("all")
            first = made.latest()
            made.terminate(old)
            released = "SELECT count(*) FROM seafoam_records WHERE value LIKE '% owner= %'"
            until("the replica has the release", lambda: replica.ask(released) == "1")
            replica.ask("ALTER SYSTEM SET primary_conninfo = ''")
            replica.ask("SELECT pg_reload_conf()")
            until("it lags", lambda: not primary.ask("SELECT pid FROM pg_stat_replication"))
            made.program("lead", SEAFOAM_ARBITER=primary.url())
            second = made.latest(after=first)
            primary.stop()
            replica.ask("SELECT pg_promote()")
            # It finds a released record, while the leader that the replica has missed still leads.
            made.program("lead")
            made.latest(after=second)
        assert not made.overlaps()


@pytest.mark.slow
def test_a_replica_of_another_address_family_names_that_cause(
    postgres: Postgres, caplog: pytest.LogCaptureFixture
) -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    url, name = postgres.url(), str(uuid.uuid4())
    with Cluster(arbiter=url, cluster_name=name, listen_ip="::1") as first:
        until("the first replica leads", first.is_leader)
        with Cluster(arbiter=url, cluster_name=name, listen_ip="127.0.0.1"):
            until("the hint", lambda: "uses IPv4 and the other IPv6" in caplog.text, 90)
