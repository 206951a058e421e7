"""The bill of materials: what the native libraries contain, in the CycloneDX format.

`cargo tree` finds the crates that are linked into the libraries of a platform, with their licences,
and Cargo.lock has their hashes. Tools such as cargo-cyclonedx do the same, but take minutes to
compile, and write paths of the build machine into the result.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from builder import command, tools
from builder.engine import CRATES, registries
from builder.platforms import Platform
from builder.problem import ProblemError
from builder.tree import TREE, version

_SCHEMA = "http://cyclonedx.org/schema/bom-1.5.schema.json"
# Build scripts and macros run during the build, and are no part of the libraries.
_LINKED = ("--edges", "normal,no-proc-macro", "--prefix", "none", "--format", "{p}|{l}")

# The version in the package ziglang that tools/requirements-wheels.txt names.
_MUSL = "1.2.5"


@dataclass(frozen=True)
class Crate:
    """A dependency that is linked into a library."""

    name: str
    version: str
    licence: str

    @property
    def folder(self) -> Path:
        """The sources, which `cargo tree` has downloaded."""
        found = list(registries().glob(f"*/{self.name}-{self.version}"))
        if not found:
            raise ProblemError(f"{registries()} has no sources of {self.name} {self.version}")
        return max(found, key=lambda each: each.stat().st_mtime)


def crates(platforms: Collection[Platform], roots: Sequence[str]) -> list[Crate]:
    """Return the dependencies that some crates of the project link on some platforms."""
    words = ["cargo", "tree", "--locked", *_LINKED]
    words += [word for crate in roots for word in ("--package", crate)]
    words += [word for platform in platforms for word in ("--target", platform.triple)]
    lines = {line.removesuffix(" (*)") for line in command.output(words, cwd=TREE).splitlines()}
    found = (re.match(r"(\S+) v(\S+)( \(.*\))?\|(.*)", line) for line in sorted(lines))
    # Those with a path are the project's own.
    return [Crate(each[1], each[2], each[4]) for each in found if each and each[3] is None]


def write(platforms: Collection[Platform], compiler: str, roots: Sequence[str] = CRATES) -> str:
    """Return the bill of materials for the libraries of some platforms."""
    hashes = _hashes()
    components = [_component("std", compiler, "MIT OR Apache-2.0", None, kind="generic")]
    if "seafoam-cli" in roots and any(platform.musl for platform in platforms):
        # The command `seafoam` is linked with it.
        components.append(_component("musl", _MUSL, "MIT", None, kind="generic"))
    if any(platform.system == "linux" for platform in platforms):
        licence = "Apache-2.0 WITH LLVM-exception"
        components.append(
            _component("zig-libunwind", tools.pinned("ziglang"), licence, None, kind="generic")
        )
    for each in crates(platforms, roots):
        checksum = hashes.get((each.name, each.version))
        components.append(_component(each.name, each.version, each.licence, checksum))
    own = _component("seafoam", version(), "Apache-2.0", None, kind="generic")
    document = {
        "$schema": _SCHEMA,
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": own},
        "components": components,
    }
    return json.dumps(document, indent=1) + "\n"


def _hashes() -> dict[tuple[str, str], str]:
    """Return the SHA-256 of each dependency's source package."""
    entry = r'name = "(.+)"\nversion = "(.+)"\nsource = ".+"\nchecksum = "(.+)"'
    found = re.findall(entry, (TREE / "Cargo.lock").read_text())
    return {(name, number): checksum for name, number, checksum in found}


def _component(
    name: str, number: str, licence: str, checksum: str | None, kind: str = "cargo"
) -> dict[str, object]:
    package = f"pkg:{kind}/{name}@{number}"
    component: dict[str, object] = {
        "type": "library",
        "bom-ref": package,
        "name": name,
        "version": number,
        # Older crates write a slash for OR.
        "licenses": [{"expression": re.sub(r"\s*/\s*", " OR ", licence)}],
        "purl": package,
    }
    if checksum is not None:
        component["hashes"] = [{"alg": "SHA-256", "content": checksum}]
    return component
