"""The Pythons that trials need besides this machine's own, from conda-forge."""

import os
import shutil
from pathlib import Path

from builder import command
from builder.problem import MissingError, ProblemError, missing
from builder.progress import task
from builder.tree import TOOLS, TREE

PYTHON = (TREE / ".python-version").read_text(encoding="utf-8").strip()
"""The oldest Python that the wheels support."""


def python(name: str, *packages: str, subdir: str | None = None) -> Path:
    """Return a directory with Python for a platform of conda, by default that of this machine."""
    prefix = TOOLS / name
    ready = prefix / f".ready-{PYTHON}"
    if ready.is_file():
        return prefix
    create = [_installer(name), "create", "--yes", "--prefix", str(prefix)]
    create += ["--override-channels", "--channel", "conda-forge", f"python={PYTHON}", *packages]
    # conda detects the C library only for the platform of this machine.
    foreign = {"CONDA_SUBDIR": subdir, "CONDA_OVERRIDE_GLIBC": "2.28"} if subdir else {}
    log = command.log_file(name)
    shutil.rmtree(prefix, ignore_errors=True)
    try:
        command.run([*create, "--dry-run"], environment=foreign, log=log)
    except ProblemError as error:
        raise MissingError(f"conda-forge does not offer {name} {PYTHON} here: see {log}") from error
    with task(f"{name}, from conda-forge"):
        command.run(create, environment=foreign, log=log)
        ready.touch()
    return prefix


def _installer(wanted: str) -> str:
    # Where a machine has Miniconda outside of its search path, CONDA names the directory.
    outside = [f"{directory}/bin"] if (directory := os.environ.get("CONDA")) else []
    path = os.pathsep.join([os.environ.get("PATH", ""), *outside])
    for name in ("micromamba", "conda"):
        if found := shutil.which(name, path=path):
            return found
    raise missing("micromamba", f"fetches {wanted} for a trial", "see mamba.readthedocs.io")
