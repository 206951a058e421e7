"""A PostgreSQL that a provider runs: changing passwords, other roles and slow commits."""

import itertools
import shutil
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest
from fleet import Agents
from program import run
from seafoam.blocking import Cluster
from test_postgres_neighbours import leading, privileges, session

from harness import until
from stores import PASSWORD, POSTGRES, Postgres, find, servers

pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres-hosted"),
]

WITH_POOLER = pytest.param(
    True, marks=pytest.mark.skipif(not find("pgbouncer"), reason="PgBouncer is not installed")
)
OWNERS = """SELECT relowner::regrole FROM pg_class WHERE relname LIKE 'seafoam%'
    UNION SELECT proowner::regrole FROM pg_proc WHERE proname LIKE 'seafoam%'"""
# The trigger runs at the commit, and delays it once, however many rows have changed.
SLOW_COMMITS = """
CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF current_setting('test.delayed', true) IS DISTINCT FROM 'yes' THEN
    PERFORM set_config('test.delayed', 'yes', true), pg_sleep({seconds});
  END IF;
  RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER delay AFTER INSERT OR UPDATE ON seafoam_records
  INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay();
CREATE CONSTRAINT TRIGGER delay AFTER INSERT OR UPDATE ON seafoam_names
  INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay();
"""


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    with servers() as made:
        postgres = Postgres(made).create()
        postgres.ask(
            "CREATE ROLE provider_replica LOGIN REPLICATION; CREATE ROLE app; CREATE ROLE anon;"
            f"CREATE ROLE shop_clone LOGIN PASSWORD '{PASSWORD}' IN ROLE shop;"
            f"CREATE ROLE leased_1 LOGIN PASSWORD '{PASSWORD}' IN ROLE app;"
            f"CREATE ROLE leased_2 LOGIN PASSWORD '{PASSWORD}' IN ROLE app"
        )
        yield postgres


@pytest.fixture
def postgres(server: Postgres) -> Postgres:
    server.recreate_database()
    server.ask(f"ALTER ROLE shop PASSWORD '{PASSWORD}'")
    return server


def node(url: str, **more: object) -> Cluster:
    return Cluster(arbiter=url, cluster_name="shop", peers_enabled=False, **more)


def logged(postgres: Postgres, text: str, server: str = "postgres") -> int:
    return (postgres.servers.directory / f"{server}.log").read_text().count(text)


def metrics(endpoint: str) -> str:
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(endpoint.removeprefix("unix:"))
        client.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        with client.makefile() as response:
            return response.read()


@pytest.mark.parametrize(
    ("first", "second", "owner", "setup"),
    [
        ("shop_clone", "shop", "shop", "SELECT"),
        ("shop", "shop_clone", "shop", "SELECT"),
        ("leased_1", "leased_2", "app", "GRANT CREATE ON SCHEMA public TO app"),
        ("leased_1", "leased_1", "leased_1", "GRANT CREATE ON SCHEMA public TO app, leased_1"),
        (
            "leased_1",
            "leased_1",
            "leased_1",
            "REVOKE ALL ON SCHEMA public FROM PUBLIC; GRANT CREATE ON SCHEMA public TO app;"
            "GRANT USAGE ON SCHEMA public TO leased_1",
        ),
        (
            "shop_clone",
            "shop",
            "shop",
            "ALTER DATABASE shop OWNER TO admin; GRANT CREATE ON SCHEMA public TO PUBLIC",
        ),
    ],
)
def test_a_new_cluster_has_rows_that_outlast_its_first_login(
    postgres: Postgres, first: str, second: str, owner: str, setup: str
) -> None:
    postgres.ask(setup)
    for user, wins in ((first, True), (second, False)):
        with node(postgres.url(user=user)) as cluster:
            assert cluster.claim("invoices", remember=86_400, timeout=40) == wins
    assert postgres.ask(OWNERS) == owner
    assert postgres.ask("SELECT name FROM seafoam_names WHERE kind = 'claim'") == "invoices"


