"""The linker for Windows, and import libraries."""

import shutil
from pathlib import Path

from builder import command, tools
from builder.binaries import functions
from builder.problem import missing
from builder.runner import npm_package
from builder.tree import TOOLS


def mingw(tool: str) -> str:
    """Return the name of a program of MinGW."""
    name = f"x86_64-w64-mingw32-{tool}"
    if shutil.which(name) is None:
        raise missing(name, "links libraries for Windows", "apt install mingw-w64")
    return name


def node_import_library() -> Path:
    """Return a folder with the import library for `node.exe`, where Windows has Node's functions.

    Node's package with its own headers lists their names.
    """
    folder = TOOLS / "libnode"
    if (folder / "libnode.dll").is_file():
        return folder
    names: set[str] = set()
    for definition in (npm_package("node-api-headers@1.9.0") / "def").glob("*.def"):
        names |= set(definition.read_text().partition("EXPORTS")[2].split())
    folder.mkdir(parents=True, exist_ok=True)
    make = [mingw("dlltool"), "-D", "node.exe", "-l", str(folder / "libnode.dll.a")]
    _make(folder, "node.exe", names, make)
    # The build script of napi looks for this name, and the linker for the other one.
    shutil.copy(folder / "libnode.dll.a", folder / "libnode.dll")
    return folder


def import_library(folder: Path) -> None:
    """Write the import library for MSVC beside the one for MinGW."""
    make = [tools.python(), "-m", "ziglang", "dlltool", "-m", "i386:x86-64", "-D", "seafoam.dll"]
    _make(folder, "seafoam.dll", functions(), [*make, "-l", str(folder / "seafoam.lib")])


def _make(folder: Path, library: str, names: set[str], words: list[str]) -> None:
    """Write an import library.

    GNU's and LLVM's dlltool write different formats. GNU's linker makes broken libraries if both
    occur, and MSVC expects that of LLVM.
    """
    definition = folder / "names.def"
    definition.write_text("\n".join([f"LIBRARY {library}", "EXPORTS", *sorted(names), ""]))
    log = command.log_file("import-libraries")
    command.run([*words, "-d", str(definition)], log=log)
    definition.unlink()
