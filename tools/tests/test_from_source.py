"""The errors of an installation from source. `make from-source` tests those that succeed."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TREE = Path(__file__).resolve().parents[2]
HOOKS = "import build_backend; print(build_backend.get_requires_for_build_wheel())"
INSTALLERS = {
    "pip": ([sys.executable, "-c", HOOKS], TREE / "py"),
    "npm": ([shutil.which("node") or "node", str(TREE / "tools" / "prepare_npm.mjs")], TREE),
}


@pytest.mark.parametrize("installer", INSTALLERS)
@pytest.mark.parametrize(
    ("cargo", "problem"),
    [
        (None, "cargo is not installed"),
        ("echo cargo 1.63.0 '(fd9c4297c 2022-07-01)'", "1.63"),
        ("echo no toolchain is configured >&2; exit 1", "no toolchain is configured"),
    ],
)
def test_the_error_says_what_to_install(
    tmp_path: Path, installer: str, cargo: str | None, problem: str
) -> None:
    if cargo is not None:
        program = tmp_path / "cargo"
        program.write_text(f"#!/bin/sh\n{cargo}\n")
        program.chmod(0o755)
    command, folder = INSTALLERS[installer]
    environment = {"PATH": str(tmp_path), "PYTHONPATH": str(TREE / "py" / "tools")}
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 1
    assert problem in done.stderr
    assert "needs Rust" in done.stderr
    assert "https://rustup.rs" in done.stderr


@pytest.mark.parametrize("installer", [*INSTALLERS, "make"])
def test_a_wrong_profile_is_named_before_anything_is_built(tmp_path: Path, installer: str) -> None:
    command, folder = INSTALLERS.get(installer, (["make", "install", f"PREFIX={tmp_path}"], TREE))
    own = {"SEAFOAM_BUILD_PROFILE": "fast", "CARGO_TARGET_DIR": str(tmp_path)}
    environment = {**os.environ, **own, "PYTHONPATH": str(TREE / "py" / "tools")}
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode != 0
    assert "SEAFOAM_BUILD_PROFILE is 'fast', but takes release or dist" in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_a_user_without_cargo_installs_no_outdated_library(tmp_path: Path) -> None:
    built, source = tmp_path / "release", tmp_path / "a b.rs"
    built.mkdir()
    for file in (source, built / "libseafoam.a", built / "libseafoam.so"):
        file.touch()
    (built / "libseafoam.d").write_text(f"libseafoam.a: {tmp_path}/a\\ b.rs\n")
    command = [sys.executable, f"{TREE}/tools/packaging/install.py"]
    env = {"PATH": "", "CARGO_TARGET_DIR": str(tmp_path), "PREFIX": f"{tmp_path}/a b"}
    subprocess.run(command, env=env, check=True)
    assert "/a\\ b\n" in (tmp_path / "a b/lib/pkgconfig/seafoam.pc").read_text()
    os.utime(built / "libseafoam.a", (0, 0))
    done = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    assert (done.returncode, "older than its sources" in done.stderr) == (1, True)
