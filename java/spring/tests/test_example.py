"""examples/spring as an executable jar in three processes, with voters or with an arbiter."""

import itertools
import json
import os
import re
import shutil
import time
import urllib.request
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from conftest import maven
from harness import Process, free_port, until
from stores import PASSWORD, Postgres, servers

EXAMPLE = Path(__file__).resolve().parents[3] / "examples" / "spring"
NAMES = ("a", "b", "c")
WORK_TIMEOUT_SECONDS = 20  # a shutdown that takes this long has not stopped the work
PATIENCE_S = 180
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def build(boot: str, directory: Path) -> Path:
    project = Path(shutil.copytree(EXAMPLE, directory / "project"))
    pom, count = re.subn(
        r"(starter-parent</artifactId>\s*<version>)[^<]+",
        rf"\g<1>{boot}",
        (project / "pom.xml").read_text(),
    )
    assert count == 1
    (project / "pom.xml").write_text(pom)
    maven(project, "package")
    return project / "target" / "shop.jar"


class Shop:
    def __init__(self, jar: Path, directory: Path, database: Postgres | None) -> None:
        self.database = database
        self.jar, self.directory, self.name = jar, directory, uuid.uuid4().hex
        self.ports = {name: free_port() for name in NAMES}
        self.web_ports = {name: free_port() for name in NAMES}
        self.processes = {}

    def start(self, name: str) -> None:
        voters = ",".join(f"{each}=127.0.0.1:{port}" for each, port in self.ports.items())
        properties = {
            "server.address": "127.0.0.1",
            "server.port": self.web_ports[name],
            "shop.directory": self.directory / "prices",
            "spring.application.name": self.name,
            "seafoam.listen-ip": "127.0.0.1",
            "seafoam.listen-port": self.ports[name],
        }
        if self.database:
            properties |= {
                "seafoam.arbiter": "datasource",
                "spring.datasource.url": f"jdbc:postgresql://127.0.0.1:{self.database.port}/shop",
                "spring.datasource.username": "shop",
                "spring.datasource.password": PASSWORD,
            }
        else:
            properties |= {
                "seafoam.name": name,
                "seafoam.lighthouses": voters,
                "seafoam.multicast-enabled": "false",
                "seafoam.state-dir": self.directory / name,
            }
        java = [f"{os.environ['JAVA_HOME']}/bin/java", "-XX:TieredStopAtLevel=1"]
        command = [*java, f"-Duser.home={self.directory}", "-jar", self.jar]
        command += [f"--{key}={value}" for key, value in properties.items()]
        self.processes[name] = Process(command, log=self.directory / f"{name}.log")

    def ask(self, name: str, path: str, method: str = "GET") -> str:
        url = f"http://127.0.0.1:{self.web_ports[name]}{path}"
        with HTTP.open(urllib.request.Request(url, method=method), timeout=30) as response:
            return response.read().decode()

    def is_healthy(self, name: str) -> bool:
        try:
            health = json.loads(self.ask(name, "/actuator/health"))["components"]["seafoam"]
        except OSError:  # the web server has not started yet
            return False
        return health["status"] == "UP" and health["details"]["members"] == len(NAMES)

    def mail(self) -> list[tuple[int, int, str]]:
        """Return the time, term and process of each mail, in order."""
        return sorted(
            (int(at), int(term), name)
            for name in NAMES
            for term, at in re.findall(
                r"^mail sent in term (\d+) at (\d+)\n",
                (self.directory / f"{name}.log").read_text(),
                re.MULTILINE,
            )
        )

    def mailer(self) -> str:
        """Wait for new mail, and return who sent it."""
        now = time.time() * 1000
        return until("mail", lambda: [it[2] for it in self.mail() if it[0] > now], PATIENCE_S)[-1]

    def reports(self) -> list[tuple[int, str, str]]:
        """Return the time, the kind and the process of each begin and end of a report."""
        pattern = re.compile(r"^report (begins|ends) at (\d+)\n", re.MULTILINE)
        logs = {name: (self.directory / f"{name}.log").read_text() for name in NAMES}
        found = ((name, pattern.findall(log)) for name, log in logs.items())
        return sorted((int(at), kind, name) for name, lines in found for kind, at in lines)

    def reporter(self) -> str:
        """Wait until a report begins, and return who writes it."""
        now = time.time() * 1000

        def writers() -> list[str]:
            return [name for at, kind, name in self.reports() if at > now and kind == "begins"]

        return until("a report", writers, PATIENCE_S)[0]

    def restart(self, name: str) -> None:
        self.processes[name].terminate()
        self.processes[name].wait(WORK_TIMEOUT_SECONDS - 1)
        self.start(name)
        until("all are healthy", lambda: all(map(self.is_healthy, NAMES)), PATIENCE_S)

    def check_caches(self, cents: int) -> None:
        for name in NAMES:
            self.ask(name, "/prices/1")
        self.ask("a", f"/prices/1/{cents}", "PUT")
        until(
            "the new price",
            lambda: all(self.ask(name, "/prices/1") == str(cents) for name in NAMES),
            PATIENCE_S,
        )


@pytest.fixture
def database(request: pytest.FixtureRequest) -> Iterator[Postgres | None]:
    with servers() as running:
        yield Postgres(running).create() if request.param == "arbiter" else None


@pytest.mark.parametrize(
    ("boot", "database"), [("3.5.16", "voters"), ("4.2.1", "arbiter")], indirect=["database"]
)
def test_one_mailer_one_reporter_and_fresh_prices_through_a_deployment_and_a_crash(
    boot: str, database: Postgres | None, tmp_path: Path
) -> None:
    shop = Shop(build(boot, tmp_path), tmp_path, database)
    try:
        for name in NAMES:
            shop.start(name)
        until("all are healthy", lambda: all(map(shop.is_healthy, NAMES)), PATIENCE_S)
        first = shop.mailer()
        alive = json.loads(shop.ask("b", "/actuator/metrics/seafoam.members.alive"))
        assert alive["measurements"][0]["value"] == len(NAMES)
        shop.check_caches(100)
        (tmp_path / "prices" / "1.txt").write_text("changed behind the caches")
        assert [shop.ask(name, "/prices/1") for name in NAMES] == ["100"] * len(NAMES)

        for cents, name in enumerate(NAMES):
            shop.restart(name)
            shop.mailer()
            shop.check_caches(cents)
        assert {name for _, _, name in shop.mail()} > {first}

        shop.restart(shop.reporter())
        shop.reporter()
        # Each report has ended before the next one began, also when its process got SIGTERM.
        reports = [it[1:] for it in shop.reports()]
        for begin, end in zip(reports[::2], reports[1::2], strict=False):
            assert (begin, end) == (("begins", begin[1]), ("ends", begin[1])), reports

        crashed = shop.mailer()
        shop.processes[crashed].close()
        assert shop.mailer() != crashed
        assert shop.reporter() != crashed
    finally:
        for process in shop.processes.values():
            process.close()
    # If two had worked at the same time, a term would return after a higher one.
    tenures = [key for key, _ in itertools.groupby(it[1:] for it in shop.mail())]
    assert len(tenures) >= 3
    assert all(old[0] < new[0] for old, new in itertools.pairwise(tenures)), tenures
