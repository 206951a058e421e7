"""The Python packages that builds need: maturin, zig as a linker, and a reader of binaries."""

import hashlib
import re
import shutil
import sys
from pathlib import Path

from builder import command
from builder.problem import missing
from builder.progress import task
from builder.tree import TOOLS, TREE

REQUIREMENTS = TREE / "tools" / "requirements-wheels.txt"
FOLDER = TOOLS / "packaging"
BIN = FOLDER / "bin"
# The last file that is written, so its presence means that the folder is complete.
_READY = FOLDER / ".ready"


def program(name: str) -> str:
    """Return a program of the tools. The tests run with those of the developers."""
    return str(BIN / name) if (BIN / name).exists() else name


def python() -> str:
    """Return the Python that has the tools, and pip."""
    return program("python") if BIN.is_dir() else sys.executable


def pinned(package: str) -> str:
    """Return the version of a tool that is installed for builds."""
    (number,) = re.findall(rf"^{package}==(\S+)$", REQUIREMENTS.read_text(), re.MULTILINE)
    return str(number)


def install() -> None:
    """Install the tools into the checkout, unless they are there and current."""
    wanted = hashlib.sha256(REQUIREMENTS.read_bytes()).hexdigest()
    if _READY.is_file() and _READY.read_text() == wanted:
        return
    with task(f"tools for packages, into {FOLDER.relative_to(TREE)}"):
        log = command.log_file("tools")
        if _READY.is_file():
            # Complete, but for other versions: pip replaces only what changed.
            _READY.unlink()
        else:
            _create(log)
        pip = [python(), "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
        command.run([*pip, "--requirement", str(REQUIREMENTS)], log=log)
        _READY.write_text(wanted)


def _create(log: Path) -> None:
    """Make an empty environment for the tools."""
    shutil.rmtree(FOLDER, ignore_errors=True)
    try:
        import ensurepip  # noqa: F401  # what Debian's Python lacks without its package
    except ImportError:
        cure = "apt install python3-venv"
        raise missing("Python's module venv", "makes a place for the tools", cure) from None
    command.run([sys.executable, "-m", "venv", str(FOLDER)], log=log)
