"""The starter for Spring Boot keeps its names, and works beside replicas with the released one."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import permutations
from pathlib import Path

import pytest

from interfaces import jdk
from members import KEYS, Fleet, Member
from names import java
from releases import CURRENT_TARGET, TREE, Release
from stores import PASSWORD, Postgres
from suites import run

pytestmark = pytest.mark.with_arbiter


@dataclass(frozen=True)
class Classes:
    """The binding and the starter of both versions. `Replica` is compiled with the released one."""

    released: Path
    current: Path
    application: str
    """The class path of `Replica` and Spring."""


@pytest.fixture(scope="module")
def classes(release: Release, tmp_path_factory: pytest.TempPathFactory) -> Classes:
    run(TREE / "java" / "spring", "make", "class-path")
    spring = (CURRENT_TARGET / "java" / "spring" / "class-path").read_text()
    old, new, replica = (tmp_path_factory.mktemp("classes") for _ in range(3))
    for tree, out in ((release.tree(), old), (TREE, new)):
        starter = (tree / "java/spring/src/main").rglob("*.java")
        java.compile_classes(jdk(), [*java.sources(tree), *starter], out, spring)
    source = Path(__file__).with_name("Replica.java")
    java.compile_classes(jdk(), [source], replica, str(old), spring)
    return Classes(old, new, f"{replica}:{spring}")


def test_the_starter_has_all_released_members(classes: Classes) -> None:
    promised = java.facts(jdk(), classes.released, "seafoam/spring")
    assert ("seafoam.spring.ClusterLockProvider", "class") in promised
    assert promised - java.facts(jdk(), classes.current, "seafoam/spring") == set()


@pytest.mark.usefixtures("released")
def test_replicas_share_their_table_locks_and_invalidations(
    release: Release, classes: Classes, current: Path, postgres: Postgres, defaults: dict[str, str]
) -> None:
    postgres.ask("CREATE SCHEMA app AUTHORIZATION shop")
    variables = {
        "SPRING_DATASOURCE_URL": f"jdbc:postgresql://127.0.0.1:{postgres.port}/shop",
        "SPRING_DATASOURCE_USERNAME": "shop",
        "SPRING_DATASOURCE_PASSWORD": PASSWORD,
        "SPRING_DATASOURCE_HIKARI_SCHEMA": "app",
        "MANAGEMENT_HEALTH_SEAFOAM_ENABLED": "false",  # the class path has it for Boot 3 and 4
        "SPRING_MAIN_BANNERMODE": "off",
    }
    settings = {"arbiter": "datasource", "listen_ip": "127.0.0.1", "listen_port": "0"}
    with Fleet(Path(), Path(), keys=KEYS[0], **settings) as fleet:

        def start(name: str, starter: Path, library: Path, own: dict[str, str]) -> Member:
            command = [jdk() / "bin" / "java", "-XX:TieredStopAtLevel=1"]
            command += [f"-Dseafoam.library={library / 'libseafoam.so'}"]
            command += ["-cp", f"{starter}:{classes.application}", "compat.Replica"]
            member = fleet.spawn(name, command, variables, own)
            line = fleet.wait(f"{name} starts", lambda: fleet.last(name, ("started",)), seconds=90)
            assert (line.words == (release.version,)) == (name == "old")
            return member

        old = start("old", classes.released, release.library(), {})
        new = start("new", classes.current, current, defaults)
        for one, other in permutations((old, new)):
            one.until("members", "", "2")
            assert (one.ask("lock", "report"), other.ask("lock", "report")) == ("true", "false")
            one.ask("unlock", "report")
        fleet.watch(seconds=1.0)  # a released replica that joins clears all caches
        for one, other in permutations((old, new)):
            other.ask("load", "tea")
            other.ask("load", "milk")
            one.ask("evict", "tea")
            other.until("cached", "tea", "false")
            assert other.ask("cached", "milk") == "true"
    assert postgres.ask("SELECT schemaname FROM pg_tables WHERE tablename ~ 'seafoam'") == "app"
