"""Builds and runs the applications of this directory, whose arbiter is their database."""

import fcntl
import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from stores import PASSWORD, Postgres, servers

HERE = Path(__file__).resolve().parent
QUICK = "-XX:TieredStopAtLevel=1"
STARTER = "org.springframework.boot:spring-boot-starter"
COMMON = (
    f"{STARTER}-jdbc",
    "org.flywaydb:flyway-database-postgresql",
    "org.postgresql:postgresql",
    "org.apache.commons:commons-dbcp2",
    "net.javacrumbs.shedlock:shedlock-provider-jdbc-template:6.6.1",
)
BY_VERSION = {
    "3.5.16": ("org.liquibase:liquibase-core",),
    "4.2.1": (f"{STARTER}-flyway", f"{STARTER}-liquibase"),
}
MIGRATION = "db/migration/V1__orders.sql"


def element(name: str, coordinates: str) -> str:
    parts = zip(("groupId", "artifactId", "version"), coordinates.split(":"), strict=False)
    return f"<{name}>{''.join(f'<{tag}>{text}</{tag}>' for tag, text in parts)}</{name}>"


def maven(project: Path, *arguments: str) -> None:
    repository = Path(os.environ["MAVEN_REPOSITORY"])
    command = ["mvn", "-B", "-q", f"-Dmaven.repo.local={repository}", *arguments]
    # The workers of pytest would download the same files at once.
    with (repository / "tests.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(command, cwd=project, env={**os.environ, "MAVEN_OPTS": QUICK}, check=True)


@pytest.fixture(scope="session", params=BY_VERSION)
def class_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> str:
    project = tmp_path_factory.mktemp("orders")
    pom = (HERE.parent / "pom.xml").read_text()
    own = ":".join(re.findall(r"(?m)^  <(?:groupId|artifactId|version)>([^<]+)", pom))
    needed = [element("dependency", each) for each in (own, *COMMON, *BY_VERSION[request.param])]
    (project / "pom.xml").write_text(
        "<project><modelVersion>4.0.0</modelVersion><artifactId>orders</artifactId>"
        + element("parent", f"{STARTER}-parent:{request.param}")
        + f"<dependencies>{''.join(needed)}</dependencies></project>"
    )
    maven(project, "dependency:build-classpath", "-Dmdep.outputFile=path")
    (project / MIGRATION).parent.mkdir(parents=True)
    (project / MIGRATION).write_text("CREATE TABLE orders (id int);")
    path = f"{project}:{(project / 'path').read_text()}"
    javac = [f"{os.environ['JAVA_HOME']}/bin/javac", f"-J{QUICK}", "-proc:none", "-cp", path]
    subprocess.run([*javac, "-d", project, *HERE.glob("*.java")], check=True)
    return path


@dataclass
class Orders:
    class_path: str
    home: Path
    database: Postgres

    def command(self, main_class: str, more: dict[str, str]) -> list[str]:
        address = f"{self.database.servers.ip}:{self.database.port}"
        properties = {
            "seafoam.cluster-name": "seafoam",
            "seafoam.arbiter": "datasource",
            "seafoam.listen-ip": "127.0.0.1",
            "seafoam.listen-port": "0",
            "spring.datasource.url": f"jdbc:postgresql://{address}/shop",
            "spring.datasource.username": "shop",
            "spring.datasource.password": PASSWORD,
            "spring.flyway.enabled": "false",
            "spring.liquibase.enabled": "false",
            **more,
        }
        command = [f"{os.environ['JAVA_HOME']}/bin/java", QUICK, f"-Duser.home={self.home}"]
        command += ["-cp", self.class_path, f"orders.{main_class}"]
        return command + [f"--{key}={value}" for key, value in properties.items()]

    def run(self, more: dict[str, str]) -> str:
        """Run the application until it exits, and return its output."""
        command = self.command("Orders", more)
        done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
        return done.stdout + done.stderr


@pytest.fixture
def orders(class_path: str, tmp_path: Path) -> Iterator[Orders]:
    with servers() as running:
        yield Orders(class_path, tmp_path, Postgres(running).create())
