"""What nodes do to a database that has other users, and what those do to the nodes."""

import contextlib
import os
import signal
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from fleet import Agents
from program import environment, run
from seafoam.blocking import Cluster

from harness import Process, until
from stores import PASSWORD, POSTGRES, Postgres, call, find, servers, succeeds

pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres-neighbours"),
]

needs_pooler = pytest.mark.skipif(not find("pgbouncer"), reason="PgBouncer is not installed")
SCHEMAS = "SELECT schemaname FROM pg_tables WHERE tablename = 'seafoam_records' ORDER BY 1"
BACKENDS = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'seafoam'"


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    with servers() as made:
        postgres = Postgres(made).create()
        postgres.ask(f"CREATE ROLE worker LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE anon")
        postgres.ask(f"CREATE ROLE switching LOGIN PASSWORD '{PASSWORD}' IN ROLE shop")
        postgres.ask("ALTER ROLE switching SET role = shop")
        postgres.ask("ALTER SYSTEM SET wal_level = logical")
        postgres.ask("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements")
        postgres.stop()
        postgres.start()
        yield postgres


@pytest.fixture
def postgres(server: Postgres) -> Postgres:
    server.recreate_database()
    return server


def settings(url: str, **more: str) -> dict[str, str]:
    own = {"SEAFOAM_ARBITER": url, "SEAFOAM_CLUSTER_NAME": "shop", "SEAFOAM_LISTEN_IP": "127.0.0.1"}
    return {**own, "SEAFOAM_LEADER_LEASE_MILLIS": "1000", **more}


def once(url: str, name: str = "", timeout: str = "20", **more: str) -> str:
    """Claim a name, and return the output, which is "ran" if it has won, and the log."""
    words = ("once", name or str(uuid.uuid4()), f"--timeout={timeout}", "--", "echo", "ran")
    variables = settings(url, SEAFOAM_LEADER_LEASE_MILLIS="10000", **more)
    _, output, errors = run(*words, env=environment(**variables))
    return (output + errors).strip()


def fails_with(cause: str, url: str, **more: str) -> None:
    """Wait until a claim fails for this cause. A busy machine can need longer for an attempt."""
    until(cause, lambda: cause in once(url, timeout="1", **more))


def client(postgres: Postgres, program: str, database: str = "shop") -> list[str]:
    where = f"host={postgres.servers.directory} port={postgres.port} user=admin dbname={database}"
    return [f"{POSTGRES}/{program}", "-d", where]


