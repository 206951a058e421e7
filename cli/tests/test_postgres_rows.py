"""The row format of PostgreSQL and the conversion to it, with a real server."""

# Safety tests: never retried.

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from program import PROGRAM, environment, run
from seafoam import blocking

from harness import Process, free_port, until
from stores import PASSWORD, POSTGRES, Postgres, find, servers

pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres-rows"),
]

CLUSTER = 'it\'s a "shop"'
MOVED = "SELECT count(*) FROM seafoam_records WHERE value LIKE 'format=2 %'"


@pytest.fixture(scope="module")
def server() -> Iterator[Postgres]:
    with servers() as made:
        yield Postgres(made).create()


def recreate(server: Postgres, encoding: str) -> Postgres:
    server.recreate_database(
        f"TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C' ENCODING '{encoding}'"
    )
    return server


@pytest.fixture
def postgres(server: Postgres) -> Postgres:
    return recreate(server, "UTF8")


def variables(url: str) -> dict[str, str]:
    return environment(SEAFOAM_ARBITER=url, SEAFOAM_CLUSTER_NAME=CLUSTER)


def store(url: str, *words: str) -> str:
    _, output, errors = run("store", *words, env=variables(url))
    return output + errors


def node(url: str, name: str) -> blocking.Cluster:
    return blocking.Cluster(arbiter=url, cluster_name=CLUSTER, name=name, listen_ip="127.0.0.1")


def wins_the_first_claim(url: str) -> bool:
    """Return whether a node wins a claim. A wait for a recovery would outlast its timeout."""
    with blocking.Cluster(
        arbiter=url, cluster_name=CLUSTER, peers_enabled=False, leader_lease_millis=120_000
    ) as cluster:
        with cluster.try_lock(cluster.local_node().name, timeout=40) as lock:
            assert lock
        return cluster.claim("first", remember=86_400, timeout=40)


def doctor(url: str) -> str:
    words = ("--listen-ip=127.0.0.1", "--listen-port=0", "--time=0.1")
    return run("doctor", *words, f"--admin-address=127.0.0.1:{free_port()}", env=variables(url))[1]


@pytest.mark.parametrize("is_migrated", [False, True])
@pytest.mark.parametrize("nodes", [1, pytest.param(10, marks=pytest.mark.slow)])
def test_a_new_cluster_starts_with_rows_and_without_a_wait(
    postgres: Postgres, nodes: int, *, is_migrated: bool
) -> None:
    url = postgres.url()
    if is_migrated:
        postgres.ask("SET ROLE shop;" + run("sql")[1] + run("sql", "--rows")[1])
    with ThreadPoolExecutor(nodes) as pool:
        assert sum(pool.map(wins_the_first_claim, [url] * nodes)) == 1
    assert "uses rows" in store(url)
    assert postgres.ask("SELECT name FROM seafoam_names WHERE kind = 'claim'") == "first"
    assert "seafoam store rows" not in doctor(url)


@pytest.mark.parametrize("cause", ["existing cluster", "one table", "missing grants", "command"])
def test_a_cluster_stays_with_records_and_doctor_recommends_rows(
    postgres: Postgres, cause: str
) -> None:
    url, names = postgres.url(), "" if cause == "one table" else run("sql", "--rows")[1]
    postgres.ask("SET ROLE shop;" + run("sql")[1])
    if cause == "existing cluster":
        with node(url, "north") as north:
            assert north.claim("earlier", remember=86_400)
    postgres.ask(f"SET ROLE shop;{names}")
    if cause == "missing grants":
        postgres.ask("CREATE ROLE cron LOGIN;" + run("sql", "--role=cron")[1])
    elif cause == "command":
        assert "uses records" in store(url, "records")
    assert wins_the_first_claim(url)
    assert "uses records" in store(url)
    assert bool(postgres.ask("SELECT to_regclass('seafoam_names')")) == bool(names)
    assert "seafoam store rows" in doctor(url)


@pytest.mark.parametrize(
    ("role", "tables"), [("later", "seafoam_records"), ("latest", "ALL TABLES IN SCHEMA public")]
)
def test_a_later_role_needs_only_a_grant_on_the_records(
    postgres: Postgres, role: str, tables: str
) -> None:
    assert wins_the_first_claim(postgres.url())
    postgres.ask(
        f"CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE {role}_reader LOGIN;"
        f"GRANT SELECT ON seafoam_records TO {role}_reader;"
        f"GRANT SELECT, INSERT, UPDATE ON {tables} TO {role}"
    )

    def may(who: str, privilege: str) -> bool:
        query = f"SELECT has_table_privilege('{who}', 'seafoam_names', '{privilege}')"
        return postgres.ask(query) == "t"

    url = postgres.url(user=role)
    assert "lacks" not in doctor(url)
    assert not may(role, "DELETE")  # doctor changes nothing
    assert not wins_the_first_claim(url)  # it finds the first claim
    with node(url, "north") as north, north.lock("migrate"):
        until("the role may delete", lambda: may(role, "DELETE"))
    assert "uses rows" in store(postgres.url())
    assert not may(f"{role}_reader", "SELECT")
    postgres.ask(f"REVOKE DELETE ON seafoam_names FROM {role}; DROP FUNCTION seafoam_copy_grants")
    assert "lacks DELETE" in doctor(url)


