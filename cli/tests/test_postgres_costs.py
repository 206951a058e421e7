"""The statements that a lock, claim or task costs in PostgreSQL, and their settings."""

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from seafoam.blocking import Cluster

from harness import until
from stores import POSTGRES, Postgres, find, servers

pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres-costs"),
]

CALLS = 40
OTHER_ROWS = 50_000
FILL_TABLE = f"""
INSERT INTO seafoam_names SELECT 'shop', 'tasks-00', decode(md5(number::text), 'hex'), 'lock',
    '', '', 1, now(), now() + '1 h', '' FROM generate_series(1, {OTHER_ROWS}) number
"""
READ_ROWS = """
SELECT seq_tup_read + idx_tup_read FROM pg_stat_user_tables t
    JOIN pg_stat_user_indexes USING (relid) WHERE t.relname = 'seafoam_names'
"""
RECORD_SETTINGS = """
CREATE TABLE seen (isolation text, durability text, lock_timeout text, statement_timeout text);
CREATE FUNCTION record_settings() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO seen SELECT current_setting('transaction_isolation'),
        current_setting('synchronous_commit'), current_setting('lock_timeout'),
        current_setting('statement_timeout');
    RETURN NEW;
END $$;
CREATE TRIGGER settings BEFORE INSERT OR UPDATE ON seafoam_names
    FOR EACH ROW WHEN (NEW.kind <> 'header') EXECUTE FUNCTION record_settings();
"""


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    with servers() as made:
        yield Postgres(made).create()


@pytest.fixture
def postgres(server: Postgres) -> Postgres:
    server.recreate_database()
    server.ask("ALTER DATABASE shop SET log_statement = 'all'")
    return server


@pytest.fixture(params=["direct", "pooled"])
def url(postgres: Postgres, request: pytest.FixtureRequest) -> str:
    if request.param == "direct":
        return postgres.url()
    if not find("pgbouncer"):
        pytest.skip("PgBouncer is not installed")
    return postgres.pooler()


def node(url: str) -> Cluster:
    # The lease is long, so that no renewal adds to the counts.
    return Cluster(
        arbiter=url, cluster_name="shop", peers_enabled=False, leader_lease_millis=120_000
    )


def log_of(postgres: Postgres) -> str:
    return (postgres.servers.directory / "postgres.log").read_text()


def lock(cluster: Cluster, name: str) -> None:
    with cluster.try_lock(name, timeout=30) as held:
        assert held


def claim(cluster: Cluster, name: str) -> None:
    assert cluster.claim(name, remember=600, timeout=30)


def lost_claim(cluster: Cluster, _: str) -> None:
    assert not cluster.claim("first", remember=600, timeout=30)


def task(cluster: Cluster, name: str) -> None:
    assert cluster.run_task(name, None, lambda _: None)


@pytest.mark.parametrize(
    ("call", "transactions"), [(lock, 2), (claim, 2), (lost_claim, 1), (task, 2)]
)
def test_each_transaction_has_two_statements_and_no_call_reads_before_it_writes(
    postgres: Postgres, url: str, call: Callable[[Cluster, str], None], transactions: int
) -> None:
    with node(url) as cluster:
        claim(cluster, "first")
        lock(cluster, "first lock")
        start = len(log_of(postgres))
        for number in range(CALLS):
            call(cluster, f"name {number}")
        log = log_of(postgres)[start:]
    # The margin is for the removal of expired rows, and for a read after a slow response.
    assert (
        CALLS * transactions
        <= len(re.findall(r"LOG: +execute", log))
        < CALLS * (2 * transactions + 1)
    )


@pytest.mark.parametrize("isolation", ["read committed", "serializable"])
def test_writes_are_durable_and_bounded_whatever_the_defaults_of_the_database(
    postgres: Postgres, url: str, isolation: str
) -> None:
    postgres.ask(
        "ALTER DATABASE shop SET synchronous_commit = off;"
        f"ALTER DATABASE shop SET default_transaction_isolation = '{isolation}'"
    )
    start = len(log_of(postgres))
    with node(url) as cluster:
        claim(cluster, "first")
        postgres.ask(f"SET ROLE shop; {RECORD_SETTINGS}")
        for call in (lock, claim, task):
            call(cluster, call.__name__)
    seen = postgres.ask("SELECT DISTINCT * FROM seen").splitlines()
    # The wait for a row is shorter while commits are slow.
    assert seen
    assert {*seen} <= {f"read committed|on|{wait}|5s" for wait in ("500ms", "50ms")}
    assert "ISOLATION LEVEL" not in log_of(postgres)[start:]


def test_a_node_follows_a_change_of_the_default_isolation(postgres: Postgres) -> None:
    with node(postgres.url()) as cluster:
        claim(cluster, "first")
        postgres.ask(f"SET ROLE shop; {RECORD_SETTINGS}")
        start = len(log_of(postgres))
        postgres.ask("ALTER SYSTEM SET default_transaction_isolation = 'repeatable read'")
        try:
            postgres.ask("SELECT pg_reload_conf()")

            def has_noticed() -> bool:
                lock(cluster, "account")
                return "SET transaction_isolation" in log_of(postgres)[start:]

            until("the session has the new default", has_noticed)
            claim(cluster, "second")
        finally:
            postgres.ask("ALTER SYSTEM RESET default_transaction_isolation")
            postgres.ask("SELECT pg_reload_conf()")
    assert postgres.ask("SELECT DISTINCT isolation FROM seen") == "read committed"


@pytest.mark.parametrize("statistics", ["SELECT", "ANALYZE"])
def test_plans_from_an_empty_table_read_few_rows_of_a_large_one(
    postgres: Postgres, statistics: str
) -> None:
    def work(cluster: Cluster, prefix: str) -> None:
        # Calls of several threads share exchanges, which have another statement than a single one.
        with ThreadPoolExecutor(8) as threads:
            for call in (lock, claim, task):
                names = [f"{prefix} {call.__name__} {number}" for number in range(CALLS)]
                call(cluster, names.pop())
                list(threads.map(partial(call, cluster), names))

    with node(postgres.url()) as cluster:
        lock(cluster, "first")
        postgres.ask(f"ALTER TABLE seafoam_names SET (autovacuum_enabled = off); {statistics}")
        work(cluster, "early")
        postgres.ask(FILL_TABLE)
        work(cluster, "late")
    # A session reports its counts when it ends.
    sessions = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'shop'"
    until("the node's session has ended", lambda: postgres.ask(sessions) == "0")
    assert 0 < int(postgres.ask(READ_ROWS)) < OTHER_ROWS
