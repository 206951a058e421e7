"""Folders of the project, and its version."""

import os
import re
from fnmatch import fnmatchcase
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


def source_files(tree: Path) -> list[Path]:
    """Return the files that the top .gitignore does not exclude. The tree needs no repository."""
    lines = (tree / ".gitignore").read_text(encoding="utf-8").splitlines()
    rules = [line.rstrip("/") for line in lines if line and not line.startswith("#")]
    # A rule without a slash applies in every directory.
    ignored = ["*/.git", *(rule if "/" in rule else f"*/{rule}" for rule in rules)]
    found = []
    for folder, folders, files in os.walk(tree):
        place = Path("/", Path(folder).relative_to(tree))
        for listed in (folders, files):
            listed[:] = [
                name
                for name in listed
                if not any(fnmatchcase((place / name).as_posix(), rule) for rule in ignored)
            ]
        found += [Path(folder, name) for name in files]
    return sorted(path for path in found if path.is_file())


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
