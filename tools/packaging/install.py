#!/usr/bin/env python3
"""Installs the C library, or removes it: `make install` and `make uninstall`.

Variables of the environment say where: PREFIX (/usr/local), LIBDIR (PREFIX/lib), INCLUDEDIR
(PREFIX/include), and DESTDIR, the folder in which packagers collect the files. LIBRARY_DIR is a
folder with libraries that were built already; without it, cargo builds them, with the profile
in SEAFOAM_BUILD_PROFILE.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))

from builder import c_library
from builder.c_library import Places
from builder.platforms import System
from builder.tree import TREE, version


def places() -> Places:
    """Return the folders that the environment names."""
    prefix = os.environ.get("PREFIX") or "/usr/local"
    libdir = os.environ.get("LIBDIR") or f"{prefix}/lib"
    includedir = os.environ.get("INCLUDEDIR") or f"{prefix}/include"
    for folder in (prefix, libdir, includedir):
        if not folder.startswith("/"):
            sys.exit(f"install: {folder} is not an absolute path")
    return Places(prefix, libdir, includedir, f"{prefix}/bin")


def libraries(names: tuple[str, ...]) -> Path:
    """Return the folder with the libraries, which are built if cargo is installed."""
    given = os.environ.get("LIBRARY_DIR")
    profile = os.environ.get("SEAFOAM_BUILD_PROFILE", "").strip() or "release"
    if profile not in ("release", "dist"):
        sys.exit(f"install: SEAFOAM_BUILD_PROFILE is {profile!r}, but takes release or dist")
    folder = Path(given or TREE / os.environ.get("CARGO_TARGET_DIR", "target") / profile)
    # Root often has no cargo, and installs what another user has built.
    has_cargo = subprocess.call("cargo --version >/dev/null 2>&1", shell=True, cwd=TREE) == 0
    if not given and has_cargo:
        if subprocess.call([sys.executable, TREE / "tools" / "rust_version.py"]) != 0:
            sys.exit(1)
        build = ["cargo", "build", "--locked", "--profile", profile, "-p", "seafoam-ffi"]
        build.append("--message-format=json-render-diagnostics")
        cargo = subprocess.run(build, cwd=TREE, stdout=subprocess.PIPE, check=False)
        if cargo.returncode != 0:
            sys.exit(1)
        # Cargo's configuration can choose another directory.
        files = (
            it for line in cargo.stdout.splitlines() for it in json.loads(line).get("filenames", ())
        )
        folder = next(Path(it).parent for it in files if it.endswith(names[0]))
    cure = f"build it with `cargo build --profile {profile} -p seafoam-ffi`"
    for name in names:
        if not (folder / name).is_file():
            sys.exit(f"install: {folder / name} does not exist; {cure}")
        if not given and not has_cargo and _is_outdated(folder / name):
            sys.exit(f"install: {folder / name} is older than its sources; {cure}")
    return folder


def _is_outdated(library: Path) -> bool:
    """Return whether a source that cargo lists beside the library has changed since its build."""
    listed = library.with_suffix(".d")
    rule = listed.read_text(encoding="utf-8") if listed.exists() else ""
    sources = [Path(it.replace("\\ ", " ")) for it in re.findall(r"(?:\\ |\S)+", rule)[1:]]
    return any(it.exists() and it.stat().st_mtime > library.stat().st_mtime for it in sources)


def main(arguments: list[str]) -> int:
    """Install, or remove with the argument `--remove`."""
    root, where = os.environ.get("DESTDIR", ""), places()
    if arguments == ["--remove"]:
        removed = c_library.remove(where, root)
        print(f"removed {len(removed)} files of seafoam from {root}{where.prefix}")
        return 0
    system: System = "macos" if sys.platform == "darwin" else "linux"
    names = ("libseafoam.a", "libseafoam.dylib" if system == "macos" else "libseafoam.so")
    files = c_library.entries(system, _musl(), libraries(names), where)
    os.umask(0o022)  # all users must be able to enter new directories
    c_library.write(files, root)
    print(f"installed seafoam {version()} into {root}{where.prefix}")
    return 0


def _musl() -> bool:
    """Return whether the C library of this system is musl."""
    return any(Path("/lib").glob("ld-musl-*")) and not any(Path("/lib64").glob("ld-linux-*"))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
