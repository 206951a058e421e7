#!/usr/bin/env python3
"""A cluster that does not exist, behind the admin endpoint's interface.

It serves the page from this checkout, so the page can be developed without a build:

    python3 core/src/admin/page/test/mock.py --members 60 --story trouble

`POST /mock/ACTION?name=NAME` changes the cluster: `kill`, `suspect`, `revive`, `tag`, `leaderless`,
`hang` (the program reads no groups), `drop` (ends all event streams), `close` (the node closes),
`rename` (the cluster is another one) and `token` (only `name` is accepted).
"""

import argparse
import contextlib
import json
import queue
import re
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import ClassVar
from urllib.parse import parse_qs, unquote, urlsplit

from cluster import STORIES, Cluster, Json, UnknownNodeError

PAGE = Path(__file__).resolve().parents[1]
TYPES = {
    ".js": "text/javascript",
    ".css": "text/css",
    ".svg": "image/svg+xml",
    ".html": "text/html",
}
# What the endpoint sends too: nothing inline, and nothing from elsewhere.
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)
KEEP_ALIVE_S = 1
_HELD = {
    "holders": [{"name": "db-1", "token": 28771234567890, "since_millis": 754000}],
    "idle": None,
}
_SILENT = "worker-1 has been silent for 3.2 s; its permit expires in 3.8 s"
MAP: Json = {"name": "logins", "entries": 7, "bytes": 1024, "max_bytes": 4096, "copies": ["db-1"]}
LOCK: Json = {
    "name": "migration",
    "holder": "db-3",
    "acquired_millis": None,
    "remaining_millis": 60000,
    "has_lease": True,
    "waiters": 1,
}
TASK: Json = {
    "name": "report",
    "last_run": {"outcome": "done", "started_millis": 0, "member": "db-2", "host": "vm"},
    "missed": 0,
}
WORK: Json = {
    "unanswered": ["worker-1"],
    "failing": [
        {
            "job": "mailer",
            "state": "warning",
            "title": "The job mailer has failed on db-2",
            "detail": 'It failed 3 s ago on db-2: "<img src=x>".',
            "fix": "Correct the cause.",
            "members": [],
        }
    ],
    "jobs": [{"name": "mailer", **_HELD}],
    "groups": [
        {
            "name": "feeds",
            "is_exclusive": True,
            "key_count": 300,
            "idle_count": 1,
            "duplicate_count": 0,
            "workers": [
                {"name": "db-1", "state": "ready", "held_count": 299},
                {"name": "db-2", "state": "paused", "held_count": 0},
            ],
            "keys": [
                {"key": "<img src=x>", "holders": [], "idle": {"message": _SILENT}},
                *({"key": f"feed-{number}", **_HELD} for number in range(299)),
            ],
        }
    ],
}


def work(limit: int) -> Json:
    """Answer GET /work."""
    groups = [{**group, "keys": group["keys"][:limit]} for group in WORK["groups"]]
    return {**WORK, "groups": groups}


class RefusedError(Exception):
    """A request that gets an error as its answer."""

    def __init__(self, status: int, code: str, message: str) -> None:
        """Keep what the answer needs."""
        super().__init__(message)
        self.status = status
        self.code = code


