"""Checks finished libraries and programs: what they need of a system, and what they export.

LIEF reads the formats of all systems. It is installed with the tools for packages, so this module
runs as a program of its own: `python -m builder.binaries PLATFORM FOLDER UNWINDER PURPOSE...`,
where UNWINDER is `shared` or `own`.
"""

import hashlib
import re
import struct
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from builder import command, tools, unwinder
from builder.platforms import GLIBC, MACOS, Platform, choose
from builder.tree import TREE

# Of LIEF, which the type checker does not see.
type _Binary = Any

# What every Linux system has; manylinux2014 allows these and a few more.
_LINUX = re.compile(
    r"(lib(c|m|dl|rt|util|pthread)\.so(\.\d)?|libgcc_s\.so\.1|ld-linux.*|libc\.musl-.*)"
)
_MACOS = re.compile(r"/usr/lib/.*|/System/Library/.*")
# The run-time libraries of MinGW begin with lib; those of Windows, Node and Python do not.
_WINDOWS = re.compile(r"(?!lib).*", re.IGNORECASE)
# What loads each library by name.
_ENTRIES = {"python": "PyInit__native", "node": "napi_register_module_v1"}
_CHECKED = ("shared", "python", "node", "program")


def check(platform: Platform, folder: Path, purposes: Iterable[str], shares_unwinder: bool) -> None:
    """Raise `ProblemError` if a file would not work on some machine of its platform."""
    checked = [purpose for purpose in _CHECKED if purpose in purposes]
    words = [tools.python(), "-m", "builder.binaries", platform.name, str(folder)]
    words += ["shared" if shares_unwinder else "own", *checked]
    log = command.log_file(f"{platform.name}-binaries")
    command.run(words, cwd=TREE / "tools" / "packaging", log=log)


def functions() -> set[str]:
    """Return the names of all functions that the C header declares."""
    header = (TREE / "include" / "seafoam.h").read_text()
    without_comments = re.sub(r"/\*.*?\*/", "", header, flags=re.DOTALL)
    return set(re.findall(r"^[a-z][^;{}(]*\b(seafoam_\w+)\(", without_comments, re.MULTILINE))


def problems(
    platform: Platform,
    folder: Path,
    purposes: Iterable[str] = _CHECKED,
    shares_unwinder: bool = True,
) -> Iterator[str]:
    """Yield what is wrong with the libraries and the program in a folder."""
    import lief  # only in the environment for packages

    for purpose in purposes:
        path = folder / platform.libraries[purpose]
        binary = lief.parse(str(path))
        if binary is None:
            yield f"{path.name} is neither a library nor a program"
            continue
        if purpose != "program":
            exported = {symbol.name.removeprefix("_") for symbol in binary.exported_functions}
            wanted = {_ENTRIES[purpose].removeprefix("_")} if purpose in _ENTRIES else functions()
            if lacking := sorted(wanted - exported):
                yield f"{path.name} does not export {', '.join(lacking[:5])}"
        if platform.system == "linux":
            found = _linux(platform, binary, shares_unwinder and purpose != "program")
        elif platform.system == "macos":
            found = _macos(platform, binary, path)
        else:
            found = _windows(binary)
        yield from (f"{path.name} {each}" for each in found)


def _foreign(allowed: re.Pattern[str], names: Iterator[str]) -> Iterator[str]:
    yield from (f"needs {name}" for name in names if not allowed.fullmatch(name))


def _linux(platform: Platform, binary: _Binary, shares_unwinder: bool) -> Iterator[str]:
    yield from _foreign(_LINUX, iter(binary.libraries))
    needs_unwinder = unwinder.LIBRARY in binary.libraries
    if platform.glibc and shares_unwinder and not needs_unwinder:
        yield f"does not need {unwinder.LIBRARY}: a thread that ends inside of it would crash"
    if needs_unwinder and not shares_unwinder:
        yield f"needs {unwinder.LIBRARY}, which images with glibc alone lack"
    oldest = tuple(map(int, GLIBC.split(".")))
    newer = []
    for symbol in binary.imported_symbols:
        auxiliary = symbol.symbol_version and symbol.symbol_version.symbol_version_auxiliary
        found = re.fullmatch(r"GLIBC_([\d.]+)", auxiliary.name if auxiliary else "")
        if found and (platform.musl or tuple(map(int, found[1].split("."))) > oldest):
            newer.append(f"{symbol.name} ({found[1]})")
    if newer:
        yield f"needs functions of a newer glibc: {', '.join(sorted(newer))}"


def _windows(binary: _Binary) -> Iterator[str]:
    yield from _foreign(_WINDOWS, (each.name for each in binary.imports))
    # A broken import library has this effect. The first call of a function would crash.
    yield from (f"imports nothing from {each.name}" for each in binary.imports if not each.entries)


def _macos(platform: Platform, binary: _Binary, path: Path) -> Iterator[str]:
    names = [each.name for each in binary.libraries]
    # The first name is that of the library itself. A program has none.
    if path.suffix and not (own := names.pop(0)).startswith("@rpath/"):
        yield f"has the install name {own}"
    yield from _foreign(_MACOS, iter(names))
    version = ".".join(map(str, binary.build_version.minos[:2]))
    if version != MACOS:
        yield f"needs macOS {version}, not {MACOS}"
    if binary.symbol_command.strings_offset % 8:
        # https://github.com/rust-lang/rust/issues/157750
        yield "has a misaligned string table; macOS 27 would not load it"
    if binary.code_signature is None:
        # On Intel, macOS loads libraries without a signature, and zig writes none.
        if platform.arm64:
            yield "has no signature; macOS on arm64 would not load it"
    elif not signature_fits(path.read_bytes(), binary.code_signature.data_offset):
        yield "was changed after it was signed; macOS would not load it"


def signature_fits(content: bytes, offset: int) -> bool:
    """Return whether the hashes in a code signature are those of the file's pages."""
    # All numbers are big-endian. A signature is a list of parts, of which the directory is one.
    _, _, count = struct.unpack_from(">III", content, offset)
    parts = [struct.unpack_from(">II", content, offset + 12 + 8 * i) for i in range(count)]
    start = offset + next(place for kind, place in parts if kind == 0)
    hashes, _, _, slots, limit = struct.unpack_from(">IIIII", content, start + 16)
    size, page = content[start + 36], 1 << content[start + 39]
    for slot in range(slots):
        part = content[slot * page : min((slot + 1) * page, limit)]
        at = start + hashes + slot * size
        if hashlib.sha256(part).digest()[:size] != content[at : at + size]:
            return False
    return bool(slots)


def main(arguments: list[str]) -> int:
    """Print what is wrong, and return 1 if there is anything."""
    (platform,) = choose(arguments[:1])
    found = list(problems(platform, Path(arguments[1]), arguments[3:], arguments[2] == "shared"))
    print(*found, sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
