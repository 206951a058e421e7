"""A build that was interrupted continues, and repeats nothing that was finished."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from harness import Process, until

PROGRAM = Path(__file__).with_name("interrupted.py")

# A compiler that has every standard library.
RUSTC = """#!/bin/sh
case $1 in
--print) echo "$FOLDER/sysroot" ;;
*) printf 'rustc 1.99.0\\nrelease: 1.99.0\\nhost: none\\n' ;;
esac
"""
# Writes down for which target it was called, and makes empty libraries. It hangs for musl while the
# file `hang` exists.
CARGO = """#!/bin/sh
if [ "$1" = metadata ]; then
    exec echo '{"packages":[{"source":"registry","manifest_path":"/mirror/a-1.0/Cargo.toml"}]}'
fi
echo "$*" >>"$FOLDER/arguments"
while [ "$1" != --target ]; do shift; done
echo "$2" >>"$FOLDER/calls"
case $2 in *musl) while [ -e "$FOLDER/hang" ]; do sleep 0.05; done ;; esac
mkdir -p "$FOLDER/$2"
for name in libseafoam.so libseafoam.a lib_native.so libseafoam_node.so seafoam; do
    : >"$FOLDER/$2/$name"
    echo "{\\"reason\\":\\"compiler-artifact\\",\\"filenames\\":[\\"$FOLDER/$2/$name\\"]}"
done
"""
GNU, MUSL = "x86_64-unknown-linux-gnu", "x86_64-unknown-linux-musl"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    programs = tmp_path / "bin"
    programs.mkdir()
    for name, text in {"rustc": RUSTC, "cargo": CARGO}.items():
        (programs / name).write_text(text)
        (programs / name).chmod(0o755)
    for triple in (GNU, MUSL):
        library = tmp_path / "sysroot" / "lib" / "rustlib" / triple / "lib" / "libstd-1.rlib"
        library.parent.mkdir(parents=True)
        library.touch()
    return tmp_path


def start(folder: Path, **environment: str) -> Process:
    path = os.pathsep.join([str(folder / "bin"), os.environ["PATH"]])
    return Process(
        [sys.executable, str(PROGRAM), str(folder), "linux-x64", "linux-x64-musl"],
        env={**os.environ, **environment, "PATH": path, "FOLDER": str(folder)},
        stderr=subprocess.STDOUT,
    )


def calls(folder: Path) -> list[str]:
    file = folder / "calls"
    return file.read_text().split() if file.exists() else []


def test_an_interrupted_build_continues(folder: Path) -> None:
    (folder / "hang").touch()
    first = start(folder)
    until("the second platform", lambda: MUSL in calls(folder) or first.poll() is not None)
    assert first.poll() is None
    first.send_signal(signal.SIGINT)
    said, _ = first.communicate(timeout=30)
    assert first.returncode == 1
    assert said.endswith("packages: interrupted; the same command continues\n")

    (folder / "hang").unlink()
    said, _ = start(folder).communicate(timeout=30)
    assert "linux-x64: libraries: current" in said
    # The second call for a platform is for free-threaded Python.
    assert calls(folder) == [f"{GNU}.2.17", f"{GNU}.2.17", MUSL, MUSL, MUSL]

    said, _ = start(folder).communicate(timeout=30)
    assert "linux-x64-musl: free-threaded Python: current" in said
    assert len(calls(folder)) == 5

    # Other settings of the build mean other libraries.
    start(folder, CARGO_PROFILE_RELEASE_OPT_LEVEL="0").communicate(timeout=30)
    assert len(calls(folder)) == 9


def test_each_library_hides_the_folder_of_the_registry(folder: Path) -> None:
    start(folder).communicate(timeout=30)
    lines = (folder / "arguments").read_text().splitlines()
    assert ["--remap-path-prefix=/mirror=/cargo" in line for line in lines] == [True] * 4
