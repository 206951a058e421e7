"""Restores copies of the samples in `stored`, for processes whose clock the test chooses."""

import base64
import json
import shutil
import ssl
import tarfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from unittest import mock
from uuid import uuid4

from harness import free_port
from stores import ENVIRONMENT, POSTGRES, Postgres, Servers, call, servers

STORED = Path(__file__).with_name("stored")
SHOP = {"cluster_name": "shop", "keys": base64.b64encode(bytes(range(32))).decode()}
"""The settings of the cluster that has written the samples."""
VOTER = {
    "lighthouses": "a=127.0.5.6:21001",
    "listen_ip": "127.0.5.6",
    "listen_port": "21001",
    "job_leases": "true",
}
"""The further settings of the sample `voter`."""
RECORDS_ONLY = (
    "ALTER DATABASE shop OWNER TO admin; REVOKE CREATE ON SCHEMA public FROM PUBLIC;"
    "CREATE TABLE seafoam_records (cluster text NOT NULL, name text NOT NULL,"
    " value text NOT NULL, written text NOT NULL, PRIMARY KEY (cluster, name));"
    "GRANT SELECT, INSERT, UPDATE ON seafoam_records TO shop"
)
"""Prepares a database for the format *records*."""

Lease = dict[str, Any]


@dataclass(frozen=True)
class Clock:
    """A wall clock for child processes: `clock.c`, and its distance from the monotonic clock."""

    library: Path
    offset: int

    @classmethod
    def showing(cls, seconds: int, library: Path) -> Clock:
        """Return a clock that shows this time now, and keeps running."""
        return cls(library, seconds - int(time.monotonic()))

    def now(self) -> float:
        """Return the seconds since 1970."""
        return time.monotonic() + self.offset

    def variables(self) -> dict[str, str]:
        """Return the environment of a process that has this clock."""
        return {"LD_PRELOAD": str(self.library), "CLOCK_OFFSET": str(self.offset)}


def facts(sample: Path) -> dict[str, int]:
    """Return the numbers that the release has reported while it wrote a sample."""
    return dict(json.loads(sample.with_suffix(".json").read_text()))


def identity(sample: Path) -> dict[str, str]:
    """Return the name and the keys with which today's build opens a sample."""
    differences = {"machine.tgz": {"keys": ""}, "machine-key.tgz": {"cluster_name": "seafoam"}}
    return SHOP | differences.get(sample.name, {})


def copy(sample: Path, directory: Path) -> Path:
    """Copy the files of a directory or an archive into a directory, and return that."""
    if sample.is_dir():
        return shutil.copytree(sample, directory, dirs_exist_ok=True)
    with tarfile.open(sample) as archive:
        archive.extractall(directory)
    return directory


@contextmanager
def restored(sample: Path, clock: Clock) -> Iterator[dict[str, str]]:
    """Serve a copy of a sample, and yield the settings of its node."""
    # The servers get the clock too, and so do the dates in their certificates.
    with mock.patch.dict(ENVIRONMENT, clock.variables()), servers() as running:
        if sample.suffix == ".sql":
            postgres = Postgres(running).create()
            call(f"{POSTGRES}/psql", "-Xq", "-vON_ERROR_STOP=1", "-f", sample, postgres.url())
            yield {**SHOP, "arbiter": postgres.url()}
        elif sample.suffix == ".leases":
            with _serving_leases(json.loads(sample.read_text()), running, clock) as url:
                yield {**SHOP, "arbiter": url}
        elif sample.suffix == ".tgz":
            yield {**identity(sample), "store_dir": str(copy(sample, running.directory / "store"))}
        else:
            state = copy(sample, running.directory / "state")
            yield {**SHOP, **(VOTER if sample.name == "voter" else {}), "state_dir": str(state)}


@contextmanager
def _serving_leases(stored: list[Lease], running: Servers, clock: Clock) -> Iterator[str]:
    """Stand in for the API server of Kubernetes, and yield a value for `arbiter`.

    Nodes judge expiry by the server's header `Date`. The real server cannot get another clock,
    because Go does not read the time through the C library.
    """
    leases = {lease["metadata"]["name"]: lease for lease in stored}
    writing = threading.Lock()

    def swap(lease: Lease) -> bool:
        metadata = lease["metadata"]
        with writing:
            before = leases.get(metadata["name"], {}).get("metadata", {})
            if any(metadata.get(key) != before.get(key) for key in ("uid", "resourceVersion")):
                return False
            metadata["uid"] = before.get("uid", str(uuid4()))
            metadata["resourceVersion"] = str(int(before.get("resourceVersion", 0)) + 1)
            leases[metadata["name"]] = lease
        return True

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            lease = leases.get(self.path.rpartition("/")[2])
            self.respond(HTTPStatus.OK if lease else HTTPStatus.NOT_FOUND, lease or {})

        def do_PUT(self) -> None:
            lease = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.respond(HTTPStatus.OK if swap(lease) else HTTPStatus.CONFLICT, lease)

        def do_POST(self) -> None:
            self.do_PUT()

        def respond(self, status: HTTPStatus, lease: Lease) -> None:
            body = json.dumps(lease).encode()
            self.send_response_only(status)
            self.send_header("Date", self.date_time_string(clock.now()))
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    account, port = running.directory, free_port()
    (account / "token").write_text("token")
    (account / "namespace").write_text("shop")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(account / "server.crt", account / "server.key")
    with ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"kubernetes://127.0.0.1:{port}?account={account}"
        finally:
            server.shutdown()
