"""Where the files of the C library go: for `make install`, `make uninstall` and the archives."""

import os
import re
from dataclasses import dataclass
from pathlib import Path

from builder.archive import Entry
from builder.platforms import System
from builder.tree import TREE, version

TEMPLATES = TREE / "tools" / "packaging" / "c"
INCLUDE = TREE / "include"

# What a program with the static library is linked with: what `rustc --print native-static-libs`
# prints for each system, but with the static unwinder of GCC instead of the shared one.
_STATIC_LIBRARIES = {
    "musl": "-lgcc_eh -lc",
    "macos": "-lSystem -lc -lm",
    "windows": "-lkernel32 -lntdll -luserenv -lws2_32 -ldbghelp",
}
_CMAKE_SHARED = {
    "linux": (
        'IMPORTED_LOCATION "${_seafoam_libdir}/libseafoam.so.@VERSION@"',
        'IMPORTED_SONAME "libseafoam.so.@MAJOR@"',
    ),
    "macos": (
        'IMPORTED_LOCATION "${_seafoam_libdir}/libseafoam.@MAJOR@.dylib"',
        'IMPORTED_SONAME "@rpath/libseafoam.@MAJOR@.dylib"',
    ),
    "windows": (
        'IMPORTED_LOCATION "${_seafoam_libdir}/../bin/seafoam.dll"',
        'IMPORTED_IMPLIB "${_seafoam_libdir}/${_seafoam_import}"',
    ),
}

_CMAKE_BEFORE = """\
if(MSVC)
  set(_seafoam_import seafoam.lib)
else()
  set(_seafoam_import libseafoam.dll.a)
endif()
"""


@dataclass(frozen=True)
class Places:
    """The folders of an installation. All paths are absolute."""

    prefix: str
    libdir: str
    includedir: str
    bindir: str
    movable: bool = False
    """Whether the files find each other wherever the folder is, as in an archive."""

    @staticmethod
    def under(prefix: str, movable: bool = False) -> Places:
        """Return the usual folders below a prefix."""
        return Places(prefix, f"{prefix}/lib", f"{prefix}/include", f"{prefix}/bin", movable)


def entries(system: System, musl: bool, built: Path, places: Places) -> dict[str, Entry]:
    """Return every file of the library, by its absolute path."""
    files = _libraries(system, built, places)
    for header in sorted(INCLUDE.rglob("*.h*")):
        name = header.relative_to(INCLUDE).as_posix()
        files[f"{places.includedir}/{name}"] = Entry(header.read_bytes())
    values = _values(system, musl, places)
    for name, folder in {
        "seafoam.pc": "pkgconfig",
        "seafoam-static.pc": "pkgconfig",
        "seafoamConfig.cmake": "cmake/seafoam",
        "seafoamConfigVersion.cmake": "cmake/seafoam",
    }.items():
        text = (TEMPLATES / f"{name}.in").read_text()
        files[f"{places.libdir}/{folder}/{name}"] = Entry(_filled(text, values).encode())
    return files


def _libraries(system: System, built: Path, places: Places) -> dict[str, Entry]:
    """Return the shared and the static library, and the links to them."""
    number, major, lib = version(), version().partition(".")[0], places.libdir
    files = {f"{lib}/libseafoam.a": Entry((built / "libseafoam.a").read_bytes())}
    if system == "linux":
        shared = Entry((built / "libseafoam.so").read_bytes(), executable=True)
        files[f"{lib}/libseafoam.so.{number}"] = shared
        files[f"{lib}/libseafoam.so.{major}"] = Entry(link=f"libseafoam.so.{number}")
        files[f"{lib}/libseafoam.so"] = Entry(link=f"libseafoam.so.{major}")
    elif system == "macos":
        shared = Entry((built / "libseafoam.dylib").read_bytes(), executable=True)
        files[f"{lib}/libseafoam.{major}.dylib"] = shared
        files[f"{lib}/libseafoam.dylib"] = Entry(link=f"libseafoam.{major}.dylib")
    else:
        shared = Entry((built / "seafoam.dll").read_bytes(), executable=True)
        files[f"{places.bindir}/seafoam.dll"] = shared
        for name in ("libseafoam.dll.a", "seafoam.lib"):
            files[f"{lib}/{name}"] = Entry((built / name).read_bytes())
    return files


