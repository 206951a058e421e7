"""The build backend: maturin, after a check of the Rust toolchain, and with the command `seafoam`.

Without cargo, maturin alone downloads a whole toolchain without asking. With a compiler that is too
old, cargo complains about words in Cargo.toml that it does not know.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import maturin
from maturin import (
    build_sdist,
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
    _profile()
    return maturin.get_requires_for_build_wheel(config_settings)


get_requires_for_build_editable = get_requires_for_build_wheel


def get_requires_for_build_sdist(config_settings: Mapping[str, Any] | None = None) -> list[str]:
    """Return what an archive of the sources needs to be built, if there is cargo for it."""
    _check_toolchain()
    return maturin.get_requires_for_build_sdist(config_settings)


def build_wheel(
    wheel_directory: str,
    config_settings: Mapping[str, Any] | None = None,
    metadata_directory: str | None = None,
) -> str:
    """Write a wheel with the module and the command, and return its name."""
    return _build(maturin.build_wheel, wheel_directory, config_settings, metadata_directory)


def build_editable(
    wheel_directory: str,
    config_settings: Mapping[str, Any] | None = None,
    metadata_directory: str | None = None,
) -> str:
    """Do the same for `pip install --editable`."""
    return _build(maturin.build_editable, wheel_directory, config_settings, metadata_directory)


def _build(
    hook: Callable[..., str],
    directory: str,
    settings: Mapping[str, Any] | None,
    metadata: str | None,
) -> str:
    """Call maturin twice, because it puts either a module or a program into a wheel."""
    options = maturin.get_maturin_pep517_args(settings)
    if not any(option.startswith(("--profile", "--release")) for option in options):
        options = [*_profile(), *options]
    of_module = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    of_module.add_argument("--features", "-F", "--manifest-path", "-m", "--bindings", "-b")
    of_command = ["--bindings=bin", f"--manifest-path={_workspace() / 'cli' / 'Cargo.toml'}"]
    of_command += of_module.parse_known_args(options)[1]
    with tempfile.TemporaryDirectory() as work:
        command = maturin.build_wheel(work, {"maturin.build-args": of_command})
        module = hook(work, {"maturin.build-args": options}, metadata)
        add_command(Path(work, module), Path(work, command), Path(directory, module))
    return module


def add_command(module: Path, command: Path, target: Path) -> None:
    """Write a copy of the wheel `module` that also has the program of the wheel `command`."""
    with zipfile.ZipFile(command) as source:
        rows = source.read(_record(source)).decode().splitlines()
        (row,) = (row for row in rows if ".data/scripts/" in row)
        path, _, hash_and_size = row.partition(",")
        program, content = source.getinfo(path), source.read(path)
    with zipfile.ZipFile(module) as source, zipfile.ZipFile(target, "w") as wheel:
        record = _record(source)
        stem = record.removesuffix(".dist-info/RECORD")
        program.filename = f"{stem}.data/scripts/{Path(path).name}"
        wheel.writestr(program, content)
        for entry in source.infolist():
            added = f"{program.filename},{hash_and_size}\n" if entry.filename == record else ""
            wheel.writestr(entry, added.encode() + source.read(entry))


def _record(wheel: zipfile.ZipFile) -> str:
    return next(name for name in wheel.namelist() if name.endswith(".dist-info/RECORD"))


def _profile() -> list[str]:
    """Return the option for the profile that the user has chosen, if any."""
    profile = os.environ.get("SEAFOAM_BUILD_PROFILE", "").strip()
    if profile not in ("", "release", "dist"):
        sys.exit(f"seafoam: SEAFOAM_BUILD_PROFILE is {profile!r}, but takes release or dist")
    return [f"--profile={profile}"] if profile else []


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


def _workspace() -> Path:
    """Return cargo's workspace. An archive of the sources has pyproject.toml there, not in py/."""
    return Path.cwd() if Path("cli").is_dir() else Path.cwd().parent


def _oldest_rust() -> tuple[int, ...]:
    manifest = (_workspace() / "Cargo.toml").read_text(encoding="utf-8")
    (found,) = re.findall(r'^rust-version = "(\d+)\.(\d+)', manifest, re.MULTILINE)
    return tuple(map(int, found))
