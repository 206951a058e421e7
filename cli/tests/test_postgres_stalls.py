"""Nodes that vanish in the middle of a request, while a pooler keeps their session open."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest
from fleet import Agents
from test_postgres_neighbours import leading

from harness import Process, until
from stores import POSTGRES, Postgres, find, servers

pytestmark = pytest.mark.skipif(
    POSTGRES is None or not find("pgbouncer"), reason="PostgreSQL or PgBouncer is not installed"
)

SYNC = b"S\0\0\0\4"
WAITING = "SELECT query FROM pg_stat_activity WHERE state = 'active' AND wait_event = 'ClientRead'"
STALLED = f"{WAITING} AND application_name = 'seafoam' AND query_start < now() - interval '1s'"


@contextlib.contextmanager
def lossy_link(port: int, lost: list[bytes]) -> Iterator[str]:
    """Yield the address of a link that loses the end of each request with all of these texts."""
    is_over = threading.Event()

    class Link(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
                onward = {self.request: far, far: self.request}
                while data := (source := select.select(list(onward), [], [])[0][0]).recv(1 << 20):
                    if lost and all(text in data for text in lost) and data.endswith(SYNC):
                        far.sendall(data.removesuffix(SYNC))
                        is_over.wait()
                        return
                    onward[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Link) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            is_over.set()
            server.shutdown()


@pytest.mark.parametrize(
    "statement", [b"INSERT INTO", pytest.param(b"LEFT JOIN", marks=pytest.mark.slow)]
)
def test_another_node_ends_the_session(made: Agents, statement: bytes) -> None:
    with contextlib.ExitStack() as stack:
        postgres = Postgres(stack.enter_context(servers())).create()
        pooled = postgres.pooler("default_pool_size = 50\n")
        lost: list[bytes] = []
        address = stack.enter_context(lossy_link(urlsplit(pooled).port or 0, lost))
        north = leading(made, postgres.url("", hosts=address))
        upload = ("-c", "CREATE TABLE orders (id int)", "-c", "COPY orders FROM STDIN")
        stack.enter_context(Process([f"{POSTGRES}/psql", postgres.url(""), *upload]))
        until("the application waits too", lambda: "COPY" in postgres.ask(WAITING))

        lost += [statement, b"leader"]
        postgres.ask("UPDATE seafoam_records SET value = value")  # a leader reads after a conflict
        until("a request stalls", lambda: postgres.ask(STALLED))
        north.kill()
        leading(made, pooled, "south")
        postgres.ask("SET lock_timeout = '50s'; ALTER TABLE seafoam_records ADD note text")
        until("the warning", lambda: "for a lost node" in made.log("south"))
        assert "COPY" in postgres.ask(WAITING)
