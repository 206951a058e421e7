"""The packages for Python: the sources, and a wheel for each platform.

maturin writes the sources with their metadata. A wheel is the Python files and the metadata of
these sources, and a native module and the command `seafoam`, which were compiled along with the
other libraries. maturin could build wheels too, but it would compile the engine again for each of
them.
"""

import base64
import hashlib
import re
import tarfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

from builder import archive, command, free_threaded, launcher, legal, names, tools
from builder.archive import Entry
from builder.platforms import Platform
from builder.tree import TREE, python_version


@dataclass(frozen=True)
class Abi:
    """The builds of Python that load a module."""

    tag: str
    module: str
    """The name of the module. On Windows it is `_native.pyd` for all of them."""


STABLE = Abi("cp315-abi3", "_native.abi3.so")
FREE_THREADED = Abi(free_threaded.TAG, "_native.so")


def stem() -> str:
    """Return the start of the file names: the distribution name, normalised, and the version."""
    return f"{re.sub(r'[-_.]+', '_', names.read().python).lower()}-{python_version()}"


def sources(dist: Path) -> Path:
    """Write the source package."""
    maturin = [tools.program("maturin"), "sdist", "--manifest-path", "py/Cargo.toml"]
    command.run([*maturin, "--out", str(dist)], cwd=TREE, log=command.log_file("sdist"))
    sdist = dist / f"{stem()}.tar.gz"
    files, carried = _unpacked(sdist), legal.of_sources("seafoam-py")
    files |= {name: Entry(content) for name, content in carried.files.items()}
    files["PKG-INFO"] = Entry(_with_licences(files["PKG-INFO"].content, carried))
    # A wheel that is built from these sources gets the notices too.
    project, listed = files["pyproject.toml"].content, b'license-files = ["LICENSE"'
    files["pyproject.toml"] = Entry(project.replace(listed, listed + b', "NOTICE"'))
    archive.write(sdist, {f"{stem()}/{name}": entry for name, entry in files.items()})
    return sdist


def build(platform: Platform, libraries: Path, sdist: Path, dist: Path, abi: Abi = STABLE) -> Path:
    """Write a wheel of a platform."""
    name = stem()
    info = f"{name}.dist-info"
    source = _unpacked(sdist)
    files = {
        path.removeprefix("python/"): entry.content
        for path, entry in source.items()
        if path.startswith("python/")
    }
    carried = legal.of_binaries({platform: libraries}, "seafoam-py", "seafoam-cli")
    files[f"{info}/METADATA"] = _with_licences(source["PKG-INFO"].content, carried)
    module = "_native.pyd" if platform.system == "windows" else abi.module
    files[f"seafoam/{module}"] = (libraries / platform.libraries["python"]).read_bytes()
    # Installers put these files where programs are found.
    program = platform.libraries["program"]
    files[f"{name}.data/scripts/{program}"] = launcher.program(
        platform, libraries, "python"
    ).read_bytes()
    tags = "".join(f"Tag: {abi.tag}-{tag}\n" for tag in platform.wheel)
    about = f"Wheel-Version: 1.0\nGenerator: seafoam\nRoot-Is-Purelib: false\n{tags}"
    files[f"{info}/WHEEL"] = about.encode()
    files |= {f"{info}/licenses/{file}": content for file, content in carried.licences.items()}
    files[f"{info}/sboms/{legal.BILL}"] = carried.bill
    files[f"{info}/RECORD"] = _record(files, f"{info}/RECORD")

    wheel = dist / f"{name}-{abi.tag}-{'.'.join(platform.wheel)}.whl"
    with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as packed:
        for path, content in files.items():
            # One date for all files, so that the same contents give the same wheel.
            entry = zipfile.ZipInfo(path)
            executable = path.endswith(".so") or "/scripts/" in path
            entry.external_attr = (0o100755 if executable else 0o100644) << 16
            packed.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def _unpacked(sdist: Path) -> dict[str, Entry]:
    """Return the files of the source package, without its top directory."""
    files = {}
    with tarfile.open(sdist) as packed:
        for member in packed:
            if content := packed.extractfile(member):
                entry = Entry(content.read(), executable=bool(member.mode & 0o100))
                files[member.name.partition("/")[2]] = entry
    return dict(sorted(files.items()))


def _with_licences(metadata: bytes, carried: legal.Legal) -> bytes:
    """Return core metadata whose `License-File` fields name exactly the given files."""
    head, _, description = metadata.decode().partition("\n\n")
    fields = [line for line in head.splitlines() if not line.startswith("License-File:")]
    fields += [f"License-File: {name}" for name in carried.licences]
    return "\n".join([*fields, "", description]).encode()


def _record(files: dict[str, bytes], itself: str) -> bytes:
    """Return the list of all files with their hashes, which installers compare."""
    lines = []
    for path, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=")
        lines.append(f"{path},sha256={digest.decode()},{len(content)}\n")
    return "".join([*lines, f"{itself},,\n"]).encode()
