"""The job with a mistake: it reads the row before its term is in there.

The check needs to see that this loses an update. Do not copy it.
"""

import job
import psycopg


def begin(term: int, database: psycopg.Connection) -> int | None:
    """Read the row, which the last leader may still change."""
    del term  # it comes with the first write, which is too late
    row = database.execute("SELECT runs FROM job WHERE name = %s", (job.JOB,)).fetchone()
    return None if row is None else int(row[0])


def write(term: int, runs: int, database: psycopg.Connection) -> bool:
    """Write the term together with the result, which is too late."""
    done = database.execute(
        "UPDATE job SET fence = %s, runs = %s WHERE name = %s AND fence <= %s",
        (term, runs, job.JOB, term),
    )
    return done.rowcount == 1


job.begin, job.write = begin, write
job.main()
