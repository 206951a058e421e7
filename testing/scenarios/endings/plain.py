"""The plain alternative: an advisory lock of PostgreSQL, and a row for a task that is complete.

As a program, it is a holder with the usual arguments. The driver imports it for the successor.
"""

import contextlib
import os
import signal
import sys
import threading
import time
import traceback
from pathlib import Path

SCHEMA = "CREATE TABLE plain_tasks (name text PRIMARY KEY)"
RETRY_S = 1


def connect(url):
    import psycopg  # slow to import, and only the slow tests need it

    return psycopg.connect(url, autocommit=True)


def end_sessions(url, application_name):
    with connect(url) as connection:
        query = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = %s"
        connection.execute(query, [application_name])


class Advisory:
    """Runs the work of one name. Its function returns whether the work is complete."""

    def __init__(self, url, name):
        self.url, self.name = url, name
        self.stopping = threading.Event()

    def once(self, kind, work):
        """Wait for the lock, and call `work` with a function that returns whether to continue."""
        with connect(self.url) as connection:

            def is_held():
                with contextlib.suppress(connection.Error):
                    return bool(connection.execute("SELECT 1")) and not self.stopping.is_set()
                return False

            name = [self.name]
            connection.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", name)
            if connection.execute("SELECT FROM plain_tasks WHERE name = %s", name).rowcount:
                return True
            is_complete = work(is_held)
            if is_complete and kind == "task":
                connection.execute("INSERT INTO plain_tasks VALUES (%s)", name)
            return is_complete

    def run(self, kind, work):
        """Run a lock's block once, a task until it is complete, and a job until the stop."""
        while True:
            is_complete = False
            try:
                is_complete = self.once(kind, work)
            except BaseException:  # noqa: BLE001 - a supervisor retries after anything
                traceback.print_exc()
            if kind == "lock" or (kind == "task" and is_complete) or self.stopping.wait(RETRY_S):
                return


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main(ending, cue, _scheduled_millis, kind, _lease_millis):
    advisory = Advisory(os.environ["PLAIN_URL"], os.environ["PLAIN_NAME"])
    first_run = threading.Lock()

    def wait_until(condition):
        while not condition():
            time.sleep(0.05)

    def work(is_held):
        say("begin")
        match ending if first_run.acquire(blocking=False) else "again":
            case "return" | "ignore":
                wait_until(Path(cue).exists)
            case "fail" | "throw" | "exit":
                wait_until(Path(cue).exists)
                say("quit")
                raise {"fail": RuntimeError, "throw": BaseException, "exit": SystemExit}[ending]
            case "heed":
                wait_until(lambda: Path(cue).exists() or not is_held())
                if Path(cue).exists():
                    advisory.stopping.set()
                say("quit")
                return False
            case "listen":
                advisory.stopping.wait()
            case "hang":
                threading.Event().wait()
        say("done")
        return True

    def call():
        advisory.run(kind, work)
        say("returned")

    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    callers = [threading.Thread(target=call, daemon=True) for _ in range(1 + (kind == "twins"))]
    for caller in callers:
        caller.start()
    signal.sigwait([signal.SIGTERM])
    say("leaving")
    advisory.stopping.set()
    say("closed")
    if ending == "hang":
        wait_until(Path(cue).exists)
    else:
        for caller in callers:
            caller.join()


if __name__ == "__main__":
    main(*sys.argv[1:])
