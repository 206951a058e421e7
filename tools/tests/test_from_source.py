"""The errors of an installation from source. `make from-source` tests those that succeed."""

import json
import os
import shutil
import subprocess
import sys
import tomllib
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


@pytest.mark.parametrize("target", ["install", "system"])
def test_make_names_an_old_toolchain_before_it_compiles(tmp_path: Path, target: str) -> None:
    (tmp_path / "cargo").write_text(f'#!/bin/sh\necho "$1" >>{tmp_path}/calls\necho cargo 1.63.0\n')
    (tmp_path / "cargo").chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    command = ["make", target, f"PREFIX={tmp_path}"]
    done = subprocess.run(
        command, cwd=TREE, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode != 0
    assert "this is cargo 1.63.0. Compiling seafoam needs Rust" in done.stderr
    assert set((tmp_path / "calls").read_text().split()) == {"--version"}


def test_only_macos_gets_a_run_path_from_pkg_config(tmp_path: Path) -> None:
    for name in ("libseafoam.a", "libseafoam.so", "libseafoam.dylib"):
        (tmp_path / name).touch()
    for system in ("linux", "darwin"):
        main = f"import install, sys; sys.platform = {system!r}; install.main([])"
        env = {"LIBRARY_DIR": str(tmp_path), "PREFIX": str(tmp_path / system)}
        subprocess.run(
            [sys.executable, "-c", main], cwd=TREE / "tools/packaging", env=env, check=True
        )
        flags = (tmp_path / system / "lib/pkgconfig/seafoam.pc").read_text()
        assert ("-lseafoam -Wl,-rpath,${libdir}\n" in flags) == (system == "darwin")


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


def test_yarn_compiles_and_packs_what_npm_does() -> None:
    package = json.loads((TREE / "package.json").read_text())
    assert package["scripts"]["prepack"] == package["scripts"]["prepare"]
    # Yarn 4 leaves out the contents of a directory that is listed without a pattern.
    assert [name for name in package["files"] if (TREE / name).is_dir()] == []


def test_uv_builds_again_after_a_new_commit() -> None:
    project = tomllib.loads((TREE / "py" / "pyproject.toml").read_text())
    assert {"git": {"commit": True}} in project["tool"]["uv"]["cache-keys"]


@pytest.mark.parametrize("name", ["release", "dev"])
def test_no_macro_or_library_is_stripped(name: str) -> None:
    """macOS 27 can reject the result. Cargo strips by default, again for each override."""
    profile = tomllib.loads((TREE / "Cargo.toml").read_text())["profile"][name]
    linked = ("*", "seafoam-cli", "seafoam-ffi", "seafoam-node", "seafoam-py")
    overrides = [it for package, it in profile["package"].items() if package in linked]
    assert {it.get("strip") for it in (profile, *overrides)} == {"none"}