class Handler(BaseHTTPRequestHandler):
    """Answers the requests of `admin-api`, as far as the page makes them."""

    protocol_version = "HTTP/1.1"
    cluster: ClassVar[Cluster]
    token: ClassVar[str]

    def log_message(self, format: str, *args: object) -> None:
        """Stay silent."""

    def answer(self, body: bytes, kind: str = "application/json", status: int = 200) -> None:
        """Send a complete answer."""
        self.send_response(status)
        self.send_header("Content-Type", f"{kind}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Security-Policy", POLICY)
        self.send_header("X-Content-Type-Options", "nosniff")
        self.end_headers()
        with contextlib.suppress(OSError):  # The page has gone.
            self.wfile.write(body)

    def handle_request(self) -> None:
        """Answer a request of any method."""
        url = urlsplit(self.path)
        query = {key: values[0] for key, values in parse_qs(url.query).items()}
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        try:
            if self.command == "GET" and self.serve_file(url.path):
                return
            if url.path.startswith("/mock/"):
                self.control(url.path.removeprefix("/mock/"), query.get("name", ""))
                self.answer(b"{}")
                return
            self.check_token()
            if url.path == "/events":
                self.stream()
                return
            self.answer(json.dumps(self.route(url.path, query, body)).encode())
        except RefusedError as error:
            said = {"error": {"code": error.code, "message": str(error)}}
            self.answer(json.dumps(said).encode(), status=error.status)
        except UnknownNodeError as error:
            said = {"error": {"code": "unknown_node", "message": f"No node is named {error}"}}
            self.answer(json.dumps(said).encode(), status=404)

    do_GET = do_POST = do_PATCH = handle_request  # noqa: N815 (names of the base class)

    def check_token(self) -> None:
        """Refuse a request without the token."""
        if self.cluster.is_closed:
            raise RefusedError(503, "closed", "the cluster was closed")
        if self.token and self.headers.get("Authorization") != f"Bearer {self.token}":
            raise RefusedError(
                401, "unauthorized", "send the token as `Authorization: Bearer TOKEN`"
            )

    def serve_file(self, path: str) -> bool:
        """Serve the page and its files."""
        if path == "/":
            name = "index.html"
        elif found := re.fullmatch(r"/page/([a-z]+\.(?:js|css|svg))", path):
            name = found[1]
        else:
            return False
        file = PAGE / name
        if not file.is_file():
            raise RefusedError(404, "not_found", f"There is no {path}")
        self.answer(file.read_bytes(), TYPES[file.suffix])
        return True

    def control(self, action: str, name: str) -> None:
        """Change the cluster as its stories do."""
        if action == "token":
            type(self).token = name
        else:
            self.cluster.play(action, name)

    def route(self, path: str, query: dict[str, str], body: bytes) -> Json | list[Json]:
        """Answer a request in JSON."""
        cluster, asked = self.cluster, f"{self.command} {path}"
        if found := re.fullmatch(r"(GET|POST) /members/([^/]+)(?:/(ping|send|forget))?", asked):
            member = cluster.member(unquote(found[2]))
            if found[3] == "forget":
                return cluster.forget(member["name"])
            if found[3] == "ping":
                if member["status"] == "dead":
                    raise RefusedError(504, "timeout", f"{member['name']} did not answer in time")
                return {"millis": 0.31}
            stuck = cluster.stuck.get(member["name"], [])
            return {} if found[3] else {**member, "why": cluster.why(member), "stuck_groups": stuck}
        if asked == "POST /broadcast":
            return cluster.broadcast(body.decode(), "receipt" in query)
        if asked == "PATCH /tags":
            return cluster.change_tags(json.loads(body))
        if asked == "POST /leader/transfer":
            cluster.play("lead", query["to"])
            return {}
        if asked == "POST /leader/resign":
            cluster.play("lead", "")
            return {}
        answers: dict[str, Callable[[], Json | list[Json]]] = {
            "GET /members": cluster.members,
            "GET /status": cluster.health,
            "GET /leader": cluster.leader,
            "GET /quorum": cluster.quorum,
            "GET /config": cluster.config,
            "GET /keys": cluster.keys,
            "GET /work": lambda: work(int(query["limit"])),
            "GET /tasks": lambda: [TASK],
            "GET /locks": lambda: [LOCK],
            "GET /maps": lambda: [MAP],
            "GET /tags": lambda: dict(cluster.nodes[cluster.local]["tags"]),
        }
        if asked not in answers:
            raise RefusedError(404, "not_found", f"There is no {path}")
        return answers[asked]()

    def stream(self) -> None:
        """Send the present state and every later event, until the cluster ends the stream."""
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Connection", "close")
        self.end_headers()
        self.close_connection = True
        events = self.cluster.subscribe()
        try:
            while True:
                try:
                    event = events.get(timeout=KEEP_ALIVE_S)
                except queue.Empty:
                    self.wfile.write(b": keep-alive\n\n")
                    continue
                if event is None:
                    return
                text = f"event: {event['kind']}\ndata: {json.dumps(event)}\n\n"
                self.wfile.write(text.encode())
        except OSError:
            return  # The page has gone.
        finally:
            self.cluster.unsubscribe(events)


def main() -> None:
    """Serve one cluster until the process ends."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--port", type=int, default=7373)
    parser.add_argument("--members", type=int, default=60)
    parser.add_argument("--datacenters", type=int, default=3, help="0: members without one")
    parser.add_argument("--story", choices=sorted(STORIES), default="calm")
    parser.add_argument("--token", default="")
    arguments = parser.parse_args()
    Handler.cluster = Cluster(arguments.members, arguments.datacenters)
    Handler.token = arguments.token
    server = ThreadingHTTPServer(("127.0.0.1", arguments.port), Handler)
    server.daemon_threads = True
    story = threading.Thread(target=STORIES[arguments.story], args=(Handler.cluster,), daemon=True)
    story.start()
    # Stories that begin with a state have it before the first page asks.
    time.sleep(0.1)
    print(f"http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
