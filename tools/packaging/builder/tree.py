"""Folders of the project, and its version."""

from __future__ import annotations

import os
import re
from pathlib import Path

TREE = Path(__file__).resolve().parents[3]
DIST = TREE / "dist"
# What was compiled, by platform. `make clean` removes it, and only then is anything built again.
BUILT = TREE / "build" / "packages"
# Tools, standard libraries and emulated systems. They outlive `make clean`.
TOOLS = TREE / ".tools"


def target_folder() -> Path:
    """Return cargo's folder for packages.

    It is not the one of the developers' builds: another linker would have everything compiled again
    each time.
    """
    return Path(os.environ.get("CARGO_TARGET_DIR", TREE / "target")).absolute() / "packages"


def python_version() -> str:
    """Return the version as Python writes it, which differs for builds between releases."""
    return version().replace("-dev.", ".dev")


def version() -> str:
    """Return the version of all packages, from the C header."""
    header = (TREE / "include" / "seafoam.h").read_text()
    found = re.search(r'^#define SEAFOAM_VERSION "(.+)"$', header, re.MULTILINE)
    if found is None:
        raise ValueError("include/seafoam.h does not define SEAFOAM_VERSION")
    return found[1]
