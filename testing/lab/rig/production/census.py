"""Counts the connections of each node at the server, which also sees the abandoned ones."""

import contextlib
import threading
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import psycopg

from rig.production.database import Database
from rig.production.history import Connections, History

INTERVAL_S = 0.2
DIRECT = """
SELECT pid, host(client_addr), client_port, extract(epoch FROM backend_start)::float8
FROM pg_stat_activity WHERE usename = 'shop'
"""
# PgBouncer appends the client's address to the name. Its idle connections belong to no client.
POOLED = """
SELECT pid, substring(application_name FROM ' - ([0-9.]+):'),
    substring(application_name FROM ':([0-9]+)$')::int, extract(epoch FROM xact_start)::float8
FROM pg_stat_activity WHERE usename = 'shop' AND xact_start IS NOT NULL
"""
OF_SEAFOAM = " AND application_name LIKE 'seafoam%'"


def has_port(pid: int, port: int) -> bool:
    """Return whether a process has a TCP socket with this local port."""
    directory, files = Path(f"/proc/{pid}"), set[str]()
    with contextlib.suppress(OSError):  # the process has exited
        for descriptor in (directory / "fd").iterdir():
            with contextlib.suppress(OSError):  # it has closed this one
                files.add(descriptor.readlink().name)
        rows = map(str.split, (directory / "net" / "tcp").read_text().splitlines())
        return any(
            row[1].endswith(f":{port:04X}") and f"socket:[{row[9]}]" in files for row in rows
        )
    return False


def keep_counting(
    database: Database,
    history: History,
    owner: Callable[[str, int, float], str],
    stopping: threading.Event,
) -> None:
    """Record each change. `owner` returns the process that had an address at a Unix time."""
    query = (POOLED if database.is_pooled else DIRECT) + OF_SEAFOAM
    counts, earlier = Counter[str](), dict[tuple[int, str, int, float], str]()
    while not stopping.wait(INTERVAL_S):
        with contextlib.suppress(psycopg.OperationalError), database.connect() as connection:
            while not stopping.wait(INTERVAL_S):
                rows = connection.execute(query)
                owners = {row: earlier.get(row) or owner(*row[1:]) for row in rows}
                # A backend needs a moment to exit, so it counts only if two samples have it.
                lasting = Counter(owners[row] for row in owners.keys() & earlier)
                for process in counts | lasting:
                    if lasting[process] != counts[process]:
                        history.add(Connections(process, lasting[process], time.monotonic()))
                counts, earlier = lasting, owners
