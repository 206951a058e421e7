#!/usr/bin/env python3
"""Use the repository for Maven as users do: from Maven and Gradle, in Java, Kotlin and Spring Boot.

The jar has the library in target/release, or in LIBRARY_DIR. Each project is built in an empty
folder, and two copies of its program greet each other. The last line counts the results.
"""

import os
import shutil
import sys
import tempfile
import zipfile
from collections import Counter
from collections.abc import Callable
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from builder import command, java, names, starter, trial  # the path above makes them importable
from builder.platforms import own
from builder.problem import MissingError, ProblemError, missing
from builder.runner import Runner
from builder.tree import TOOLS, TREE, target_folder, version

PROJECT = Path(__file__).with_name("project")
LOG = command.log_file("java-consumers")
_GRADLE = "gradle=9.3.1"
_SHADE = """
<plugin>
  <artifactId>maven-shade-plugin</artifactId>
  <version>3.6.2</version>
  <executions><execution><goals><goal>shade</goal></goals></execution></executions>
  <configuration>
    <outputFile>target/shaded.jar</outputFile>
    <minimizeJar>true</minimizeJar>
    <relocations>
      <relocation><pattern>seafoam</pattern><shadedPattern>shop.cluster</shadedPattern></relocation>
    </relocations>
  </configuration>
</plugin>
"""


def _add_program(project: Path, language: str, name: str) -> None:
    (project / "src" / "main" / language).mkdir(parents=True)
    shutil.copy(TREE / "examples" / "java" / name, project / "src" / "main" / language)


def maven(
    language: str, source: str, main_class: str, project: Path, goal: str = "compile"
) -> Runner:
    """Build a program with Maven, and return what runs it."""
    if shutil.which("mvn") is None:
        raise missing("Maven", "builds a trial", "from maven.apache.org")
    _add_program(project, language, source)
    # Maven would take the jar of an earlier run from its cache.
    cache = TOOLS / "maven"
    for group in (names.read().maven_group, names.PLACEHOLDERS.maven_group):
        for artifact in ("seafoam", starter.ARTIFACT):
            shutil.rmtree(cache.joinpath(*group.split("."), artifact), ignore_errors=True)
    words = ["mvn", "--batch-mode", "--strict-checksums", f"-Dmaven.repo.local={cache}"]
    words += [f"-Dseafoam.version={version()}", goal, "dependency:copy-dependencies"]
    command.run(words, cwd=project, environment=_environment(), log=LOG)
    path = f"{project}/target/classes:{project}/target/dependency/*"
    return java.runner(project, "--enable-native-access=ALL-UNNAMED", "-cp", path, main_class)


def spring(project: Path) -> Runner:
    """Build a Spring Boot application whose only dependency is the starter."""
    pom = project / "pom.xml"
    pom.write_text(
        pom.read_text().replace("<artifactId>seafoam<", f"<artifactId>{starter.ARTIFACT}<")
    )
    return maven("java", str(trial.PROGRAMS / "SpringHello.java"), "SpringHello", project)


def relocated(project: Path) -> Runner:
    """Build one minimized jar, in which the package `seafoam` has another name."""
    pom = project / "pom.xml"
    pom.write_text(pom.read_text().replace("<plugins>", f"<plugins>{_SHADE}", 1))
    maven("java", "Hello.java", "Hello", project, goal="package")
    jar = project / "target" / "shaded.jar"
    if zipfile.Path(jar, "seafoam/Downcall.class").exists():
        raise ProblemError(f"{jar} was not relocated")
    return java.runner(project, "--enable-native-access=ALL-UNNAMED", "-cp", str(jar), "Hello")


def gradle(project: Path) -> Runner:
    """Build a program with Gradle, and return what runs it."""
    _add_program(project, "java", "Hello.java")
    (project / "settings.gradle.kts").write_text('rootProject.name = "hello"\n')
    words = [_gradle(), "--no-daemon", "--offline", f"--gradle-user-home={project / 'home'}"]
    words += [f"-PseafoamVersion={version()}", "installDist"]
    command.run(words, cwd=project, environment=_environment(), log=LOG)
    script = project / "build" / "install" / "hello" / "bin" / "hello"
    environment = {**_environment(), "JAVA_OPTS": f"-Duser.home={project}", "SEAFOAM_LIBRARY": ""}
    return Runner((str(script),), "natively", environment)


def _gradle() -> str:
    """Return Gradle. That of Debian is too old for Java 25, so conda-forge comes first."""
    own_copy = TOOLS / "gradle" / "bin" / "gradle"
    if not own_copy.is_file() and shutil.which("micromamba"):
        words = ["micromamba", "create", "--yes", "--no-deps", "--channel", "conda-forge"]
        command.run([*words, "--prefix", str(TOOLS / "gradle"), _GRADLE], log=LOG)
    if found := shutil.which(own_copy) or shutil.which("gradle"):
        return str(found)
    raise missing("Gradle", "builds a trial", "from gradle.org, or install micromamba")


def _environment() -> dict[str, str]:
    return {"JAVA_HOME": str(java.jdk()), "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1"}


def main() -> int:
    """Try each kind of project, and count."""
    consumers: dict[str, Callable[[Path], Runner]] = {
        "maven": partial(maven, "java", "Hello.java", "Hello"),
        "relocated": relocated,
        "gradle": gradle,
        "kotlin": partial(maven, "kotlin", "Hello.kt", "HelloKt"),
        "spring": spring,
    }
    libraries = Path(os.environ.get("LIBRARY_DIR") or target_folder().with_name("release"))
    counts: Counter[str] = Counter()
    with tempfile.TemporaryDirectory(prefix="seafoam-") as folder:
        _, repository = java.build({own(): libraries}, Path(folder))
        for name, build in consumers.items():
            project = Path(shutil.copytree(PROJECT, Path(folder) / name))
            shutil.unpack_archive(repository, project)
            try:
                trial.greet(build(project), LOG)
                outcome, reason = "passed", ""
            except ProblemError as error:
                outcome = "skipped" if isinstance(error, MissingError) else "failed"
                reason = f": {error}"
            counts[outcome] += 1
            print(f"{name} {outcome}{reason}", flush=True)
    print(", ".join(f"{counts[each]} {each}" for each in ("passed", "failed", "skipped")))
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