def _values(system: System, musl: bool, places: Places) -> dict[str, str]:
    """Return what stands between @ signs in the templates."""
    static = _STATIC_LIBRARIES.get("musl" if musl else system)
    if static is None:
        static = (TEMPLATES / "native-static-libs").read_text().strip()
    prefix = places.prefix
    if places.movable:
        up = os.path.relpath(places.prefix, f"{places.libdir}/pkgconfig")
        prefix = f"${{pcfiledir}}/{up}"
    return {
        "CMAKE_BEFORE": _CMAKE_BEFORE if system == "windows" else "",
        "CMAKE_SHARED": "\n    ".join(_CMAKE_SHARED[system]),
        # The install name begins with @rpath, and dyld searches no directory for it by default.
        "RUN_PATH": " -Wl,-rpath,${libdir}" if system == "macos" else "",
        "STATIC_LIBS": static,
        "STATIC_LIBS_LIST": ";".join(re.findall(r"-l(\S+)", static)),
        "PREFIX": prefix.replace(" ", "\\ "),  # as pkg-config needs it
        "LIBDIR": _below(places.libdir, places.prefix).replace(" ", "\\ "),
        "INCLUDEDIR": _below(places.includedir, places.prefix).replace(" ", "\\ "),
        "INCLUDEDIR_FROM_LIBDIR": os.path.relpath(places.includedir, places.libdir),
        "VERSION": version(),
        "MAJOR": version().partition(".")[0],
    }


def _below(folder: str, prefix: str) -> str:
    """Return a folder as pkg-config writes it: relative to the prefix, if it is in there."""
    return f"${{prefix}}{folder[len(prefix) :]}" if folder.startswith(f"{prefix}/") else folder


def _filled(text: str, values: dict[str, str]) -> str:
    """Fill a template. A value may contain others that come after it."""
    for name, value in values.items():
        text = text.replace(f"@{name}@", value)
    return text


def write(files: dict[str, Entry], root: str) -> None:
    """Write files below a folder, or into the system if that is empty."""
    for path, entry in files.items():
        target = Path(f"{root}{path}")
        target.parent.mkdir(parents=True, exist_ok=True)
        # A new file, not new contents: running programs may have the old one mapped.
        new = target.with_name(f".{target.name}.new")
        new.unlink(missing_ok=True)
        if entry.link is not None:
            new.symlink_to(entry.link)
        else:
            new.write_bytes(entry.content)
            new.chmod(0o755 if entry.executable else 0o644)
        new.replace(target)


def remove(places: Places, root: str) -> list[str]:
    """Remove every file that an installation of any version has there. Return their paths."""
    lib, include = places.libdir, places.includedir
    patterns = (
        (lib, "libseafoam.*"),
        (lib, "seafoam.lib"),
        (places.bindir, "seafoam.dll"),
        (f"{lib}/pkgconfig", "seafoam.pc"),
        (f"{lib}/pkgconfig", "seafoam-static.pc"),
        (f"{lib}/cmake/seafoam", "seafoamConfig*.cmake"),
        (include, "seafoam.h*"),
        (f"{include}/seafoam", "*.hpp"),
    )
    removed = []
    for folder, pattern in patterns:
        for path in sorted(Path(f"{root}{folder}").glob(pattern)):
            path.unlink()
            removed.append(str(path))
    for folder in (f"{lib}/cmake/seafoam", f"{include}/seafoam"):
        path = Path(f"{root}{folder}")
        if path.is_dir() and not any(path.iterdir()):
            path.rmdir()
    return removed