@pytest.mark.slow
@pytest.mark.parametrize(("user", "cause"), [("nobody", "nobody"), ("shop", "too many")])
def test_a_lock_without_a_timeout_reports_a_rejected_login(
    postgres: Postgres, user: str, cause: str
) -> None:
    postgres.ask("ALTER DATABASE shop CONNECTION LIMIT 0")
    with (
        blocking.Cluster(
            arbiter=postgres.url(user=user), cluster_name=CLUSTER, peers_enabled=False
        ) as cluster,
        pytest.raises(TimeoutError, match=cause),
        cluster.lock("migrate"),
    ):
        pass


def test_claims_tasks_and_locks_become_readable_rows_and_return(postgres: Postgres) -> None:
    url, scheduled, odd = postgres.url(), time.time(), "caf\u00e9 \"'\\{,}"
    assert "uses records" in store(url, "records")
    with node(url, "north") as north, node(url, "south") as south:
        assert north.claim("before", remember=86_400)
        assert north.run_task("report", scheduled, lambda _: None)
        with north.lock(odd) as held:
            assert "100 % converted" in store(url, "rows")
            assert north.claim("after", remember=86_400)
            named = "SELECT json_agg(ARRAY[kind, name, holder] ORDER BY kind) FROM seafoam_names"
            assert json.loads(postgres.ask(f"{named} WHERE name <> ''")) == [
                ["claim", "after", "north"],
                ["lock", odd, "north"],
                ["task", "report", "north"],
            ]
            token = "SELECT token FROM seafoam_names WHERE kind = 'lock' AND held_until > now()"
            assert postgres.ask(token) == str(held.token)
            for target in ("rows", "records"):
                assert f"uses {target}" in store(url, target)
                assert not south.claim("before", remember=86_400)
                assert not south.claim("after", remember=86_400)
                assert not south.run_task("report", scheduled, lambda _: None)
                assert south.try_lock(odd).holder == "north"
                assert [task.name for task in south.tasks()] == ["report"]
        with south.try_lock(odd) as later:
            assert later.token > held.token
    assert postgres.ask("SELECT kind FROM seafoam_names") == "header"


@pytest.mark.slow
@pytest.mark.parametrize("is_pooled", [False, True])
def test_a_lock_has_one_holder_through_interrupted_conversions(
    postgres: Postgres, *, is_pooled: bool
) -> None:
    if is_pooled and not find("pgbouncer"):
        pytest.skip("pgbouncer is not installed")
    postgres.ask("ALTER DATABASE shop SET default_transaction_isolation = 'repeatable read'")
    url, stopping = postgres.pooler() if is_pooled else postgres.url(), threading.Event()
    tokens: dict[str, list[int]] = {f"account {number}": [0] for number in range(4)}

    def contend(cluster: blocking.Cluster, name: str) -> None:
        while not stopping.wait(0.01):
            with cluster.try_lock(name, at_most=60, timeout=30) as lock:
                if lock:
                    assert lock.token > tokens[name][-1]
                    tokens[name].append(lock.token)
                    stopping.wait(0.01)
                    assert lock.token == tokens[name][-1]

    assert "uses records" in store(url, "records")
    with node(url, "north") as north, node(url, "south") as south, ThreadPoolExecutor(8) as pool:
        loops = [pool.submit(contend, own, name) for own in (north, south) for name in tokens]
        try:
            for target in ("rows", "records", "rows"):
                words = [str(PROGRAM), "store", target]
                with Process(words, env=variables(url)) as command:
                    until("it has begun", lambda: postgres.ask(MOVED) not in ("0", "96"))
                    command.kill()
                assert "both formats" in store(url)
                assert f"uses {target}" in store(url, target)
        finally:
            stopping.set()
        for loop in loops:
            loop.result()
    assert all(len(granted) > 10 for granted in tokens.values())


