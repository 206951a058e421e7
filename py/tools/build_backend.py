"""The build backend: maturin, after a check of the Rust toolchain.

Without cargo, maturin alone downloads a whole toolchain without asking. With a compiler that is too
old, cargo complains about words in Cargo.toml that it does not know.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import maturin
from maturin import (
    build_editable,
    build_sdist,
    build_wheel,
    prepare_metadata_for_build_editable,
    prepare_metadata_for_build_wheel,
)

__all__ = [
    "build_editable",
    "build_sdist",
    "build_wheel",
    "get_requires_for_build_editable",
    "get_requires_for_build_sdist",
    "get_requires_for_build_wheel",
    "prepare_metadata_for_build_editable",
    "prepare_metadata_for_build_wheel",
]


def get_requires_for_build_wheel(config_settings: Mapping[str, Any] | None = None) -> list[str]:
    """Return what a wheel needs to be built, if there is a compiler for it."""
    _check_toolchain()
    return maturin.get_requires_for_build_wheel(config_settings)


get_requires_for_build_editable = get_requires_for_build_wheel


def get_requires_for_build_sdist(config_settings: Mapping[str, Any] | None = None) -> list[str]:
    """Return what an archive of the sources needs to be built, if there is cargo for it."""
    _check_toolchain()
    return maturin.get_requires_for_build_sdist(config_settings)


def _check_toolchain() -> None:
    oldest = _oldest_rust()
    found = _problem(oldest)
    if found is not None:
        wanted = ".".join(map(str, oldest))
        sys.exit(
            f"seafoam: {found}. Installing seafoam from source compiles it, which needs Rust\n"
            f"{wanted} or later and a C compiler. Get Rust from your system or from\n"
            "https://rustup.rs, then try again."
        )


def _problem(oldest: tuple[int, ...]) -> str | None:
    """Return why cargo cannot be used, or None if it can."""
    cargo = shutil.which("cargo")
    if cargo is None:
        return "cargo is not installed"
    answer = subprocess.run([cargo, "--version"], capture_output=True, text=True, check=False)
    if answer.returncode != 0:
        return f"cargo does not run: {answer.stderr.strip()}"
    found = re.search(r"\d+\.\d+", answer.stdout)
    if found is None or tuple(map(int, found[0].split("."))) < oldest:
        return f"this is {answer.stdout.strip()}"
    return None


def _oldest_rust() -> tuple[int, ...]:
    """Return `rust-version` of the workspace, which an archive of the sources has beside it."""
    for folder in (Path.cwd().parent, Path.cwd()):
        manifest = folder / "Cargo.toml"
        text = manifest.read_text(encoding="utf-8") if manifest.is_file() else ""
        found = re.search(r'^rust-version = "(\d+)\.(\d+)', text, re.MULTILINE)
        if found is not None:
            return int(found[1]), int(found[2])
    raise FileNotFoundError("no Cargo.toml with a rust-version above py/")