@pytest.mark.parametrize("creator", ["leased_1", "app"])
def test_a_backup_can_read_by_the_default_privileges_of_the_login_or_the_owner(
    postgres: Postgres, creator: str
) -> None:
    postgres.ask(
        "GRANT CREATE ON SCHEMA public TO app;"
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {creator} GRANT ALL ON TABLES TO provider_replica, anon"
    )
    with node(postgres.url(user="leased_1")) as cluster:
        assert cluster.claim("invoices", remember=86_400, timeout=40)
    assert postgres.ask(OWNERS) == "app"
    for table in ("seafoam_records", "seafoam_names"):
        assert privileges(postgres, "provider_replica", table) == ["SELECT"]
        assert privileges(postgres, "anon", table) == []


def test_a_lock_timeout_at_the_first_start_does_not_omit_the_function(postgres: Postgres) -> None:
    postgres.ask("""
        CREATE SEQUENCE attempts;
        CREATE FUNCTION fail_once() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
        BEGIN
          IF nextval('public.attempts') = 1 THEN RAISE lock_not_available; END IF;
        END $$;
        CREATE EVENT TRIGGER fail_once ON ddl_command_start EXECUTE FUNCTION fail_once()""")
    with node(postgres.url()) as cluster:
        assert cluster.claim("invoices", remember=86_400, timeout=40)
    assert postgres.ask("SELECT count(*) FROM pg_proc WHERE proname = 'seafoam_copy_grants'") == "1"


def test_a_missing_password_is_paced_like_a_wrong_one(postgres: Postgres) -> None:
    url = f"postgres://shop@127.0.0.1:{postgres.port}/shop?passfile=/nonexistent"
    with node(url) as cluster:

        def is_paced() -> bool:
            with pytest.raises(TimeoutError) as caught:
                cluster.claim("invoices", remember=86_400, timeout=0.5)
            return "the next login is due in" in str(caught.value)

        until("the pause", is_paced)


def test_the_log_explains_why_a_new_cluster_uses_records(
    postgres: Postgres, caplog: pytest.LogCaptureFixture
) -> None:
    postgres.ask("SET ROLE shop;" + run("sql")[1])
    with node(postgres.url()) as cluster:
        assert cluster.claim("invoices", remember=86_400, timeout=40)
        until("the warning", lambda: "this cluster uses records" in caplog.text)
    assert "seafoam_names does not exist" in caplog.text


def test_a_locked_table_causes_no_error_about_prepared_statements(postgres: Postgres) -> None:
    with node(postgres.url()) as cluster, session(postgres) as execute:
        assert cluster.claim("first", remember=86_400, timeout=40)
        before = logged(postgres, "lock timeout")
        execute("BEGIN; LOCK seafoam_records, seafoam_names")
        with ThreadPoolExecutor() as pool:
            claim = pool.submit(cluster.claim, "order", remember=86_400, timeout=60)
            lock = pool.submit(cluster.try_lock, "order", timeout=60)
            until("requests fail", lambda: logged(postgres, "lock timeout") > before + 8)
            execute("COMMIT")
            assert claim.result()
            with lock.result() as held:
                assert held
    assert logged(postgres, "prepared statement") == 0


