"""Locks through the application's DataSource, beside ShedLock's JDBC provider."""

import contextlib
import statistics
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from program import PROGRAM

from conftest import Orders
from harness import Process, until
from rig import netns
from stores import Postgres, call, servers

PROVIDERS = ("seafoam", "jdbc")
SHEDLOCK_TABLE = """SET ROLE shop; CREATE TABLE shedlock (
    name text PRIMARY KEY, lock_until timestamp, locked_at timestamp, locked_by text)"""
SESSIONS = "FROM pg_stat_activity WHERE usename = 'shop'"
LEASE_S = 5
FIRST_LOCK = "it's-$1?\\\"{é},"
# In each, the application can borrow one connection.
POOLS = {
    "hikari": {
        "spring.datasource.hikari.maximum-pool-size": "1",
        "spring.datasource.hikari.auto-commit": "false",
        "spring.datasource.hikari.connection-timeout": "1000",
    },
    "dbcp": {
        "spring.datasource.type": "org.apache.commons.dbcp2.BasicDataSource",
        "spring.datasource.dbcp2.max-total": "2",
        "spring.datasource.dbcp2.default-auto-commit": "false",
        "spring.datasource.dbcp2.max-wait-millis": "1000",
    },
}


@dataclass
class Locks:
    process: Process
    count: int = 0

    def begin(self, command: str) -> str:
        self.count += 1
        self.process.write_line(f"{command} #{self.count}")
        return f" #{self.count}: "

    def result(self, call: str) -> str:
        rest = until(f"call{call}", lambda: self.process.output().partition(call)[2], 180)
        return rest.splitlines()[0]

    def ask(self, command: str) -> str:
        return self.result(self.begin(command))

    def do(self, *commands: str) -> None:
        for command in commands:
            assert self.ask(command) == "true", command


