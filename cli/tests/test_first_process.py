"""The command as process 1 of a container, which adopts all orphans and gets no default signals."""

import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from program import PROGRAM, environment

from harness import LONG_S, Process, until

CONTAINER = ("unshare", "--user", "--map-root-user", "--pid", "--kill-child", "--mount-proc")
LEAVES_ORPHAN = "sh -c 'true & exec true'; echo ran; read line"


@pytest.fixture(autouse=True, scope="module")
def _needs_namespaces() -> None:
    if subprocess.run(["sh", "-c", " ".join([*CONTAINER, "true"])], check=False).returncode:
        pytest.skip("needs root or user namespaces, to create a process namespace")


def children(pid: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


@pytest.mark.parametrize("command", ["status", "events", "watch"])
@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_a_command_without_a_member(command, how, tmp_path) -> None:
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind(str(tmp_path / "socket"))
        silent.listen()
        silent.settimeout(LONG_S)
        words = (*CONTAINER, PROGRAM, command, f"--admin=unix:{tmp_path}/socket")
        with Process(words, env=environment()) as outside, silent.accept()[0]:
            os.kill(children(outside.pid)[0], how)
            assert outside.wait(LONG_S) == 128 + how


def test_once_reaps_orphans_and_leaves_signals_to_its_command(tmp_path) -> None:
    script = f"trap 'exit 9' TERM; {LEAVES_ORPHAN}"
    words = ("once", "job", "--admin-address=127.0.0.1:0", "--", "sh", "-c", script)
    env = environment(XDG_STATE_HOME=str(tmp_path), SEAFOAM_CLUSTER_NAME=f"first-{os.getpid()}")
    with Process((*CONTAINER, PROGRAM, *words), env=env) as outside:
        assert outside.read_line() == "ran"
        (first,) = children(outside.pid)
        until("only the command is left", lambda: len(children(first)) == 1)
        os.kill(first, signal.SIGTERM)
        assert outside.wait(LONG_S) == 9
