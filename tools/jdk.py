#!/usr/bin/env python3
"""Print the directory of a JDK, or say what is missing: jdk.py [OLDEST [NEWEST]].

The default JDK of a machine is often too old, with a newer one installed beside it.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

# The jar needs only 17. Some checks call C without JNI.
OLDEST = 22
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
    yield from sorted(OWN.parents[2].glob("jdk-*/lib/jvm"))


def version(home: Path) -> int:
    """Return the feature version of the JDK in a folder, or 0 if there is none."""
    if not (home / "release").is_file() or not (home / "bin" / "javac").is_file():
        return 0
    release = (home / "release").read_text(encoding="utf-8")
    found = re.search(r'^JAVA_VERSION="(?:1\.)?(\d+)', release, re.MULTILINE)
    return int(found[1]) if found else 0


def find(env: Mapping[str, str], oldest: int = OLDEST, newest: int = sys.maxsize) -> Path | None:
    """Return the first JDK whose version is in a range."""
    return next((home for home in candidates(env) if oldest <= version(home) <= newest), None)


def complaint(env: Mapping[str, str], oldest: int = OLDEST, newest: int = sys.maxsize) -> str:
    """Return the message for a machine without such a JDK."""
    others = sorted({version(home) for home in candidates(env)} - {0})
    found = f"only JDK {', '.join(map(str, others))}" if others else "none"
    cure = "Run `make setup`, or install one and set JAVA_HOME"
    wanted = f"{oldest}" if oldest == newest else f"{oldest} or later"
    return f"Java needs a JDK {wanted}, and this machine has {found}. {cure}"


if __name__ == "__main__":
    versions = [int(word) for word in sys.argv[1:]]
    if (chosen := find(os.environ, *versions)) is None:
        sys.exit(complaint(os.environ, *versions))
    print(chosen)
