"""The runtime libraries that compilers and linkers add to the binaries, unknown to cargo."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path

from builder import command, engine, tools
from builder.platforms import Platform

# The version in the package ziglang that tools/requirements-wheels.txt names.
_MUSL = "1.2.5"


@dataclass(frozen=True)
class Library:
    """A library that is linked statically."""

    name: str
    version: str | None
    licence: str
    file_in_zig: str | None = None
    """The licence text in zig's installation, or None if the licence needs no separate text."""

    def __str__(self) -> str:
        """Return the name with the version."""
        return f"{self.name} {self.version}" if self.version else self.name

    def text(self) -> str | None:
        """Return the licence text."""
        if self.file_in_zig is None:
            return None
        tools.install()
        (zig,) = tools.FOLDER.glob("lib/*/site-packages/ziglang")
        return (zig / self.file_in_zig).read_text(encoding="utf-8")


def linked(built: Mapping[Platform, Path], crates: Collection[str]) -> list[Library]:
    """Return the libraries in the binaries of some crates, which are in the directories `built`."""
    compilers = sorted({engine.compiler_of(folder) for folder in built.values()})
    found = [Library("std", each, "MIT OR Apache-2.0") for each in compilers]
    systems, zig = {platform.system for platform in built}, tools.pinned("ziglang")
    if systems - {"windows"}:
        found.append(Library("zig-compiler-rt", zig, "MIT", "LICENSE"))
    if "linux" in systems:
        licence = "Apache-2.0 WITH LLVM-exception"
        found.append(Library("zig-libunwind", zig, licence, "lib/libunwind/LICENSE.TXT"))
    if "seafoam-cli" in crates and any(platform.musl for platform in built):
        found.append(Library("musl", _MUSL, "MIT", "lib/libc/musl/COPYRIGHT"))
    if "windows" in systems:
        found.append(Library("mingw-w64", None, "ZPL-2.1", "lib/libc/mingw/COPYING"))
        found.append(Library("libgcc", None, "GPL-3.0-or-later WITH GCC-exception-3.1"))
    return found


def rust_notices() -> bytes | None:
    """Return the notices of Rust's standard library. Compilers of distributions lack the file."""
    sysroot = Path(command.output(["rustc", "--print", "sysroot"]).strip())
    file = sysroot / "share" / "doc" / "rust" / "COPYRIGHT-library.html"
    return file.read_bytes() if file.is_file() else None