@pytest.mark.slow
def test_a_role_with_the_grants_for_records_prevents_the_conversion(postgres: Postgres) -> None:
    postgres.ask(f"CREATE ROLE worker LOGIN PASSWORD '{PASSWORD}'")
    postgres.ask("SET ROLE shop;" + run("sql", "--role=worker")[1])
    url = postgres.url(user="worker")
    assert wins_the_first_claim(url)
    assert "seafoam sql --rows" in store(url, "rows")
    assert "seafoam_names TO worker" in store(postgres.url(), "rows")
    assert "uses records" in store(url)
    postgres.ask(run("sql", "--rows", "--role=worker")[1])
    assert "uses rows" in store(url, "rows")
    postgres.ask("REVOKE DELETE ON seafoam_names FROM worker")
    assert "lacks DELETE" in doctor(url)


@pytest.mark.slow
@pytest.mark.parametrize(
    "loss",
    [
        "TRUNCATE seafoam_names",
        "TRUNCATE seafoam_names; INSERT INTO seafoam_names TABLE backup",
        "DROP TABLE seafoam_names",
        "DROP TABLE seafoam_names, seafoam_records",
        "TRUNCATE seafoam_records",
    ],
)
def test_the_holder_of_a_lost_row_keeps_its_lock(postgres: Postgres, loss: str) -> None:
    url = postgres.url()
    assert "uses rows" in store(url, "rows")
    postgres.ask("CREATE TABLE backup AS TABLE seafoam_names")
    with node(url, "north") as north, node(url, "south") as south:
        with north.try_lock("migrate", at_most=600) as held:
            assert held
            assert not south.try_lock("migrate")
            postgres.ask(loss)
            assert south.try_lock("migrate", timeout=30).holder == "north"
        with south.try_lock("migrate", timeout=30) as later:
            assert later.token > held.token


@pytest.mark.slow
def test_expired_rows_are_removed_and_leave_their_token(server: Postgres) -> None:
    postgres = recreate(server, "LATIN1")
    assert "uses rows" in store(postgres.url(), "rows")
    with node(postgres.url(), "north") as north, north.lock("held \N{SNOWMAN}"):
        tokens = []
        for order in range(300):
            with north.try_lock(f"order {order}", at_most=600) as lock:
                tokens.append(lock.token)
        kinds = "SELECT string_agg(kind, ' ' ORDER BY kind) FROM seafoam_names"
        until("the rows are removed", lambda: postgres.ask(kinds) == "header lock")
        header = "SELECT token FROM seafoam_names WHERE kind = 'header'"
        assert postgres.ask(header) == str(max(tokens))
        with north.try_lock("no recovery", timeout=2) as lock:
            assert lock


@pytest.mark.slow
def test_many_locks_hide_no_task_and_a_list_is_never_cut(postgres: Postgres) -> None:
    copy = """INSERT INTO seafoam_names SELECT cluster, 'tasks-' || to_char(n % 32, 'FM00'),
        decode(md5(n::text), 'hex'), kind, 'copy', holder, token, held_until, kept_until, value
        FROM seafoam_names, generate_series({}, {}) n WHERE name = 'order'"""
    url, names = postgres.url(), [f"task {number}" for number in range(10)]
    assert "uses rows" in store(url, "rows")
    with node(url, "north") as north:
        assert north.try_lock("order", at_most=3600, timeout=60)
        for name in names:
            assert north.run_task(name, time.time(), lambda _: None)

    def listed(what: str) -> str:
        _, output, errors = run(what, "--json", "--cluster-name", CLUSTER, env=variables(url))
        return output or errors

    postgres.ask(copy.format(1, 4500))
    assert len(json.loads(listed("locks"))) == 4501
    postgres.ask(copy.format(4501, 21_000))
    assert [task["name"] for task in json.loads(listed("tasks"))] == names
    assert "more than 20000 locks" in listed("locks")


@pytest.mark.slow
def test_a_locked_row_delays_only_its_own_name(postgres: Postgres) -> None:
    url = postgres.url()
    assert "uses rows" in store(url, "rows")
    block = "SELECT FROM seafoam_names WHERE name = 'blocked' FOR UPDATE; SELECT pg_sleep(300)"
    sleepers = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    expiry = "SELECT held_until FROM seafoam_names WHERE name = 'other'"

    def count_waits() -> int:
        log = postgres.servers.directory / f"{postgres.name}.log"
        return log.read_text().count("due to lock timeout")

    with (
        node(url, "north") as north,
        north.try_lock("blocked", lease=300, timeout=60) as blocked,
        north.try_lock("other", lease=300, timeout=60) as other,
        ThreadPoolExecutor() as pool,
    ):
        pool.submit(postgres.ask, block)
        try:
            until("the row is locked", lambda: postgres.ask(f"SELECT pid {sleepers}"))
            expiries = set()

            def is_renewed() -> bool:
                expiries.add(postgres.ask(expiry))
                return len(expiries) > 4

            until("the other lock is renewed", is_renewed)
            waits = count_waits()
            for number in range(30):
                with north.try_lock(f"new {number}", timeout=60) as new:
                    assert new
            # A busy machine can make a few requests wait for their table. Each lock would add two.
            assert count_waits() - waits < 10
        finally:
            postgres.ask(f"SELECT pg_cancel_backend(pid) {sleepers}")
        assert blocked.held()
        assert other.held()


