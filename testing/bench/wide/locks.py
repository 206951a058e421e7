"""Locks, claims and tasks: in PostgreSQL beside plain SQL, and with voters beside etcd."""

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

import stores
from measure import Bench, Side
from report import Goal
from servers import start_etcd
from team import Cluster, Worker, client_of, start_etcd_clients, together

_SERVER = "pg_postmaster_start_time()"
TABLES = f"""SET ROLE shop;
    CREATE TABLE locks (name text PRIMARY KEY, holder int, until timestamptz, token bigserial);
    CREATE TABLE claims (name text PRIMARY KEY, until timestamptz, is_done bool);
    CREATE TABLE formats (record int PRIMARY KEY, is_rows bool);
    CREATE TABLE headers (id int PRIMARY KEY, server timestamptz, writer xid, recovery timestamptz);
    INSERT INTO formats VALUES (1, true);
    INSERT INTO headers VALUES (1, {_SERVER}, xid(pg_current_xact_id()), 'epoch')"""
_CHECKS = f"""clock_timestamp() < now() + '5 s' AND (SELECT is_rows FROM formats WHERE record = 1)
    AND (SELECT server = {_SERVER} AND writer = xmin AND recovery < now()
        FROM headers WHERE id = 1)"""
"""The least that detects a late write, a change of the format, a failover and a restore."""
_LEASE = "pg_backend_pid(), now() + '30 s'"
_TAKE_OVER = """ON CONFLICT (name) DO UPDATE
    SET holder = excluded.holder, until = excluded.until, token = excluded.token
    WHERE locks.until < now() RETURNING token"""
_RELEASE = "DELETE FROM locks WHERE name = $1 AND holder = pg_backend_pid()"
_CLAIM = "INSERT INTO claims VALUES ($1, now() + '1 h') ON CONFLICT DO NOTHING RETURNING true"
SCRIPTS = {
    "lock": f"INSERT INTO locks VALUES ($1, {_LEASE}) {_TAKE_OVER};{_RELEASE} RETURNING true",
    "checked": f"INSERT INTO locks SELECT $1, {_LEASE} WHERE {_CHECKS} {_TAKE_OVER};"
    f"{_RELEASE} AND {_CHECKS} RETURNING true",
    "claim": _CLAIM,
    "task": f"{_CLAIM};UPDATE claims SET is_done = true WHERE name = $1 RETURNING true",
    "advisory": "SELECT pg_advisory_lock(hashtext($1));SELECT pg_advisory_unlock(hashtext($1))",
    # A row cannot be waited for, so an advisory lock queues the callers.
    "queued": f"INSERT INTO locks SELECT $1, {_LEASE} FROM pg_advisory_lock(1) {_TAKE_OVER};"
    f"{_RELEASE} RETURNING pg_advisory_unlock(1)",
}
"""Prepared statements, each a transaction that takes a name and must return one row."""
LABELS = {"checked": "that row with checks for a failover", "advisory": "advisory lock"}
CALLS = ("lock", "claim", "task")
CONTENDERS = "abc"
ONE_NAME = f"{len(CONTENDERS)} processes"


class Database:
    """A PostgreSQL server, which has a process for each connection."""

    def __init__(self, server: stores.Postgres) -> None:
        """Wrap a running server."""
        self.server = server
        self._times: dict[int, int] = {}

    def cpu(self) -> int:
        """Return the processor time of its processes in nanoseconds, including exited ones."""
        main = self.server.servers.processes[self.server.name].pid
        children = Path(f"/proc/{main}/task/{main}/children").read_text().split()
        for pid in (main, *map(int, children)):
            with contextlib.suppress(OSError):
                self._times[pid] = time.clock_gettime_ns(~pid << 3 | 2)  # as clock_getcpuclockid
        return sum(self._times.values())

    def cluster(self) -> Cluster:
        """Return a cluster that has this arbiter."""
        return Cluster(arbiter=self.server.url("sslmode=disable"))

    def side(self, script: str, clients: list[Worker], operation: str = "sql") -> Side:
        """Return a baseline. The clients run only this script from now on."""
        together(clients, "sql.prepare", list(SCRIPTS).index(script))
        return Side(LABELS.get(script, "a durable row in SQL"), clients, operation, others=[self])

    def client(self, language: str) -> Worker:
        """Start a client."""
        port, password = self.server.port, stores.ENCODED_PASSWORD
        query = f"user=shop&password={password}&sslmode=disable"
        variables = {f"WIDE_SQL_{index}": sql for index, sql in enumerate(SCRIPTS.values())}
        variables |= {"WIDE_JDBC": f"jdbc:postgresql://127.0.0.1:{port}/shop?{query}"}
        variables |= {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGSSLMODE": "disable"}
        variables |= {"PGDATABASE": "shop", "PGUSER": "shop", "PGPASSWORD": stores.PASSWORD}
        return client_of(language, variables)


@contextlib.contextmanager
def _database() -> Iterator[Database]:
    with stores.servers() as servers:
        yield Database(stores.Postgres(servers).create())


def _measure_calls(bench: Bench, language: str, ours: Database, theirs: Database) -> None:
    callers = ours.cluster().start(language, "a")
    clients = [theirs.client(language)]
    for call in CALLS:
        baselines = [theirs.side(call, clients)]
        if call == "lock":
            baselines += [theirs.side(script, [theirs.client(language)]) for script in LABELS]
        own = Side("seafoam", callers, call, others=[ours])
        bench.compare(f"postgres.{call}", Goal(1), own, *baselines)


def _measure_contention(bench: Bench, ours: Database, theirs: Database) -> None:
    own = Side("seafoam", ours.cluster().start("go", CONTENDERS), "contend", others=[ours])
    baselines = [
        theirs.side(script, [theirs.client("go") for _ in CONTENDERS], "sql.contend")
        for script in ("queued", "advisory")
    ]
    bench.compare("postgres.contended", Goal(1, "elapsed"), own, *baselines, size=ONE_NAME)


def measure_postgres(bench: Bench) -> None:
    """Compare with plain SQL. Each side has its own server, so it pays for its own cleanup."""
    languages = bench.languages(*(f"postgres.{call}" for call in CALLS))
    contends = bench.languages("postgres.contended", among=["go"])
    if not languages and not contends:
        return
    with _database() as ours, _database() as theirs:
        theirs.server.ask(TABLES)
        for language in languages:
            with bench.part(f"PostgreSQL in {language}"):
                _measure_calls(bench, language, ours, theirs)
        if contends:
            with bench.part("contention in PostgreSQL"):
                _measure_contention(bench, ours, theirs)


def measure_voters(bench: Bench) -> None:
    """Compare three voters with three etcd servers. All write to disk before they respond."""
    languages = bench.languages("voters.lock")
    contends = bench.languages("voters.contended", among=["go"])
    if not languages and not contends:
        return
    etcd, cluster = start_etcd(), Cluster(["v1", "v2", "v3"])
    voters = cluster.start("c", ["v1", "v2", "v3"])
    clients = start_etcd_clients(len(CONTENDERS))
    for language in languages:
        with bench.part(f"voters in {language}"):
            own = Side("seafoam", cluster.start(language, [language]), "lock", others=voters)
            theirs = Side("etcd from Go", clients[:1], "etcd.lock", others=etcd)
            bench.compare("voters.lock", Goal(2), own, theirs)
    if contends:
        own = Side("seafoam", cluster.start("go", CONTENDERS), "contend", others=voters)
        theirs = Side("etcd from Go", clients, "etcd.contend", others=etcd)
        bench.compare("voters.contended", Goal(1, "elapsed"), own, theirs, size=ONE_NAME)
