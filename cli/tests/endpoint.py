"""Requests to endpoints, and a fake one for clusters that are too large or too sick to start."""

import contextlib
import json
import socket
import threading
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from typing import Any

from program import environment

Json = dict[str, Any]


def member(name: str, status: str = "alive", **more: object) -> Json:
    """Return a member as `GET /members` lists it."""
    fields = {"name": name, "status": status, "address": "10.0.0.1:9999", "datacenter": 255}
    return {**fields, "age_millis": 360_000, "ping_millis": 0.3, "tags": {}, **more}


def health(state: str, title: str, detail: str = "", leader: str | None = None) -> Json:
    """Return the judgement in `GET /members`, with one headline."""
    headline = {"check": "members", "state": state, "title": title, "detail": detail}
    return {"state": state, "leader": leader, "headlines": [headline]}


def cluster(*members: Json, **more: Any) -> Json:  # noqa: ANN401
    """Return the answers of the first member by their paths."""
    table = {"local": members[0]["name"], "members": members, "links": {}}
    table |= {"groups": {}, "stuck_groups": {}}
    table |= {"problems": [], "health": health("ok", "All is well"), "is_health_pending": False}
    why = {"since_millis": 12_000, "own_hint": "silent", "witness_hints": ["gone"]}
    return {
        "/members": {**table, **more},
        **{
            f"/members/{each['name']}": {**each, "why": why, "stuck_groups": []} for each in members
        },
    }


def get(address: str, path: str) -> tuple[int, str]:
    """Send a request to the endpoint at host:port or unix:path, and return status and body."""
    is_unix = address.startswith("unix:")
    with contextlib.closing(HTTPConnection("localhost" if is_unix else address)) as connection:
        if is_unix:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(address.removeprefix("unix:"))
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


@contextlib.contextmanager
def in_background(server: TCPServer) -> Iterator[str]:
    """Run a server on a thread during the block, and yield its address."""
    with server:
        threading.Thread(target=server.serve_forever, args=(0.005,)).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


@contextlib.contextmanager
def serving(answers: Json) -> Iterator[dict[str, str]]:
    """Serve answers, and yield the environment in which the command asks for them.

    A path without an answer gets one that never ends.
    """
    has_ended = threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            with contextlib.suppress(ConnectionError):
                if self.path in answers:
                    self.wfile.write(json.dumps(answers[self.path], ensure_ascii=False).encode())
                elif self.path.startswith("/events"):
                    has_ended.wait()
                else:
                    while True:
                        self.wfile.write(b" " * 2**20)

        def log_message(self, *_: object) -> None:
            pass

    with in_background(ThreadingHTTPServer(("127.0.0.1", 0), Handler)) as address:
        try:
            yield environment(SEAFOAM_ADMIN_ADDRESS=address)
        finally:
            has_ended.set()
