"""The packages for Python: the sources, and a wheel for each platform.

maturin writes the sources with their metadata. A wheel is the Python files and the metadata of
these sources, and a native module and the command `seafoam`, which were compiled along with the
other libraries. maturin could build wheels too, but it would compile the engine again for each of
them.
"""

from __future__ import annotations

import base64
import hashlib
import tarfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

from builder import command, free_threaded, tools
from builder.platforms import Platform
from builder.tree import TREE, python_version


@dataclass(frozen=True)
class Abi:
    """The builds of Python that load a module."""

    tag: str
    module: str
    """The name of the module. On Windows it is `_native.pyd` for all of them."""


STABLE = Abi("cp310-abi3", "_native.abi3.so")
FREE_THREADED = Abi(free_threaded.TAG, "_native.so")


def sources(dist: Path) -> Path:
    """Write the source package."""
    maturin = [tools.program("maturin"), "sdist", "--manifest-path", "py/Cargo.toml"]
    command.run([*maturin, "--out", str(dist)], cwd=TREE, log=command.log_file("sdist"))
    return dist / f"seafoam-{python_version()}.tar.gz"


def build(
    platform: Platform, libraries: Path, sdist: Path, bill: str, dist: Path, abi: Abi = STABLE
) -> Path:
    """Write a wheel of a platform."""
    name = f"seafoam-{python_version()}"
    info = f"{name}.dist-info"
    files = _python_files(sdist)
    files[f"{info}/METADATA"] = files.pop("PKG-INFO")
    module = "_native.pyd" if platform.system == "windows" else abi.module
    files[f"seafoam/{module}"] = (libraries / platform.libraries["python"]).read_bytes()
    # Installers put these files where programs are found.
    program = platform.libraries["program"]
    files[f"{name}.data/scripts/{program}"] = (libraries / program).read_bytes()
    tags = "".join(f"Tag: {abi.tag}-{tag}\n" for tag in platform.wheel)
    about = f"Wheel-Version: 1.0\nGenerator: seafoam\nRoot-Is-Purelib: false\n{tags}"
    files[f"{info}/WHEEL"] = about.encode()
    files[f"{info}/licenses/LICENSE"] = (TREE / "LICENSE").read_bytes()
    files[f"{info}/sboms/seafoam.cdx.json"] = bill.encode()
    files[f"{info}/RECORD"] = _record(files, f"{info}/RECORD")

    wheel = dist / f"{name}-{abi.tag}-{'.'.join(platform.wheel)}.whl"
    with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for path, content in files.items():
            # One date for all files, so that the same contents give the same wheel.
            entry = zipfile.ZipInfo(path)
            executable = path.endswith(".so") or "/scripts/" in path
            entry.external_attr = (0o100755 if executable else 0o100644) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def _python_files(sdist: Path) -> dict[str, bytes]:
    """Return the Python package and its metadata from the source package."""
    files = {}
    with tarfile.open(sdist) as archive:
        for member in archive:
            path = member.name.partition("/")[2]
            content = archive.extractfile(member)
            if content and (path == "PKG-INFO" or path.startswith("python/")):
                files[path.removeprefix("python/")] = content.read()
    return dict(sorted(files.items()))


def _record(files: dict[str, bytes], itself: str) -> bytes:
    """Return the list of all files with their hashes, which installers compare."""
    lines = []
    for path, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=")
        lines.append(f"{path},sha256={digest.decode()},{len(content)}\n")
    return "".join([*lines, f"{itself},,\n"]).encode()
