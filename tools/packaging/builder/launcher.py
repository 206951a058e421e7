"""Compiles the command `seafoam` of the wheel and of the npm package: ../launcher.c.

The module and the addon refer to symbols of their interpreter. The command never uses these, but
the dynamic linker demands them, so each launcher exports stand-ins. Windows binds each symbol to a
named file, so its packages have the complete program instead.
"""

import re
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

from builder import command, tools
from builder.platforms import GLIBC, MACOS, Platform
from builder.problem import ProblemError
from builder.tree import TREE, version

SOURCE = TREE / "tools" / "packaging" / "launcher.c"
# Where installers put the library, seen from the directory of the command.
PLACES = {
    "python": (
        "../lib*/python*/*-packages/seafoam/_native*.so",  # an environment, the system, or --user
        "../seafoam/_native*.so",  # --target
        "../../seafoam/_native*.so",  # an unpacked wheel, into which an environment has links
    ),
    "node": ("seafoam.*.node",),
}
_OF_INTERPRETER = re.compile(r"(_?Py|napi_|node_api_|uv_)\w+")
# LIEF's `imported_symbols` leaves out symbols without a type, as those of the interpreter are.
_LIST_IMPORTS = (
    "import lief, sys; binary = lief.parse(sys.argv[1]); "
    "print(*(symbol.name for symbol in binary.symbols if symbol.value == 0))"
)


def program(platform: Platform, folder: Path, language: str) -> Path:
    """Return the file that the package of a language installs as the command."""
    name = f"launcher-{language}" if platform.has_launcher else platform.libraries["program"]
    return folder / name


def build(platform: Platform, folder: Path, purposes: Iterable[str]) -> None:
    """Write a launcher beside each library that contains the command."""
    if not platform.has_launcher:
        return
    for language in sorted(PLACES.keys() & purposes):
        library = folder / platform.libraries[language]
        imported = command.output([tools.python(), "-c", _LIST_IMPORTS, str(library)]).split()
        if platform.system == "macos":
            imported = [name.removeprefix("_") for name in imported]
        link(compiler(platform), language, imported, program(platform, folder, language))


def compiler(platform: Platform) -> list[str]:
    """Return the command that compiles a dynamically linked program for a platform."""
    processor = "aarch64" if platform.arm64 else "x86_64"
    linux = "linux-musl" if platform.musl else f"linux-gnu.{GLIBC}"
    system = f"macos.{MACOS}" if platform.system == "macos" else linux
    return [tools.python(), "-m", "ziglang", "cc", "-target", f"{processor}-{system}", "-dynamic"]


def link(cc: Sequence[str], language: str, imported: Iterable[str], launcher: Path) -> None:
    """Compile the launcher of a library that imports these symbols."""
    entry = "seafoam_command_" + version().partition("-")[0].replace(".", "_")
    places = ",".join(f'"{place}"' for place in PLACES[language])
    names = sorted(set(filter(_OF_INTERPRETER.fullmatch, imported)))
    if not names:
        raise ProblemError(f"Found no symbol of the interpreter in the library for {language}")
    with tempfile.TemporaryDirectory(prefix="seafoam-") as work:
        stand_ins = Path(work, "stand_ins.c")
        definition = "__attribute__((used)) void {}(void) {{ __builtin_trap(); }}\n"
        stand_ins.write_text("".join(map(definition.format, names)))
        words = [*cc, "-Os", "-s", "-Wall", "-Wextra", "-fPIE", "-pie", "-rdynamic"]
        words += [f'-DENTRY="{entry}"', f"-DPLACES={places}", str(SOURCE), str(stand_ins)]
        words += ["-ldl", "-o", str(launcher)]
        command.run(words, log=command.log_file("launcher"))
