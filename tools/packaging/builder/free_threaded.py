"""Python's free-threaded builds, which run without the global interpreter lock.

Before Python 3.15 they load no module with a stable ABI, so each version needs a wheel of its own.
The stable ABI for them that 3.15 adds (`abi3t`, PEP 803) is not built yet.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from builder import command
from builder.problem import missing
from builder.progress import task
from builder.tree import BUILT, TOOLS

VERSION = "3.14"
TAG = "cp314-cp314t"

_CONFIG = f"""\
implementation=CPython
version={VERSION}
shared=true
build_flags=Py_GIL_DISABLED
"""


def config() -> Path:
    """Return a file that tells PyO3 which Python to compile for."""
    BUILT.mkdir(parents=True, exist_ok=True)
    path = BUILT / f"python{VERSION}t.txt"
    # PyO3 is compiled again for a newer file.
    if not path.is_file() or path.read_text() != _CONFIG:
        path.write_text(_CONFIG)
    return path


def interpreter() -> str:
    """Return a free-threaded Python for this machine, from conda-forge if none is installed."""
    name = f"python{VERSION}t"
    found = shutil.which(name)
    if found is not None:
        return found
    folder = TOOLS / name
    ready = folder / ".ready"
    if not ready.is_file():
        create = [_conda(name), "create", "--yes", "--quiet", "--prefix", str(folder)]
        with task(f"{name}, from conda-forge"):
            shutil.rmtree(folder, ignore_errors=True)
            wanted = ["--override-channels", "--channel", "conda-forge", f"python={VERSION}"]
            log = command.log_file(name)
            command.run([*create, *wanted, "python-freethreading"], log=log)
            ready.touch()
    return str(folder / "bin" / name)


def _conda(wanted: str) -> str:
    """Return a program that installs packages of conda-forge."""
    # Where a machine has Miniconda outside of its search path, CONDA names the folder.
    outside = [f"{folder}/bin"] if (folder := os.environ.get("CONDA")) else []
    path = os.pathsep.join([os.environ.get("PATH", ""), *outside])
    for name in ("micromamba", "conda"):
        found = shutil.which(name, path=path)
        if found is not None:
            return found
    raise missing(wanted, "tries a wheel", f"uv python install {VERSION}t, or install micromamba")
