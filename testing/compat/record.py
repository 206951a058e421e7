"""Adds the samples that the last release writes to `stored`. Existing samples stay as they are.

`stored/README.md` has the command, and describes the results.
"""

import json
import re
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from members import Fleet
from releases import LAST
from samples import RECORDS_ONLY, SHOP, STORED, VOTER
from stores import POSTGRES, Kubernetes, Postgres, call, servers

CLAIMS = 20
LOCK_SECONDS = 30 * 86_400


def work(sample: Path, **settings: str) -> None:
    """Let a node of the release store one thing of each kind. Save its numbers for the sample."""
    scheduled = int(time.time())
    own = {**SHOP, "listen_port": "9999", **settings}
    with Fleet(Path(), Path()) as fleet:
        node = fleet.start_python("a", "tasks.py", LAST.packages(), **own)
        won = [node.ask("claim", f"'stored {number}'") for number in range(CLAIMS)]
        assert won == ["True"] * CLAIMS
        assert node.ask("task", f"report {scheduled}") == "1"
        facts = {
            "scheduled": scheduled,
            "claims_won": CLAIMS,
            "term": int(node.ask("lead")),
            "job_token": int(node.ask("lead", "mailer")),
            "lock_token": int(node.ask("lock", f"migrate {LOCK_SECONDS}")),
            "map_version": int(node.ask("set", "price")),
        }
        node.leave()
    sample.with_suffix(".json").write_text(json.dumps(facts, indent=1) + "\n")


def postgres_records(sample: Path) -> None:
    """Write a dump of a database in which nodes cannot create the table of rows."""
    postgres_map(sample, RECORDS_ONLY)


def postgres_map(sample: Path, preparation: str = "SELECT") -> None:
    """Write a dump without comments and session settings, which vary with the server's version."""
    with servers() as running:
        postgres = Postgres(running).create()
        postgres.ask(preparation)
        work(sample, arbiter=postgres.url())
        dump = call(f"{POSTGRES}/pg_dump", "--no-owner", "--no-privileges", postgres.url())
    sample.write_text(re.sub(r"(?m)^(--.*|SET .*|\\(un)?restrict .*|)\n", "", dump + "\n"))


def kubernetes(sample: Path) -> None:
    """Write the Leases as a real API server returns them, one in each line."""
    with servers() as running:
        server = Kubernetes(running).create()
        work(sample, arbiter=server.url())
        listed = json.loads(server.kubectl("get", "leases", "-ojson", "--show-managed-fields"))
    sample.write_text("[\n" + ",\n".join(map(json.dumps, listed["items"])) + "\n]\n")


def voter(sample: Path) -> None:
    """Write the `state_dir` of a sole voter."""
    work(sample, state_dir=str(sample), **VOTER)


@contextmanager
def archived(sample: Path) -> Iterator[str]:
    """Yield a directory, and then pack it. Git would lose its hard links and empty directories."""
    with tempfile.TemporaryDirectory() as directory:
        yield directory
        with tarfile.open(sample, "w:gz") as archive:
            archive.add(directory, ".")


def machine_map(sample: Path) -> None:
    """Write the `store_dir` of a node without voters or an arbiter."""
    with archived(sample) as directory:
        work(sample, store_dir=directory)


def once(sample: Path) -> None:
    """Write the directory of `seafoam once` on one machine."""
    facts = {"scheduled": int(time.time())}
    task = ("--task", f"--at={facts['scheduled']}")
    runs = [
        (("backup",), "exit 0", 0),
        (("broken",), "exit 3", 3),
        (("crashed",), "kill -9 $PPID", -9),
        ((*task, "report"), "exit 0", 0),
        ((*task, "broken-report"), "exit 3", 3),
    ]
    with archived(sample) as home:
        settings = ("--arbiter=none", "--cluster-name=seafoam")
        command = ("env", f"XDG_STATE_HOME={home}", LAST.command(), "once", *settings)
        for words, script, status in runs:
            assert subprocess.call([*command, *words, "--", "sh", "-c", script]) == status
    sample.with_suffix(".json").write_text(json.dumps(facts, indent=1) + "\n")


WRITERS = {
    "postgres-map.sql": postgres_map,
    "postgres-records.sql": postgres_records,
    "kubernetes.leases": kubernetes,
    "voter": voter,
    "machine-map.tgz": machine_map,
    "once.tgz": once,
}

if __name__ == "__main__":
    if socket.gethostname() != "example":
        sys.exit("the samples contain the host's name, so it must be `example`")
    directory = STORED / LAST.commit[:7]
    directory.mkdir(exist_ok=True)
    for name, write in WRITERS.items():
        if not (directory / name).exists():
            write(directory / name)