@pytest.mark.slow
def test_uncommitted_insertions_delay_no_renewal(postgres: Postgres) -> None:
    url, names = postgres.url(), [f"blocked {number}" for number in range(6)]
    assert "uses rows" in store(url, "rows")
    remove = """CREATE TABLE saved AS SELECT * FROM seafoam_names WHERE name LIKE 'blocked%';
        DELETE FROM seafoam_names WHERE name LIKE 'blocked%'"""
    restore = "INSERT INTO seafoam_names SELECT * FROM saved; SELECT pg_sleep(300)"
    sleepers = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    expiry = "SELECT held_until FROM seafoam_names WHERE name = 'other'"
    with (
        node(url, "north") as north,
        north.try_lock("other", lease=300, timeout=60) as other,
        ThreadPoolExecutor(len(names) + 1) as pool,
    ):

        def takes(name: str) -> bool:
            with north.try_lock(name, timeout=120) as lock:
                return bool(lock)

        def await_renewal() -> None:
            before = postgres.ask(expiry)
            until("the other lock is renewed", lambda: postgres.ask(expiry) != before)

        assert all(map(takes, names))
        postgres.ask(remove)
        pool.submit(postgres.ask, restore)
        try:
            until("the rows are inserted", lambda: postgres.ask(f"SELECT pid {sleepers}"))
            calls = []
            # Calls that begin at different times do not write in the same requests.
            for name in names:
                calls.append(pool.submit(takes, name))
                await_renewal()
                await_renewal()
            assert not any(call.done() for call in calls)
        finally:
            postgres.ask(f"SELECT pg_cancel_backend(pid) {sleepers}")
        assert all(call.result() for call in calls)
        assert other.held()


@pytest.mark.slow
def test_a_busy_node_follows_its_url_to_another_writable_server(
    postgres: Postgres, tmp_path: Path
) -> None:
    assert "uses rows" in store(postgres.url(), "rows")
    copy = postgres.replica("postgres-copy")
    copy.ask("SELECT pg_promote()")
    link, sockets = tmp_path / ".s.PGSQL.5432", postgres.servers.directory
    link.symlink_to(sockets / f".s.PGSQL.{postgres.port}")
    with node(f"postgres://shop@/shop?host={tmp_path}", "north") as north:
        held = north.try_lock("migrate", at_most=600, timeout=60)
        assert held
        link.unlink()
        link.symlink_to(sockets / f".s.PGSQL.{copy.port}")

        def has_left_the_old_server() -> bool:
            with north.try_lock("order", timeout=60) as lock:
                assert lock
                return not postgres.ask("SELECT pid FROM pg_stat_activity WHERE usename = 'shop'")

        until("the node moves", has_left_the_old_server, 120)
        with node(copy.url(), "south") as south:
            assert south.try_lock("migrate", timeout=60).holder == "north"


@pytest.mark.slow
def test_the_leader_moves_before_a_replica_leads_on_the_new_server(
    postgres: Postgres, tmp_path: Path
) -> None:
    link, sockets = tmp_path / ".s.PGSQL.5432", postgres.servers.directory
    link.symlink_to(sockets / f".s.PGSQL.{postgres.port}")
    copy = postgres.replica("postgres-moved")

    def start() -> blocking.Cluster:
        url = f"postgres://shop@/shop?host={tmp_path}"
        return blocking.Cluster(
            arbiter=url, cluster_name=CLUSTER, listen_ip="127.0.0.1", leader_lease_millis=10_000
        )

    with start() as north:
        until("the first replica leads", north.is_leader, 120)
        until("the copy has its record", lambda: copy.ask("SELECT name FROM seafoam_records"))
        copy.ask("SELECT pg_promote()")
        link.unlink()
        link.symlink_to(sockets / f".s.PGSQL.{copy.port}")
        with start() as south:

            def have_met() -> bool:
                assert not (south.is_leader() and north.is_leader())
                return len(south.healthy_nodes()) == 2

            until("both use the new server", have_met, 120)
