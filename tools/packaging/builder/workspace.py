"""Copies of the cargo workspace, for tools that write into the directories of the crates."""

import re
import shutil
from collections.abc import Collection
from pathlib import Path

from builder.tree import TREE, source_files

# The directory of each crate.
PUBLISHED = {
    "seafoam-proto": "proto",
    "seafoam-os": "core/os",
    "seafoam-stores": "core/stores",
    "seafoam": "core",
    "seafoam-sim": "sim",
    "seafoam-cli": "cli",
}
SHIPPED = {**PUBLISHED, "seafoam-ffi": "ffi-c", "seafoam-py": "py", "seafoam-node": "node"}


def copy(target: Path, members: Collection[str]) -> None:
    """Write a workspace with only the crates in the directories `members`.

    Cargo removes the other crates from the copy of Cargo.lock, and keeps all remaining versions.
    """
    shutil.rmtree(target, ignore_errors=True)
    wanted = [TREE / name for name in (*members, "Cargo.lock", "README.md")]
    for path in source_files(TREE):
        if any(map(path.is_relative_to, wanted)):
            place = target / path.relative_to(TREE)
            place.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, place)
    listed = ", ".join(f'"{member}"' for member in members)
    manifest = (TREE / "Cargo.toml").read_text(encoding="utf-8")
    manifest = re.sub(r"(?m)^members = \[[^]]*\]", f"members = [{listed}]", manifest)
    # Published crates have no profiles, and cargo warns about those of absent packages.
    manifest = re.sub(r"(?m)^\[profile\..*\n(?:(?!\[).*\n)*", "", manifest)
    (target / "Cargo.toml").write_text(manifest, encoding="utf-8")