@pytest.fixture(params=["records", "rows"])
def store_format(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def set_format(database: Postgres, store_format: str) -> None:
    if store_format == "rows":
        call(PROGRAM, "store", "rows", "--arbiter", database.url(), "--cluster-name", "seafoam")


@pytest.fixture
def orders(orders: Orders, store_format: str) -> Orders:
    set_format(orders.database, store_format)
    return orders


@contextlib.contextmanager
def running(orders: Orders, properties: dict[str, str]) -> Iterator[Locks]:
    orders.database.ask(SHEDLOCK_TABLE)
    command = orders.command("Locks", properties)
    with Process(command, log=orders.home / "log") as process:
        locks = Locks(process)
        locks.do(f"lock seafoam {FIRST_LOCK}")
        yield locks


@pytest.mark.parametrize("pool", POOLS)
def test_an_exhausted_pool_stops_no_renewal(orders: Orders, pool: str) -> None:
    with running(orders, POOLS[pool]) as locks:
        locks.do("lease", "borrow")
        assert "Exception" in locks.ask("lock jdbc report")
        if pool == "hikari":
            end = f"SELECT pg_terminate_backend(pid) {SESSIONS} AND application_name = 'seafoam'"
            assert orders.database.ask(end)
        deadline = time.monotonic() + 2 * LEASE_S
        while time.monotonic() < deadline:
            locks.do("is-leased", "lock seafoam report", "unlock seafoam report")
        locks.do("release", "close")
        until("the threads exit", lambda: locks.ask("has-threads") == "false", 20)
        if pool == "dbcp":
            locks.do("borrow")


def test_an_idle_node_keeps_its_borrowed_connection(orders: Orders) -> None:
    with running(orders, {**POOLS["dbcp"], "seafoam.leader-eligible": "false"}) as locks:
        locks.do(f"unlock seafoam {FIRST_LOCK}", "borrow")
        for _ in range(LEASE_S):  # each waits for a second
            assert "Exception" in locks.ask("borrow")
        locks.do("lock seafoam report")


@pytest.mark.parametrize("pool", POOLS)
def test_a_node_follows_its_data_source_to_another_database(orders: Orders, pool: str) -> None:
    database = orders.database
    database.ask("CREATE DATABASE moved OWNER shop")
    with running(orders, POOLS[pool]) as locks:
        locks.do(f"url jdbc:postgresql://127.0.0.1:{database.port}/moved")
        used = f"SELECT DISTINCT datname {SESSIONS}"
        until("the node moves", lambda: database.ask(used) == "moved", 180)
        locks.do("lock seafoam report")


def test_both_providers_wait_out_a_restart_with_a_new_password(orders: Orders) -> None:
    with running(orders, {}) as locks:
        for provider in PROVIDERS:
            locks.do(f"lock {provider} ending", f"lock {provider} long")
        orders.database.ask("ALTER ROLE shop PASSWORD 'rotated'")
        locks.do("password rotated")
        orders.database.stop()
        time.sleep(1)  # HikariCP does not check a connection that was used within 500 ms
        commands = ("lock {} due", "unlock {} ending", "extend {} long")
        calls = [locks.begin(each.format(provider)) for each in commands for provider in PROVIDERS]
        time.sleep(15)
        orders.database.start()
        assert [locks.result(call) for call in calls] == ["true"] * len(calls)
        for provider in PROVIDERS:
            locks.do(f"lock {provider} ending")
            assert locks.ask(f"lock {provider} long") == "false"


@pytest.mark.parametrize("store_format", ["rows"])
def test_a_rejected_password_is_reported_and_retried_rarely(orders: Orders) -> None:
    database = orders.database

    def rejections() -> int:
        log = (database.servers.directory / "postgres.log").read_text()
        return log.count("password authentication failed")

    with running(orders, POOLS["hikari"]) as locks:
        locks.do("lease")
        database.ask("ALTER ROLE shop PASSWORD 'rotated'")
        until("the warning", lambda: "cannot log in again" in locks.process.output(), 90)
        locks.do("is-leased")
        database.ask(
            f"SELECT pg_terminate_backend(pid) {SESSIONS} AND application_name = 'seafoam'"
        )
        until("the lease ends", lambda: locks.ask("is-leased") == "false")
        assert rejections() <= 7
        locks.do("password rotated")
        until("it recovers", lambda: locks.ask("lock seafoam report") == "true", 90)


@pytest.mark.parametrize("has_pooler", [False, True])
def test_the_server_ends_statements_on_a_blocked_table(orders: Orders, *, has_pooler: bool) -> None:
    database, properties = orders.database, {"seafoam.lock-timeout": "12s"}
    if has_pooler:
        url = database.pooler("ignore_startup_parameters = extra_float_digits\n")
        address = f"127.0.0.1:{urlsplit(url).port}"
        properties["spring.datasource.url"] = f"jdbc:postgresql://{address}/shop"
    with running(orders, properties) as locks:
        for _ in range(20):  # pgjdbc names a statement at its fifth use
            locks.do("lock seafoam report", "unlock seafoam report")
        tables = database.ask("SELECT tablename FROM pg_tables WHERE tablename LIKE 'seafoam%'")
        waiting = f"{SESSIONS} AND state = 'active' AND clock_timestamp() - query_start > '1s'"
        sample = f"SELECT pg_sleep(0.2), pg_stat_clear_snapshot(); SELECT 'hangs' {waiting};"
        assert "hangs" not in database.ask(f"LOCK {','.join(tables.split())}; {sample * 40}")
        assert int(database.ask(f"SELECT count(*) {SESSIONS}")) <= 3
        locks.do("lock seafoam report")


@pytest.mark.parametrize("pool", POOLS)
def test_hanging_commits_stay_within_the_budget(orders: Orders, pool: str) -> None:
    def await_standby(name: str) -> None:
        orders.database.ask(f"ALTER SYSTEM SET synchronous_standby_names = '{name}'")
        orders.database.ask("SELECT pg_reload_conf()")

    with running(orders, {**POOLS[pool], "seafoam.lock-timeout": "15s"}) as locks:
        await_standby("lost")
        hanging = f"SELECT 1 {SESSIONS} AND wait_event = 'SyncRep'"
        until("a commit hangs", lambda: orders.database.ask(hanging))
        assert "synchronous standby" in locks.ask("lock seafoam during")
        assert len(orders.database.ask(hanging).split()) <= 2
        # A pool can open the application's connection at any time. Now it is certainly open.
        locks.do("borrow")
        assert int(orders.database.ask(f"SELECT count(*) - 1 {SESSIONS}")) <= 3
        await_standby("")
        locks.do("lock seafoam after")


def test_the_time_to_acquire(class_path: str, tmp_path: Path, store_format: str) -> None:
    if reason := netns.missing(distant=True):
        pytest.skip(reason)
    network = netns.Network()
    with contextlib.ExitStack() as stack:
        stack.callback(network.down)
        network.up(["application"])
        link = network.add_distant("database", 0)
        with network.entered("database"):
            database = Postgres(stack.enter_context(servers(network.ip("database")))).create()
            set_format(database, store_format)
        with network.entered("application"):
            locks = stack.enter_context(running(Orders(class_path, tmp_path, database), {}))
        for millis in (70, 30, 0):
            link.round_trip_s = millis / 1000
            rounds = [[float(locks.ask(f"time {each}")) for each in PROVIDERS] for _ in range(40)]
            own, jdbc = map(statistics.median, zip(*rounds, strict=True))
            print(f"round trip {millis} ms: seafoam {own:.1f} ms, JDBC provider {jdbc:.1f} ms")
            # The JDBC provider and records take two round trips, and rows take one.
            assert millis == 0 or own < (1 if store_format == "rows" else 1.5) * jdbc
