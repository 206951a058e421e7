"""The application's own use of its database, with the same role and URL as seafoam."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psycopg

from rig.production.database import Database
from rig.production.history import History, Operation
from stores import POSTGRES, call

QUERY_INTERVAL_S = 0.25
LOGIN_INTERVAL_S = 1.0
LOGIN_TIMEOUT_S = 30


class Application:
    """Records each of its operations in the history."""

    def __init__(self, database: Database, history: History) -> None:
        """Create the application's tables."""
        self.tables = ["seafoam_records"]
        self._database = database
        self._history = history
        database.execute(
            "SET ROLE shop",
            "CREATE TABLE orders (id bigserial PRIMARY KEY)",
            "CREATE TABLE plain_job AS SELECT '' AS holder, now() AS until",
        )

    def _connect(self) -> psycopg.Connection:
        return psycopg.connect(
            self._database.url,
            application_name="shop",
            autocommit=True,
            connect_timeout=LOGIN_TIMEOUT_S,
            prepare_threshold=None,  # for PgBouncer's transaction mode
        )

    @contextlib.contextmanager
    def _recorded(self, kind: str) -> Iterator[None]:
        begin, text = time.monotonic(), None
        try:
            yield
        except (psycopg.Error, ChildProcessError) as error:
            text = " ".join(str(error).split())
        self._history.add(Operation(kind, begin, time.monotonic(), text))

    def keep_querying(self, stopping: threading.Event) -> None:
        """Write on a connection that stays open, like one of a pool."""
        connection = None
        while not stopping.is_set():
            # The wait counts as part of the query, because an outage in it breaks the connection.
            with self._recorded("query"):
                stopping.wait(QUERY_INTERVAL_S)
                if connection is None or connection.closed:
                    connection = self._connect()
                connection.execute("INSERT INTO orders DEFAULT VALUES")
        if connection is not None:
            connection.close()

    def keep_logging_in(self, stopping: threading.Event) -> None:
        """Read on a new connection each time."""
        while not stopping.wait(LOGIN_INTERVAL_S):
            with self._recorded("login"), self._connect() as connection:
                connection.execute("SELECT max(id) FROM orders")

    def fill_pools(self, count: int) -> None:
        """Have this number of connections open together."""
        with contextlib.ExitStack() as stack:
            for _ in range(count):
                with self._recorded("login"):
                    stack.enter_context(self._connect())

    def migrate(self, seconds: float) -> None:
        """Change the schema in a transaction that locks seafoam's table and the plain row."""
        with self._recorded("migration"), self._connect() as connection, connection.transaction():
            connection.execute("SET LOCAL lock_timeout = '20s'")
            connection.execute(f"LOCK TABLE {self.tables[-1]}, plain_job")
            time.sleep(seconds)
            connection.execute("ALTER TABLE orders DROP IF EXISTS note, ADD note text")

    def back_up(self, file: Path, meanwhile: Callable[[], None]) -> None:
        """Dump the database. Like a large dump, keep a snapshot and locks during `meanwhile`."""
        with self._recorded("backup"), self._connect() as connection, connection.transaction():
            connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            connection.execute("SELECT FROM orders, seafoam_records LIMIT 1")
            call(f"{POSTGRES}/pg_dump", "-Fc", "--no-sync", "-f", file, self._database.direct_url)
            meanwhile()

    def restore(self, file: Path) -> None:
        """Replace seafoam's rows with those of a backup."""
        with self._recorded("restore"):
            chosen = [f"--table={table}" for table in self.tables]
            rows = call(f"{POSTGRES}/pg_restore", "-a", *chosen, "-f", "-", file)
            psql = (f"{POSTGRES}/psql", "-X1", "-v", "ON_ERROR_STOP=1", "-f", "-")
            call(
                *psql,
                self._database.direct_url,
                stdin=f"TRUNCATE {', '.join(self.tables)};\n{rows}",
            )
