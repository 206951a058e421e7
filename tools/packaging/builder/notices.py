"""The licence texts of everything that the Go module's libraries contain."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Collection
from pathlib import Path

from builder import bill, command, go_engine, toolchain, tools
from builder.platforms import Platform
from builder.problem import ProblemError

_LICENCE_FILE = re.compile(r"licen[cs]e|copying|copyright|notice", re.IGNORECASE)
_RULE = "=" * 100
_HEAD = """\
The libraries in this module contain the following software of others. seafoam.cdx.json lists it
with versions and checksums.

They also contain Rust's standard library, copyright The Rust Project Developers, under the Apache
License 2.0, whose text is in LICENSE.
"""


def write(platforms: Collection[Platform], folder: Path) -> None:
    """Write NOTICE, with each distinct text once, and the notices that come with the compiler."""
    users: dict[str, list[str]] = {}
    for crate in bill.crates(platforms, go_engine.CRATES):
        for text in texts(crate):
            users.setdefault(text, []).append(f"{crate.name} {crate.version}")
    if any(platform.system == "linux" for platform in platforms):
        (file,) = tools.FOLDER.glob("lib/*/site-packages/ziglang/lib/libunwind/LICENSE.TXT")
        users.setdefault(_text(file), []).append("libunwind of LLVM")
    parts = []
    for text, names in users.items():
        title = textwrap.fill(", ".join(names), len(_RULE), break_on_hyphens=False)
        parts.append(f"{_RULE}\n{title}\n{_RULE}\n\n{text}\n")
    (folder / "NOTICE").write_text("\n".join([_HEAD, *parts]), encoding="utf-8")
    rustc = toolchain.prepare(next(iter(platforms))).rustc
    sysroot = Path(command.output([rustc, "--print", "sysroot"]).strip())
    # Compilers of distributions lack this file.
    for file in sysroot.glob("share/doc/rust/COPYRIGHT-library.html"):
        (folder / "NOTICE-rust.html").write_bytes(file.read_bytes())


def texts(crate: bill.Crate) -> list[str]:
    """Return the licence texts of a crate. One without any must offer our own licence."""
    files = sorted(each for each in crate.folder.iterdir() if _LICENCE_FILE.match(each.name))
    if files:
        return [_text(file) for file in files]
    if "Apache-2.0" in crate.licence.split(" OR "):
        return ["Used under the Apache License 2.0, whose text is in LICENSE."]
    raise ProblemError(f"{crate.folder} has no licence text to pass on")


def _text(file: Path) -> str:
    return file.read_text(encoding="utf-8", errors="replace").strip("\n")
