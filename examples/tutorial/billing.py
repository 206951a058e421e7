"""Issues numbered invoices in one process at a time."""

import logging
import os
import signal
import sys
import time

import psycopg
from seafoam.blocking import Cluster, Run

# snippet
BEGIN = "UPDATE invoices SET fence = %(token)s WHERE fence <= %(token)s RETURNING last_number"
WRITE = "UPDATE invoices SET last_number = %(number)s WHERE fence = %(token)s"


def issue_invoices(run: Run) -> None:
    """Work for as long as this process has the job."""
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as database:
        row = database.execute(BEGIN, {"token": run.token}).fetchone()
        if row is None:
            return  # a successor has begun already
        number = row[0]
        while run.held():
            number += 1
            time.sleep(1)  # stands for the work
            if database.execute(WRITE, {"number": number, "token": run.token}).rowcount == 0:
                print(f"invoice {number} was rejected: another process has the job", flush=True)
                return
            print(f"issued invoice {number}", flush=True)


def main() -> None:
    """Take part in the job. SIGTERM ends the block, which hands the job over."""
    logging.basicConfig(level=logging.INFO, format="%(message)s")  # shows who joins and dies
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with Cluster() as cluster, cluster.run_as_leader(issue_invoices, job="billing"):
        while True:
            time.sleep(60)  # stands for the rest of the application


# end
main()
