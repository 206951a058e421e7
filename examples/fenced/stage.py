"""What the checks of these programs share: a database, a lighthouse, and a report."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seafoam.blocking import Cluster

from harness import free_port, store_directory, until
from stores import POSTGRES, call, servers, succeeds

HERE = Path(__file__).resolve().parent
# Far more than anything takes on a busy machine.
SECONDS = 30.0
LEASE_MILLIS = 1000


@dataclass(frozen=True)
class Database:
    """A database of a PostgreSQL server at a socket in a folder."""

    folder: Path
    name: str = "postgres"

    @property
    def environment(self) -> dict[str, str]:
        """Return what libpq and its like read."""
        return {"PGHOST": str(self.folder), "PGUSER": "postgres", "PGDATABASE": self.name}

    def ask(self, sql: str) -> str:
        """Run statements, and return what the last one selects."""
        done = subprocess.run(
            [f"{POSTGRES}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", sql],
            env={**os.environ, **self.environment},
            capture_output=True,
            text=True,
            check=False,
            timeout=2 * SECONDS,
        )
        assert done.returncode == 0, done.stderr.strip()
        return done.stdout.strip()


@contextmanager
def database() -> Iterator[Database]:
    """Make a database with the tables of the examples, and take it away again."""
    with servers() as running:
        folder = running.directory
        initdb = (f"{POSTGRES}/initdb", "-D", "data", "-A", "trust", "-U", "postgres", "--no-sync")
        call(*initdb, "--encoding=UTF8", cwd=folder)
        # Nobody but this folder's readers reaches it, and nothing of it is worth a sync.
        options = ["-D", "data", "-k", str(folder), "-c", "listen_addresses=", "-c", "fsync=off"]
        running.start("postgres", [f"{POSTGRES}/postgres", *options], rejects_root=True)
        until("PostgreSQL is ready", lambda: succeeds(f"{POSTGRES}/pg_isready", "--host", folder))
        store = Database(folder)
        store.ask((HERE / "schema.sql").read_text(encoding="utf-8"))
        yield store


@contextmanager
def lighthouse(name: str, *, leads: bool) -> Iterator[dict[str, str]]:
    """Run the lighthouse of a cluster; yield the environment of the processes that join it.

    It votes. It leads, or leaves that to the others.
    """
    port = free_port()
    common: dict[str, Any] = {
        "cluster_name": f"fenced-{name}-{os.getpid()}",
        "lighthouses": f"127.0.0.1:{port}",
        "leader_lease_millis": str(LEASE_MILLIS),
        "multicast_enabled": "false",
        "log_level": "error",
        "store_dir": store_directory(),
    }
    environment = {f"SEAFOAM_{key.upper()}": value for key, value in common.items()}
    environment |= {"SEAFOAM_LISTEN_PORT": "0", "SEAFOAM_LEADER_ELIGIBLE": str(not leads).lower()}
    with Cluster(**common, listen_port=port, leader_eligible=leads):
        yield environment


def commands(program: str, built: Path) -> dict[str, list[str]]:
    """Return how to run a program in each language."""
    return {
        "python": [sys.executable, str(HERE / "python" / f"{program}.py")],
        "node": ["node", str(HERE / "node" / f"{program}.mjs")],
        **{language: [str(built / f"{program}-{language}")] for language in ("go", "c", "cpp")},
    }


def run(stories: Callable[[Database], Mapping[str, Callable[[], str]]], skipped: int) -> int:
    """Play all stories at once at one database, and count: passed, failed, skipped."""
    failed = 0
    for _ in range(skipped):
        print("SKIP: the compiler or the database driver of a language is not installed")
    if POSTGRES is None:
        print("SKIP: PostgreSQL is not installed (make setup does it where it may)")
        print(f"0 passed, 0 failed, {skipped + 1} skipped")
        return 0
    with database() as store, ThreadPoolExecutor(16) as pool:
        turns = {name: pool.submit(story) for name, story in stories(store).items()}
        for name, turn in turns.items():
            try:
                print(f"{name:7} {turn.result()}")
            except (AssertionError, OSError, subprocess.SubprocessError) as error:
                failed += 1
                print(f"{name:7} FAILED: {error}")
    print(f"{len(turns) - failed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else 0
