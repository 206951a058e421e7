"""A job that runs in one process of many, and whose late writes a database refuses.

Configuration: SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md says
what it prints, and what PAUSE_BEFORE is for.
"""

import json
import os
import signal

import psycopg
import seafoam
from seafoam.blocking import Cluster, Tenure

JOB = os.environ["JOB"]
PAUSE_BEFORE = int(os.environ.get("PAUSE_BEFORE", "0"))


def say(event: str, term: int) -> None:
    """Print one event."""
    print(json.dumps({"event": event, "term": term}), flush=True)


def begin(term: int, database: psycopg.Connection) -> int | None:
    """Write the term into the row, then return what the row holds: None if a later term is there.

    From here on the database refuses writes of earlier terms. A row that was read before could
    still be changed by the last leader.
    """
    row = database.execute(
        "UPDATE job SET fence = %s WHERE name = %s AND fence <= %s RETURNING runs",
        (term, JOB, term),
    ).fetchone()
    return None if row is None else int(row[0])


def write(term: int, runs: int, database: psycopg.Connection) -> bool:
    """Write the result of one turn; return whether the row still has the term of this tenure."""
    done = database.execute(
        "UPDATE job SET runs = %s WHERE name = %s AND fence = %s", (runs, JOB, term)
    )
    return done.rowcount == 1


def lead(tenure: Tenure, database: psycopg.Connection) -> None:
    """Count turns in the row for as long as this process leads."""
    say("leads", tenure.term)
    runs = begin(tenure.term, database)
    taken = runs is not None
    writes = 0
    while taken and not tenure.wait_lost(0.05):  # this wait stands for the work of one turn
        writes += 1
        if writes == PAUSE_BEFORE:
            # A full disk, a debugger or a busy host can stop the process at any moment, also here.
            os.kill(os.getpid(), signal.SIGSTOP)
        taken = write(tenure.term, runs + writes, database)
        say("wrote" if taken else "refused", tenure.term)
    say("ends", tenure.term)


def main() -> None:
    """Stand, again and again."""
    with psycopg.connect(autocommit=True) as database, Cluster() as cluster:
        while True:
            with cluster.leadership() as tenure:  # until this node leads
                lead(tenure, database)  # until tenure.wait_lost() or not tenure.held()


if __name__ == "__main__":
    try:
        main()
    except seafoam.SeafoamError as failure:
        raise SystemExit(f"job: {failure}") from None
