"""Errors of the operating system that no call returns are written to the log."""

import resource
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from nights import no_agent
from program import PROGRAM, environment, running

from harness import Process, free_port, until

# As an ordinary user whose command runs under sudo, seafoam may not signal its command.
WITHOUT_KILL = ("setpriv", "--bounding-set=-kill", "--inh-caps=-kill")
AS_OTHER_USER = ("setpriv", "--reuid=65534", "sh", "-c", "echo started; exec cat")


@pytest.mark.parametrize(
    ("verb", "message"),
    [
        pytest.param("lead", "SIGKILL has not ended all processes", marks=pytest.mark.slow),
        ("once", "cannot be passed to the command"),
    ],
)
def test_a_command_that_cannot_be_signalled_is_reported(
    verb: str, message: str, tmp_path: Path
) -> None:
    trial = (*WITHOUT_KILL, "setpriv", "--reuid=65534", "true")
    if not shutil.which("setpriv") or subprocess.run(trial, check=False).returncode:
        pytest.skip("needs root and setpriv, to run a command as another user")
    port, log = free_port(), tmp_path / "log"
    if verb == "lead":
        words = (f"--listen-port={port}", f"--lighthouses=127.0.0.1:{port}", "--grace=0.1")
    else:
        words = ("job", no_agent(tmp_path), f"--cluster-name=signals-{port}")
    env = environment(XDG_STATE_HOME=str(tmp_path), SEAFOAM_LEADER_LEASE_MILLIS="2000")
    command = (*WITHOUT_KILL, str(PROGRAM), verb, *words, "--", *AS_OTHER_USER)
    # The command exits when the block closes its input.
    with Process(command, log=log, own_group=True, env=env) as member:
        until("the command runs", lambda: "started" in log.read_text())
        # The lease of a stopped member expires, and its guard then kills the command.
        member.send_signal(signal.SIGSTOP if verb == "lead" else signal.SIGTERM)
        until("the failure is reported", lambda: message in log.read_text())


@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="needs the prlimit of Linux")
def test_an_endpoint_without_file_descriptors_says_so_and_recovers(tmp_path: Path) -> None:
    port, log = free_port(), tmp_path / "log"
    words = ("agent", "--listen-port=0", f"--admin-address=127.0.0.1:{port}")
    with running(*words, log=log) as agent:
        until("the endpoint is open", lambda: "the live page is" in log.read_text())
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.prlimit(agent.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        with socket.create_connection(("127.0.0.1", port), timeout=60) as client:
            client.sendall(b"GET /healthz HTTP/1.0\r\n\r\n")
            until("the warning", lambda: "endpoint cannot accept" in log.read_text())
            resource.prlimit(agent.pid, resource.RLIMIT_NOFILE, limits)
            assert b" 200 " in client.recv(100)
