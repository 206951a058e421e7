"""Compiles the Spring Boot starter with Maven, against the jar that is being packaged."""

import shutil
from dataclasses import dataclass
from pathlib import Path

from builder import command, names
from builder.problem import missing
from builder.tree import BUILT, TOOLS, TREE, version

ARTIFACT = "seafoam-spring-boot-starter"
PROJECT = TREE / "java" / "spring"
_PLUGINS = "org.apache.maven.plugins"


@dataclass(frozen=True)
class Compiled:
    """The directories with the contents of the starter's three jars."""

    classes: Path
    sources: Path
    javadoc: Path


def build(jar: Path, jdk: Path) -> Compiled:
    """Compile the starter and its Javadoc."""
    if shutil.which("mvn") is None:
        raise missing("Maven", "builds the Spring Boot starter", "from maven.apache.org")
    work, log = BUILT / "spring", command.log_file("spring")
    shutil.rmtree(work, ignore_errors=True)
    # The tests of the starter can run meanwhile, and install another jar in their own repository.
    repository = TOOLS / "maven-packages"
    maven = ["mvn", "--batch-mode", "--strict-checksums", f"-Dmaven.repo.local={repository}"]
    install = [f"{_PLUGINS}:maven-install-plugin:3.2.0:install-file", f"-Dfile={jar}"]
    install += [f"-DgroupId={names.read().maven_group}", "-DartifactId=seafoam"]
    install += [f"-Dversion={version()}", "-Dpackaging=jar"]
    compile_ = ["compile", f"{_PLUGINS}:maven-dependency-plugin:3.11.0:build-classpath"]
    compile_ += ["-DincludeScope=compile", f"-Dmdep.outputFile={work / 'path'}"]
    for goals in (install, compile_):
        words = [*maven, f"-Doutput={work}", *goals]
        command.run(words, cwd=PROJECT, environment={"JAVA_HOME": str(jdk)}, log=log)
    made = Compiled(work / "classes", PROJECT / "src" / "main" / "java", work / "javadoc")
    javadoc = [str(jdk / "bin" / "javadoc"), "-quiet", "-notimestamp", "-Xdoclint:all,-missing"]
    javadoc += ["-cp", (work / "path").read_text(encoding="utf-8"), "-d", str(made.javadoc)]
    command.run([*javadoc, "-sourcepath", str(made.sources), "seafoam.spring"], log=log)
    return made


def pom(binding: str) -> bytes:
    """Return its POM, with the address and the developers of the binding's POM."""
    own = (PROJECT / "pom.xml").read_text(encoding="utf-8")
    about = binding[binding.index("  <url>") : binding.index("</project>")]
    before, after = own[: own.index("  <licenses>")], own.partition("</licenses>\n")[2]
    return (before + about + after).encode()
