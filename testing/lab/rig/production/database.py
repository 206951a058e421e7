"""PostgreSQL as a managed service: one endpoint, a synchronous standby and default limits."""

import shutil
from typing import Any

import psycopg

from harness import until
from stores import Postgres, Servers, call

ENDPOINT_PORT = 5432


class Database:
    """The servers. The thread that starts one must have entered the host of the store."""

    def __init__(self, servers: Servers, *, is_pooled: bool) -> None:
        """Start the primary, the standby, and optionally PgBouncer."""
        self.is_pooled = is_pooled
        self.primary = Postgres(servers).create()
        self._standbys = 0
        # Only processes crash here, so the page cache loses nothing.
        self.execute("ALTER SYSTEM SET fsync = off")
        self.execute(
            "ALTER SYSTEM SET wal_retrieve_retry_interval = 500", "SELECT pg_reload_conf()"
        )
        self._route()
        self.add_standby()
        endpoint = Postgres(servers, port=ENDPOINT_PORT)
        self.direct_url = self.url = endpoint.url()
        if is_pooled:
            settings = "application_name_add_host = 1\nserver_login_retry = 0.2\n"
            self.url = endpoint.pooler(settings).partition("?")[0]  # libpq rejects the parameter
            log = servers.directory / "pooler.log"
            until("PgBouncer listens", lambda: "process up" in log.read_text())

    def connect(self) -> psycopg.Connection:
        """Log in to the primary as the administrator, who is exempt from delay and limit."""
        host, port = str(self.primary.servers.directory), self.primary.port
        return psycopg.connect(
            host=host,
            port=port,
            user="admin",
            dbname="shop",
            client_encoding="UTF8",
            autocommit=True,
        )

    def execute(self, *statements: str) -> list[tuple[Any, ...]]:
        """Run statements as the administrator, and return the rows of the last one."""
        with self.connect() as connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def limit_connections(self, count: int) -> None:
        """Set the limit that the application and seafoam share. -1 leaves the server's."""
        self.execute(f"ALTER ROLE shop CONNECTION LIMIT {count}")

    def replicate(self, *, synchronously: bool) -> None:
        """Set whether a commit waits for the standby."""
        names, state = ("*", "sync") if synchronously else ("", "async")
        setting = f"ALTER SYSTEM SET synchronous_standby_names = '{names}'"
        self.execute(setting, "SELECT pg_reload_conf()")
        query = f"SELECT 1 FROM pg_stat_replication WHERE sync_state = '{state}'"
        until(f"the standby is {state}", lambda: self.execute(query))

    def add_standby(self) -> None:
        """Copy the primary."""
        self._standbys += 1
        self.standby = self.primary.replica(f"postgres-{self._standbys}")
        self.replicate(synchronously=True)

    def promote(self) -> None:
        """Move the endpoint from the stopped primary to the standby, and promote that."""
        shutil.rmtree(self.primary.servers.directory / self.primary.name)
        self.primary = self.standby
        self._route()
        self.execute("SELECT pg_promote()")

    def _route(self) -> None:
        target = f"{self.primary.servers.ip}:{self.primary.port}"
        rule = f"tcp dport {ENDPOINT_PORT} dnat to {target}"
        chains = "".join(
            f"chain {hook} {{ type nat hook {hook} priority -100; {rule}; }}\n"
            for hook in ("prerouting", "output")
        )
        table = "table ip endpoint"
        call("nft", "-f", "-", stdin=f"{table}\ndelete {table}\n{table} {{\n{chains}}}\n")
