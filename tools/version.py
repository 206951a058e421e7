#!/usr/bin/env python3
"""Print the version of what is built from this tree, or write it into the files that contain one.

    tools/version.py                    prints the version
    tools/version.py --python           prints it in the form of Python's packages
    tools/version.py --write [VERSION]  writes it, or another one, into the files

Cargo.toml has the version of the latest release. The commit with the tag of that version, such as
v0.1.0, is the release itself. Any other commit is a build between releases, such as
0.1.1-dev.20261222073312. Its last part is the time of the commit, or of the build if files have
changed since, so later builds have higher versions.
"""

import argparse
import re
import subprocess
import sys
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
# The files that contain the version, and where. `make bless` writes the numbers in the C header.
PLACES = {
    "Cargo.toml": r'^version = "(.+)"$',
    "Cargo.lock": r'^name = "seafoam.*"\nversion = "(.+)"$',
    "core/Cargo.toml": r'^seafoam-.* path = .* version = "(.+?)"',
    "core/stores/Cargo.toml": r'^seafoam-.* path = .* version = "(.+?)"',
    "sim/Cargo.toml": r'^seafoam-.* path = .* version = "(.+?)"',
    "cli/Cargo.toml": r'^seafoam.* version = "(.+?)"',
    "docs/reference/install.md": r"npm install \./seafoam-(.+)\.tgz$",
    "package.json": r'^  "version": "(.+)"',
    "node/package.json": r'^  "version": "(.+)"',
    "node/package-lock.json": r'^(?:  |      )"version": "(.+)"(?=,\n +"(?:lockfile|license))',
    "java/spring/pom.xml": r"^  <version>(.+)</version>",
    "examples/spring/pom.xml": r"seafoam-spring-boot-starter</artifactId>\n +<version>(.+)<",
    "include/seafoam-api.json": r'^  "version": "(.+)"',
    "include/seafoam.h": r'^#define SEAFOAM_VERSION "(.+)"$',
}


def current(tree: Path) -> str:
    """Return the version of what is built from a tree."""
    (version,) = found(tree, "Cargo.toml")
    if "-" in version or not (tree / ".git").exists():
        return version
    if f"v{version}" in _git(tree, "tag", "--points-at", "HEAD").split():
        return version
    time = datetime.now(UTC)
    if not _git(tree, "status", "--porcelain"):
        time = datetime.fromtimestamp(int(_git(tree, "log", "-1", "--format=%ct")), UTC)
    major, minor, patch = version.split(".")
    return f"{major}.{minor}.{int(patch) + 1}-dev.{time:%Y%m%d%H%M%S}"


def for_python(version: str) -> str:
    """Return a version in the form of PEP 440."""
    return version.replace("-dev.", ".dev")


def write(tree: Path, version: str) -> None:
    """Write a version into all files that contain one."""
    if re.fullmatch(r"\d+\.\d+\.\d+(-dev\.\d+)?", version) is None:
        raise ValueError(f"{version} is not a version such as 0.2.0 or 0.2.0-dev.7")
    for name, pattern in PLACES.items():
        found(tree, name)
        path = tree / name
        text = re.sub(
            pattern,
            lambda match: version.join(match[0].rsplit(match[1], 1)),
            path.read_text(encoding="utf-8"),
            flags=re.MULTILINE,
        )
        path.write_text(text, encoding="utf-8")


def found(tree: Path, name: str) -> set[str]:
    """Return the versions in a file, which has at least one."""
    text = (tree / name).read_text(encoding="utf-8")
    versions = set(re.findall(PLACES[name], text, re.MULTILINE))
    if not versions:
        raise ValueError(f"{name} contains no version where tools/version.py looks for it")
    return versions


def _git(tree: Path, *words: str) -> str:
    done = subprocess.run(["git", *words], cwd=tree, capture_output=True, text=True, check=True)
    return done.stdout


def main(arguments: Sequence[str]) -> int:
    """Print or write the version."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--python", action="store_true", help="print it as in Python's packages")
    parser.add_argument("--write", nargs="?", const="", metavar="VERSION", help="into the files")
    chosen = parser.parse_args(arguments)
    version = chosen.write or current(TREE)
    if chosen.write is not None:
        write(TREE, version)
    print(for_python(version) if chosen.python else version)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
