"""The launcher of the wheel, with the module of `make build`, behaves like the complete program."""

import os
import shutil
import signal
import subprocess
import uuid
from pathlib import Path

import pytest
from builder import command, launcher
from builder.tree import target_folder, version

from harness import Process

BUILT = target_folder().with_name("debug")
SITE = "lib/python3.12/site-packages"


@pytest.fixture(scope="module")
def compiled(tmp_path_factory: pytest.TempPathFactory) -> Path:
    made = tmp_path_factory.mktemp("launcher") / "seafoam"
    imported = command.output(["nm", "-Du", str(BUILT / "lib_native.so")]).split()
    launcher.link(["cc"], "python", imported, made)
    return made


def install(compiled: Path, prefix: Path, site: str = SITE) -> str:
    for directory in ("bin", f"{site}/seafoam"):
        (prefix / directory).mkdir(parents=True)
    (prefix / site / "seafoam" / "_native.abi3.so").symlink_to(BUILT / "lib_native.so")
    return str(shutil.copy(compiled, prefix / "bin"))


def lead(program: str, *options: str) -> list[str]:
    own = [f"--cluster-name={uuid.uuid4()}", "--listen-ip=127.0.0.1", "--listen-port=0"]
    return [program, "lead", "--arbiter=none", *own, *options, "--", "sh", "-c"]


@pytest.mark.parametrize("site", [SITE, "lib64/python3/dist-packages", ".", ".."])
def test_a_link_to_it_finds_the_library(compiled: Path, tmp_path: Path, site: str) -> None:
    (tmp_path / "link").symlink_to(install(compiled, tmp_path / "a [b]*", site))
    assert version() in command.output([str(tmp_path / "link"), "--version"])


def test_a_copy_says_what_to_do(compiled: Path) -> None:
    done = subprocess.run([compiled], capture_output=True, text=True, check=False)
    assert done.returncode == 127
    assert "symbolic link" in done.stderr


def test_a_child_inherits_the_same(compiled: Path, tmp_path: Path) -> None:
    script = (
        "cat; grep ^Sig[IB] /proc/self/status; ls /proc/self/fd | wc -l; env | cut -d= -f1; exit 7"
    )
    launched, complete = (
        subprocess.run([*lead(program), script], input=b"in", capture_output=True, check=False)
        for program in (install(compiled, tmp_path), str(BUILT / "seafoam"))
    )
    assert launched.returncode == complete.returncode == 7, launched.stderr
    assert launched.stdout == complete.stdout


def test_a_closed_pipe_does_not_kill_it(compiled: Path, tmp_path: Path) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "w") as closed:
        done = subprocess.run([install(compiled, tmp_path), "manual"], stdout=closed, check=False)
    assert done.returncode >= 0


def test_a_standby_takes_over_after_an_uninstall(compiled: Path, tmp_path: Path) -> None:
    words = [*lead(install(compiled, tmp_path / "prefix")), "echo leads; exec cat"]
    with Process(words) as first:
        assert first.read_line() == "leads"
        with Process(words, stderr=subprocess.PIPE) as standby:
            assert standby.stderr
            standby.stderr.readline()  # it has loaded the library
            shutil.rmtree(tmp_path / "prefix")
            first.terminate()
            assert first.wait() == -signal.SIGTERM
            assert standby.read_line() == "leads"
