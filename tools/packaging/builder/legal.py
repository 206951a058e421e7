"""The files that every package carries: licence, third-party notices and bill of materials."""

import json
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path

from builder import bill, engine, notices, runtime
from builder.platforms import PLATFORMS, Platform
from builder.tree import TREE

BILL = "seafoam.cdx.json"


@dataclass(frozen=True)
class Legal:
    """The files of one package."""

    licences: Mapping[str, bytes]
    """LICENSE and the notices, by file name."""
    bill: bytes

    @property
    def files(self) -> dict[str, bytes]:
        """All files by name, for packages that keep them in one directory."""
        return {**self.licences, BILL: self.bill}

    def write(self, folder: Path) -> None:
        """Write all files into a directory."""
        folder.mkdir(parents=True, exist_ok=True)
        for name, content in self.files.items():
            (folder / name).write_bytes(content)


def of_binaries(
    built: Mapping[Platform, Path], *crates: str, built_with: Collection[str] = engine.CRATES
) -> Legal:
    """Return the files for the binaries of some crates, which are in the directories `built`."""
    linked = runtime.linked(built, crates)
    legal = _of(bill.write(crates, built, linked, built_with), linked)
    if page := runtime.rust_notices():
        return Legal({**legal.licences, "NOTICE-rust.html": page}, legal.bill)
    return legal


def of_sources(crate: str) -> Legal:
    """Return the files for the sources of a crate. They cover its locked dependencies."""
    return _of(bill.write([crate], PLATFORMS, ()), ())


def _of(document: bill.Document, linked: Collection[runtime.Library]) -> Legal:
    text = notices.write(bill.third_party_crates(document), linked)
    licences = {"LICENSE": (TREE / "LICENSE").read_bytes(), "NOTICE": text.encode()}
    return Legal(licences, f"{json.dumps(document, indent=1)}\n".encode())
