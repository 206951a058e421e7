"""The starter for Spring Boot works beside replicas with that of the last release."""

import subprocess
import sys
from dataclasses import dataclass
from functools import cache
from itertools import permutations
from pathlib import Path

import pytest

from members import KEYS, Fleet, Member
from releases import CURRENT_TARGET, LAST, TREE
from stores import PASSWORD, Postgres


@dataclass(frozen=True)
class Classes:
    """The binding and the starter of both versions. `Replica` is compiled with the released one."""

    released: Path
    current: Path
    application: str
    """The class path of `Replica` and Spring."""


@cache
def java_program(name: str) -> Path:
    """Return a program of the JDK that compiles the binding."""
    jdk = subprocess.check_output([sys.executable, TREE / "tools" / "jdk.py"], text=True)
    return Path(jdk.strip(), "bin", name)


def compile_classes(sources: list[Path], out: Path, class_path: str) -> None:
    """Compile Java into a directory."""
    options = ["-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-parameters", "-cp", class_path]
    subprocess.run([java_program("javac"), *options, "-d", out, *sources], check=True)


@pytest.fixture(scope="module")
def classes(tmp_path_factory: pytest.TempPathFactory) -> Classes:
    subprocess.run(["make", "-C", TREE / "java" / "spring", "class-path"], check=True)
    spring = (CURRENT_TARGET / "java" / "spring" / "class-path").read_text()
    old, new, replica = (tmp_path_factory.mktemp("classes") for _ in range(3))
    for tree, out in ((LAST.tree(), old), (TREE, new)):
        parts = ("src/main", "src/generated", "spring/src/main")
        sources = [it for part in parts for it in tree.glob(f"java/{part}/java/seafoam/**/*.java")]
        if tree == TREE:  # its build has written the generated classes
            sources += (CURRENT_TARGET / "java" / "generated").rglob("*.java")
        compile_classes(sources, out, spring)
    compile_classes([Path(__file__).with_name("Replica.java")], replica, f"{old}:{spring}")
    return Classes(old, new, f"{replica}:{spring}")


def test_replicas_share_their_table_locks_and_invalidations(
    classes: Classes, released: Path, current: Path, postgres: Postgres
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

        def start(name: str, starter: Path, library: Path) -> Member:
            command = [java_program("java"), "-XX:TieredStopAtLevel=1"]
            command += [f"-Dseafoam.library={library / 'libseafoam.so'}"]
            command += ["-cp", f"{starter}:{classes.application}", "compat.Replica"]
            member = fleet.spawn(name, command, variables, {})
            fleet.wait(f"{name} starts", lambda: fleet.last(name, ("started",)), seconds=90)
            assert str(library.resolve()) in Path(f"/proc/{member.process.pid}/maps").read_text()
            return member

        old = start("old", classes.released, released)
        new = start("new", classes.current, current)
        for one, other in permutations((old, new)):
            one.until("members", "", "2")
            assert (one.ask("lock", "report"), other.ask("lock", "report")) == ("true", "false")
            one.ask("unlock", "report")
        for one, other in permutations((old, new)):
            other.ask("load", "tea")
            other.ask("load", "milk")
            one.ask("evict", "tea")
            other.until("cached", "tea", "false")
            assert other.ask("cached", "milk") == "true"
    schemas = "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename ~ 'seafoam'"
    assert postgres.ask(schemas) == "app"
