"""The standard of the production rig: a job as one row of SQL, with seafoam's lease."""

import contextlib
import secrets
import threading
import time
from collections.abc import Callable, Iterator

import psycopg

RENEW = """UPDATE plain_job SET holder = %(holder)s, until = now() + %(lease)s * interval '1s'
    WHERE holder = %(holder)s OR until < now()"""
RELEASE = "UPDATE plain_job SET until = now() WHERE holder = %(holder)s"


@contextlib.contextmanager
def competing(url: str, lease_s: float) -> Iterator[Callable[[], bool]]:
    """Compete for the row during a block. Yield a function that returns whether it is held."""
    values, stopping = {"holder": secrets.token_hex(8), "lease": lease_s}, threading.Event()
    held_until = 0.0

    def compete() -> None:
        nonlocal held_until
        while not stopping.wait(lease_s / 5):
            with (
                contextlib.suppress(psycopg.Error),
                psycopg.connect(
                    url,
                    autocommit=True,
                    prepare_threshold=None,  # for PgBouncer's transaction mode
                    connect_timeout=round(2 * lease_s),
                    tcp_user_timeout=round(lease_s * 1000),
                ) as connection,
            ):
                while not stopping.is_set():
                    end = time.monotonic() + lease_s * 4 / 5
                    held_until = end if connection.execute(RENEW, values).rowcount else 0
                    stopping.wait(lease_s / 5)
                connection.execute(RELEASE, values)

    thread = threading.Thread(target=compete, daemon=True)
    thread.start()
    try:
        yield lambda: time.monotonic() < held_until
    finally:
        stopping.set()
        thread.join(lease_s)