@pytest.mark.slow
@pytest.mark.parametrize("is_pooled", [False, WITH_POOLER])
def test_a_rejected_password_is_retried_rarely_until_its_file_changes(
    postgres: Postgres, tmp_path: Path, *, is_pooled: bool
) -> None:
    url, server = (postgres.pooler(), "pooler") if is_pooled else (postgres.url(), "postgres")
    text = "pooler error: " if is_pooled else "password authentication failed"
    file, before = tmp_path / "password", logged(postgres, text, server)
    file.write_text("outdated")
    began = time.monotonic()
    with node(url, arbiter_password_file=str(file)) as cluster:
        with pytest.raises(TimeoutError, match="authentication failed"):
            cluster.claim("invoices", remember=86_400, timeout=35)
        assert 0 < logged(postgres, text, server) - before <= 7
        file.write_text(PASSWORD)
        assert cluster.claim("invoices", remember=86_400, timeout=40)
    assert time.monotonic() - began < 64, "the pause would have ended then"


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["password authentication failed", "invalid peer certificate"])
def test_a_node_that_could_not_log_in_again_reports_it_and_keeps_leading(
    postgres: Postgres, made: Agents, tmp_path: Path, cause: str
) -> None:
    password, roots, directory = tmp_path / "password", tmp_path / "ca", postgres.servers.directory
    password.write_text(PASSWORD)
    shutil.copy(directory / "ca.crt", roots)
    url = postgres.url(f"sslmode=verify-full&sslrootcert={roots}")
    settings = {"SEAFOAM_LEADER_LEASE_MILLIS": "10000"}
    leading(made, url, SEAFOAM_ARBITER_PASSWORD_FILE=str(password), **settings)
    endpoint = made.environment("north")["SEAFOAM_ADMIN_ADDRESS"]
    assert "seafoam_arbiter_login_failing 0" in metrics(endpoint)
    if "password" in cause:
        postgres.ask("ALTER ROLE shop PASSWORD 'rotated'")
    else:
        postgres.servers.certificate("other", issuer=None)
        shutil.copy(directory / "other.crt", roots)

    until("the warning", lambda: cause in made.log("north"), 90)
    code, status, _ = made.ask("status")
    assert (code, status.split(":")[0]) == (1, "warning")
    assert "This node cannot log in" in status
    assert cause in made.ask("status", "--json")[1]
    assert "north leads" in status
    assert "cannot log in" in made.ask("doctor", "--time=0.1")[1]
    assert "seafoam_arbiter_login_failing 1" in metrics(endpoint)

    password.write_text("rotated" if "password" in cause else PASSWORD)
    shutil.copy(directory / "ca.crt", roots)
    until("the repair shows before the pause has ended", lambda: made.ask("status")[0] == 0, 20)
    made.await_log("north", "can log in again")
    assert "stopped leading" not in made.log("north")


@pytest.mark.slow
@pytest.mark.parametrize("is_pooled", [False, WITH_POOLER])
def test_slow_commits_are_shared_on_one_connection(
    postgres: Postgres, caplog: pytest.LogCaptureFixture, *, is_pooled: bool
) -> None:
    """Commits of 0.9 s with the default lease, but both doubled to tolerate a busy machine."""
    url = postgres.pooler() if is_pooled else postgres.url()
    caplog.set_level("INFO", "seafoam")
    stopping = threading.Event()
    with node(url, leader_lease_millis=10_000) as cluster, ThreadPoolExecutor() as pool:

        def lock(name: str) -> None:
            with cluster.lock(name, timeout=60):
                pass

        def repeat(call: Callable[[str], object]) -> int:
            for count in itertools.count():
                if stopping.is_set():
                    break
                call(f"order {count}")
            return count

        until("it leads", cluster.is_leader)
        term = cluster.lease().term
        with cluster.lock("migrate", timeout=60) as held:
            postgres.ask(SLOW_COMMITS.format(seconds=1.8))
            claim = partial(cluster.claim, remember=86_400, timeout=60)
            loops = [pool.submit(repeat, it) for it in (lock, claim)]
            try:
                claims = "SELECT count(*) FROM seafoam_names WHERE kind = 'claim'"
                until("claims succeed", lambda: int(postgres.ask(claims)) > 5, 120)
            finally:
                stopping.set()
            assert all(loop.result() > 1 for loop in loops)
            assert held.held()
            assert cluster.lease().term == term
    assert "replaced a connection" not in caplog.text
