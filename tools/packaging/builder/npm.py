"""The packages for Node: one for each platform, and the one that chooses among them."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from pathlib import Path

from builder import command
from builder.platforms import Platform
from builder.problem import missing
from builder.tree import TREE, version


def build(libraries: Mapping[Platform, Path], dist: Path) -> tuple[Path, dict[Platform, Path]]:
    """Write all packages. Return the main one, and those of the platforms."""
    for tool in ("node", "npm"):
        if shutil.which(tool) is None:
            raise missing(tool, "packs for Node", "apt install nodejs npm, or from nodejs.org")
    words = ["node", "scripts/pack.mjs", "--out", str(dist)]
    for platform, folder in libraries.items():
        for option, purpose in {"--addon": "node", "--program": "program"}.items():
            words += [option, f"{platform.npm}={folder / platform.libraries[purpose]}"]
    command.run(words, cwd=TREE / "node", log=command.log_file("npm"))
    made = {each: dist / f"seafoam-{each.npm}-{version()}.tgz" for each in libraries}
    return dist / f"seafoam-{version()}.tgz", made