@contextlib.contextmanager
def session(postgres: Postgres) -> Iterator[Callable[[str], None]]:
    """Yield a function that runs statements, which must succeed, in one session of psql."""
    words = [*client(postgres, "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-o", "/dev/null"]
    with Process(words) as psql:

        def execute(sql: str) -> None:
            psql.write_line(f"{sql};\n\\echo done")
            assert psql.read_line() == "done"

        yield execute


def leading(made: Agents, url: str, name: str = "north", **more: str) -> Process:
    process = made.start(name, **settings(url, **more))
    made.addresses.clear()
    made.await_output(name, "leader", node=name)
    return process


def await_recovery(made: Agents) -> None:
    until("it recovers", lambda: made.ask("status")[0] == 0)


def most_backends(postgres: Postgres, made: Agents) -> int:
    """Make claims at a node that cannot decide them, and return its highest number of processes."""
    counts = []
    with ThreadPoolExecutor(1) as pool:
        words = ("--timeout=0.5", "--", "true")
        claims = [pool.submit(made.ask, "once", f"order {n}", *words) for n in range(6)]
        while not claims[-1].done():
            counts.append(int(postgres.ask(BACKENDS)))
            time.sleep(0.2)
    assert all(claim.result()[0] != 0 for claim in claims)
    return max(counts)


def use_locks(cluster: Cluster) -> None:
    """Make concurrent calls, which need different records."""

    def use(name: str) -> None:
        with cluster.lock(name, timeout=60):
            assert cluster.claim(name, remember=86_400, timeout=60)

    with ThreadPoolExecutor(10) as pool:
        list(pool.map(use, (str(uuid.uuid4()) for _ in range(30))))


@pytest.mark.parametrize("form", ["records", "rows"])
def test_a_busy_process_has_one_connection(postgres: Postgres, form: str) -> None:
    assert run("store", form, "--cluster-name=shop", f"--arbiter={postgres.url()}")[0] == 0
    with Cluster(arbiter=postgres.url(), cluster_name="shop", peers_enabled=False) as cluster:

        def has_one() -> bool:
            use_locks(cluster)
            return postgres.ask(BACKENDS) == "1"

        # A second login briefly checks where the URL leads.
        assert sum(has_one() for _ in range(5)) >= 3


@pytest.mark.slow
@pytest.mark.parametrize("is_pooled", [False, True])
def test_a_connection_outlasts_a_stall_at_the_limit(postgres: Postgres, is_pooled: bool) -> None:
    if is_pooled and not find("pgbouncer"):
        pytest.skip("PgBouncer is not installed")
    url = postgres.pooler("default_pool_size = 1\n") if is_pooled else postgres.url()
    with Cluster(arbiter=url, cluster_name="shop", peers_enabled=False) as cluster:
        use_locks(cluster)
        until("it leads", cluster.is_leader)
        postgres.ask("ALTER DATABASE shop CONNECTION LIMIT 0")
        until("one connection", lambda: postgres.ask(BACKENDS) == "1")
        backend = int(postgres.ask(BACKENDS.replace("count(*)", "pid")))
        os.kill(backend, signal.SIGSTOP)
        try:
            until("the lease expires", lambda: not cluster.is_leader())
        finally:
            os.kill(backend, signal.SIGCONT)
        until("it leads again", cluster.is_leader)
        use_locks(cluster)
        assert postgres.ask(BACKENDS.replace("count(*)", "pid")) == str(backend)


@needs_pooler
def test_further_calls_and_processes_add_no_statement_statistics(postgres: Postgres) -> None:
    postgres.ask("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()")
    assert run("store", "rows", "--cluster-name=shop", f"--arbiter={postgres.url()}")[0] == 0
    pooled, counts = postgres.pooler(), []
    entries = "SELECT count(*) FROM pg_stat_statements WHERE userid = 'shop'::regrole"
    for _ in range(6):
        with Cluster(arbiter=pooled, cluster_name="shop", peers_enabled=False) as cluster:
            use_locks(cluster)
        counts.append(postgres.ask(entries))
    # A rare statement can have its first use in any round.
    assert "0" not in counts
    assert len(set(counts)) < len(counts), counts


def test_a_locked_table_never_costs_more_than_three_processes(
    postgres: Postgres, made: Agents
) -> None:
    leading(made, postgres.url())
    with session(postgres) as execute:
        execute("BEGIN; LOCK seafoam_records")
        assert most_backends(postgres, made) <= 3
        made.await_output("another transaction has locked seafoam_records", "status")
    await_recovery(made)


def test_a_lost_standby_never_costs_more_than_three_processes(
    postgres: Postgres, made: Agents
) -> None:
    url = postgres.url(user="switching")
    leading(made, url)
    postgres.ask("ALTER SYSTEM SET synchronous_standby_names = lost")
    try:
        postgres.ask("SELECT pg_reload_conf()")
        waiting = f"{BACKENDS} AND wait_event = 'SyncRep'"
        until("a commit waits", lambda: postgres.ask(waiting) != "0")
        assert most_backends(postgres, made) <= 3
        # A process that exits must leave no commit behind.
        fails_with("waiting for a synchronous standby", url)
        assert int(postgres.ask(waiting)) <= 2
    finally:
        postgres.ask("ALTER SYSTEM RESET synchronous_standby_names")
        postgres.ask("SELECT pg_reload_conf()")
    await_recovery(made)


@needs_pooler
def test_the_search_path_of_a_pooled_connection_never_selects_a_second_table(
    postgres: Postgres,
) -> None:
    postgres.ask("CREATE SCHEMA reports AUTHORIZATION shop")
    pooled = postgres.pooler("default_pool_size = 1\n")
    leak = (f"{POSTGRES}/psql", pooled.partition("?")[0], "-c", "SET search_path TO reports")

    def leaking() -> str:
        """Set the path anew, because the pooler drops a connection whose client exits mid-query."""
        until("the pooler runs", lambda: succeeds(*leak))
        return pooled

    fails_with("Add schema=NAME", leaking())
    assert postgres.ask(SCHEMAS) == ""
    assert once(postgres.url(), "invoices") == "ran"
    assert once(leaking(), "invoices") == ""
    assert postgres.ask(SCHEMAS) == "public"
    # The table belongs there if the pooler always sets that path.
    for table in ("seafoam_records", "seafoam_names"):
        postgres.ask(f"ALTER TABLE {table} SET SCHEMA reports")
    assert once(leaking(), "invoices") == ""
    fails_with('has records in the schema "reports"', postgres.url())
    assert postgres.ask(SCHEMAS) == "reports"


def test_running_nodes_follow_a_table_that_hides_theirs(postgres: Postgres, made: Agents) -> None:
    leading(made, postgres.url())
    postgres.ask(run("sql", "--schema=shop", "--role=shop")[1])
    until("it moves", lambda: "north" in postgres.ask("SELECT value FROM shop.seafoam_records"))
    made.await_log("north", 'hides that in "public"')


def privileges(postgres: Postgres, role: str, table: str = "seafoam_records") -> list[str]:
    kinds = "unnest(ARRAY['SELECT', 'UPDATE', 'DELETE']) kind"
    condition = f"has_table_privilege('{role}', $table${table}$table$, kind)"
    return postgres.ask(f"SELECT kind FROM {kinds} WHERE {condition}").split()


def test_default_privileges_do_not_open_the_table(postgres: Postgres) -> None:
    postgres.ask("ALTER DEFAULT PRIVILEGES FOR ROLE shop GRANT ALL ON TABLES TO anon, worker")
    assert once(postgres.url()) == "ran"
    for table in ("seafoam_records", "seafoam_names"):
        assert privileges(postgres, "anon", table) == []
        assert privileges(postgres, "worker", table) == ["SELECT"]


@pytest.mark.slow
def test_no_advice_opens_a_table_to_an_anonymous_role(postgres: Postgres) -> None:
    postgres.ask("ALTER DEFAULT PRIVILEGES FOR ROLE shop GRANT ALL ON TABLES TO anon")
    errors = (once(postgres.url(user="worker"), timeout=str(2**n)) for n in range(6))
    assert "CREATE TABLE" not in next(error for error in errors if "`seafoam sql`" in error)
    # A table that version 0.2.0 has stored still has the default privileges.
    postgres.ask(f"SET ROLE shop; {run('sql')[1]} GRANT ALL ON seafoam_records TO anon")
    code, _, advice = run("store", "rows", env=environment(**settings(postgres.url())))
    assert code == 0, advice
    assert privileges(postgres, "anon", "seafoam_names") == []


def test_the_printed_migration_can_run_twice_and_quotes_its_names(postgres: Postgres) -> None:
    postgres.ask("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon")
    sql = run("sql", "--schema=A\"'$$\\", "--role=worker")[1]
    table = '"A""\'$$\\".seafoam_records'
    postgres.ask(sql)
    postgres.ask(f"GRANT DELETE ON {table} TO shop; {sql}")
    assert [privileges(postgres, role, table) for role in ("anon", "shop")] == [[], ["DELETE"]]
    assert once(postgres.url("schema=A%22%27%24%24%5C", user="worker")) == "ran"
    assert run("sql", "--schema=")[0] == 2


@pytest.mark.parametrize("tables", ["ALL TABLES", "TABLES IN SCHEMA public"])
def test_no_table_is_created_that_would_stop_a_subscriber(postgres: Postgres, tables: str) -> None:
    if "SCHEMA" in tables and postgres.version() < 15:
        pytest.skip("publications of a schema need PostgreSQL 15")
    postgres.ask(f"CREATE PUBLICATION everything FOR {tables}")
    postgres.ask("SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')")
    fails_with('the publication "everything"', postgres.url())
    assert postgres.ask(SCHEMAS) == ""
    postgres.ask(run("sql", "--role=shop")[1])
    assert once(postgres.url()) == "ran"


def test_doctor_changes_nothing(postgres: Postgres) -> None:
    def doctor(user: str) -> str:
        variables = settings(postgres.url(user=user), SEAFOAM_LISTEN_PORT="0")
        return run("doctor", "--time=0.1", env=environment(**variables))[1]

    # Before version 15, every role may create tables in this schema.
    postgres.ask(
        "REVOKE CREATE ON SCHEMA public FROM PUBLIC; GRANT CREATE ON SCHEMA public TO shop"
    )
    assert "the first node will create the table" in doctor("shop")
    assert "permission denied for schema" in doctor("worker")
    assert postgres.ask(SCHEMAS) == ""
    postgres.ask(run("sql", "--role=shop")[1])
    postgres.ask("GRANT SELECT, INSERT ON seafoam_records TO worker")
    assert "grants all that a node needs" in doctor("shop")
    assert "the role lacks UPDATE" in doctor("worker")
    postgres.ask("ALTER TABLE seafoam_records ENABLE ROW LEVEL SECURITY")
    assert "the role lacks a row security policy" in doctor("shop")
    postgres.ask("CREATE POLICY nodes ON seafoam_records USING (true)")
    assert "grants all that a node needs" in doctor("shop")
    assert postgres.ask("SELECT count(*) FROM seafoam_records") == "0"


def test_a_node_does_not_disturb_a_restore_in_place(postgres: Postgres, made: Agents) -> None:
    leading(made, postgres.url())
    assert once(postgres.url(), "invoices") == "ran"
    sections = [f"--section={name}" for name in ("pre-data", "data", "post-data")]
    table, rows, key = (call(*client(postgres, "pg_dump"), name) + "\n" for name in sections)
    postgres.ask("DROP TABLE seafoam_records, seafoam_names; DROP FUNCTION seafoam_copy_grants")
    made.await_output("somebody may be restoring it", "status")
    with session(postgres) as execute:
        made.await_output("psql may be restoring it", "status")
        execute(table)
        made.await_output("lacks its primary key", "status")
        execute(rows + key)
    await_recovery(made)
    assert once(postgres.url(), "invoices") == ""


def test_a_node_on_a_copy_never_joins_and_both_sides_report_it(
    postgres: Postgres, made: Agents
) -> None:
    leading(made, postgres.url())
    postgres.ask("CREATE DATABASE staging OWNER shop")
    call(*client(postgres, "psql", "staging"), stdin=call(*client(postgres, "pg_dump")))
    leading(made, postgres.url().replace("/shop?", "/staging?"), "south")
    for node in ("north", "south"):
        made.await_output("A node uses another store", "status", node=node)
        assert made.ask("members", "--only=name", node=node)[1].split() == [node]


# Safety test: never retried.
@pytest.mark.slow
def test_a_node_with_another_key_is_reported_and_returns_the_lead(
    postgres: Postgres, made: Agents
) -> None:
    leading(made, postgres.url(), SEAFOAM_KEYS="11" * 32)
    made.start("laptop", **settings(postgres.url(), SEAFOAM_KEYS="22" * 32))
    made.addresses.clear()
    for node in ("north", "laptop"):
        made.await_output("Another cluster uses the same arbiter", "status", node=node)
    made.ask("leave")
    made.await_output("laptop", "leader", node="laptop")
    leading(made, postgres.url(), "south", SEAFOAM_KEYS="11" * 32)


@needs_pooler
def test_the_server_probes_the_sessions_of_a_node_but_not_those_of_a_pooler(
    postgres: Postgres,
) -> None:
    """Without the probes, a session stays for two hours if the packet that closes it is lost."""
    postgres.ask(run("sql", "--role=shop")[1])
    pooled = postgres.pooler("default_pool_size = 1\n")
    # A socket shows another timer while its data is unacknowledged.
    probed = f"ss -tno state established sport = :{postgres.port} | grep keepalive"
    sockets = f"for _ in $(seq 20); do sleep 0.3; {probed} && break; done"
    for url, are_minutes in ((postgres.url(), False), (pooled, True)):
        env = environment(**settings(url, SEAFOAM_LEADER_LEASE_MILLIS="10000"))
        listed = run("once", "--task", str(uuid.uuid4()), "--", "sh", "-c", sockets, env=env)[1]
        assert "keepalive" in listed
        assert ("min" in listed) == are_minutes, listed
