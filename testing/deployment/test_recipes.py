"""Runs each server of docs/reference/map-adapters.md through deployments and failures.

With `-rP`, pytest shows the times after each event, beside those with Redis.
"""

import contextlib
import os
import re
import secrets
import sys
import time
from http.client import HTTPConnection, HTTPException
from pathlib import Path

import pytest
from recipe_projects import MANUAL, build

from conftest import HOSTS, Site
from harness import LONG_S, Process, is_running, until
from stores import call

ROWS = re.findall(r"(?m)^\| \[?(\w+)\S* \| `(.*?)` \| `?(.*?)`? \| (kept|lost) \|$", MANUAL)
SERVERS = {server: cells for server, *cells in ROWS}
RECOVERY_S = 25
SETTLING_S = 8
"""After the database has started, no node leads for 5 s, and so new ones find no members."""
OUTAGE_S = 35
"""Longer than the lease, and than the default timeout of `ready`."""


class Service:
    """The replicas of one recipe, with PostgreSQL and Redis."""

    def __init__(self, site: Site, server: str, *, has_map: bool) -> None:
        self.site, self.has_map, self.count = site, has_map, 0
        self.command, self.reload_command, self.after_reload = SERVERS[server]
        self.project, ip = site.directory / "project", site.network.ip("db")
        self.project.mkdir()
        build(server, self.project, None if has_map else f"redis://{ip}")
        self.database = site.start_database(ip)
        self.variables = {
            "HOME": str(self.project),
            "PATH": f"{self.project}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PYTHONPATH": f"{self.project}:{os.environ.get('PYTHONPATH', '')}",
            "SEAFOAM_CLUSTER_NAME": "shop",
            "SEAFOAM_ARBITER": self.database.url(),
            "SEAFOAM_KEYS": secrets.token_hex(32),
        }
        if not has_map:
            redis = ["redis-server", "--bind", ip, "--protected-mode", "no", "--save", ""]
            site.start("db", redis, self.variables)

    def get(self, replica: Process, path: str) -> int | None:
        """Return the number in a successful response."""
        assert replica.poll() is None, "the server has exited"
        with (
            self.site.network.entered(self.site.hosts[replica]),
            contextlib.closing(HTTPConnection("127.0.0.1", 8000, timeout=LONG_S)) as connection,
            contextlib.suppress(ConnectionError, HTTPException),
        ):
            connection.request("GET", path)
            response = connection.getresponse()
            return int(response.read()) if response.status == 200 else None
        return None

    def start(self, host: str) -> Process:
        begin = time.monotonic()
        replica = self.site.start(host, self.command.split(), self.variables, self.project)
        until("a page without the map", lambda: self.get(replica, "/plain"))
        print(f"time: {host} serves after {time.monotonic() - begin:.1f} s")
        return replica

    def workers(self, replica: Process) -> set[int]:
        found = set[int]()
        count = 2 if "--workers 2" in self.command else 1
        while len(found) < count:
            found.add(
                until("a worker", lambda: {self.get(replica, "/plain") or 0} - {0, *found}).pop()
            )
        return found

    def reload(self, replica: Process) -> Process:
        if self.reload_command == "restart":
            stop(replica)
            return self.start(self.site.hosts[replica])
        old = self.workers(replica)
        time.sleep(3)  # servers poll the times of files, in whole seconds
        call("env", "-C", self.project, f"PID={replica.pid}", "sh", "-c", self.reload_command)
        until("the exit of the old workers", lambda: not any(map(is_running, old)))
        self.workers(replica)
        return replica

    def recycle(self, replica: Process) -> None:
        """Send requests until `--max-requests` has replaced each worker."""
        old = self.workers(replica) if "--max-requests" in self.command else set()
        while any(map(is_running, old)):
            assert self.get(replica, "/plain")

    def check(self, event: str, replica: Process, entries: str, within_s: float = 0) -> None:
        """Count a request, by default at the first attempt."""
        begin = time.monotonic()
        count = until(f"the map after {event}", lambda: self.get(replica, "/api"), within_s) or 0
        print(f"time: counts after {event} in {time.monotonic() - begin:.1f} s")
        assert ("kept" if count > self.count else "lost") == (entries if self.has_map else "kept")
        for _ in range(10):  # more than the calls that can time out and still count
            self.count = until("a count", lambda: self.get(replica, "/api"), within_s) or 0


def stop(*replicas: Process) -> None:
    for replica in replicas:
        replica.terminate()
    for replica in replicas:
        replica.wait(LONG_S)


@pytest.mark.parametrize(
    "server", ["gunicorn", "uWSGI", "uvicorn", "runserver", "Express", "NestJS"]
)
@pytest.mark.parametrize("backend", ["map", "redis"])
def test_a_recipe(site: Site, server: str, backend: str) -> None:
    service = Service(site, server, has_map=backend == "map")
    first = service.start(HOSTS[0])
    service.check("the start", first, "kept", RECOVERY_S)
    time.sleep(SETTLING_S)
    service.recycle(first)
    first = service.reload(first)
    service.check("a reload", first, service.after_reload)

    # At SIGTERM, runserver kills its child.
    pause_s = RECOVERY_S if server == "runserver" else 0
    second = service.start(HOSTS[1])
    stop(first)
    service.check("a rolling update", second, "kept", pause_s)

    service.database.stop()
    service.recycle(second)
    third = service.start(HOSTS[2])
    time.sleep(OUTAGE_S)
    for replica in (second, third):
        assert service.get(replica, "/plain")
        assert (service.get(replica, "/api") is None) == service.has_map
    with site.network.entered("db"):
        service.database.start()
    for replica in (second, third):
        service.check("a database outage", replica, "kept", RECOVERY_S)

    time.sleep(SETTLING_S)
    stop(second, third)
    fourth = service.start(HOSTS[3])
    service.check("a stop of all", fourth, "lost", pause_s)

    fourth.close()
    service.check("a kill", service.start(HOSTS[4]), "lost", RECOVERY_S)
