#!/usr/bin/env python3
"""Print the directory of a JDK, or say what is missing.

The default JDK of a machine can be too old, with a newer one installed beside it.
"""

import os
import re
import shutil
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

OLDEST = 25
# `make setup` installs a JDK here if the system has no package of one.
OWN = Path(__file__).resolve().parents[1] / ".tools" / "jdk" / "lib" / "jvm"
_USUAL = (
    "/usr/lib/jvm/*",
    "/usr/lib64/jvm/*",
    "/opt/java/*",
    "/opt/homebrew/opt/openjdk*/libexec/openjdk.jdk/Contents/Home",
    "/Library/Java/JavaVirtualMachines/*/Contents/Home",
    "~/.sdkman/candidates/java/*",
    "~/.gradle/jdks/*",
    "~/.jdks/*",
)


def candidates(env: Mapping[str, str]) -> Iterator[Path]:
    """Return the folders that can contain a JDK, in order of preference."""
    if env.get("JAVA_HOME"):
        yield Path(env["JAVA_HOME"])
    if compiler := shutil.which("javac", path=env.get("PATH")):
        yield Path(compiler).resolve().parents[1]
    for pattern in _USUAL:
        yield from sorted(Path("/").glob(str(Path(pattern).expanduser()).lstrip("/")))
    yield OWN


def version(home: Path) -> int:
    """Return the feature version of the JDK in a folder, or 0 if there is none."""
    if not (home / "release").is_file() or not (home / "bin" / "javac").is_file():
        return 0
    release = (home / "release").read_text(encoding="utf-8")
    found = re.search(r'^JAVA_VERSION="(?:1\.)?(\d+)', release, re.MULTILINE)
    return int(found[1]) if found else 0


def find(env: Mapping[str, str]) -> Path | None:
    """Return the first JDK that is new enough."""
    return next((home for home in candidates(env) if version(home) >= OLDEST), None)


def complaint(env: Mapping[str, str]) -> str:
    """Return the message for a machine without such a JDK."""
    others = sorted({version(home) for home in candidates(env)} - {0})
    found = f"only JDK {', '.join(map(str, others))}" if others else "none"
    cure = "Run `make setup`, or install one and set JAVA_HOME"
    return f"Java needs a JDK {OLDEST} or later, and this machine has {found}. {cure}"


if __name__ == "__main__":
    if (chosen := find(os.environ)) is None:
        sys.exit(complaint(os.environ))
    print(chosen)
