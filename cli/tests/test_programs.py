"""The life of the agent's process, and of the programs that it runs on events."""

from __future__ import annotations

import os
import re
import signal
import socket
import subprocess
import uuid
from pathlib import Path

import pytest
from fleet import Agents
from program import PROGRAM, errors_of, run, running
from seafoam import blocking

from harness import LONG_S, Process, is_running, until

# Leaves a process in its group, and prints the ids of both.
FAMILY = "sh -c 'sleep 600 & echo ids $$ $!; {}'"


def family(made: Agents) -> list[int]:
    """Cause an event at the first agent, and return the processes of its program."""
    made.start("south")
    found = until("the program", lambda: re.search(r"ids (.*)\n", made.log("north")))
    assert found is not None
    return [int(pid) for pid in found[1].split()]


# Safety test: never retried.
def test_no_event_is_skipped_while_programs_are_busy(made: Agents) -> None:
    gate = made.folder / "gate"
    script = f"sh -c 'until [ -e {gate} ]; do sleep 0.05; done; echo ran'"
    made.start("north", "--on", "message", script)
    seeds = [made.addresses["north"]]
    with blocking.Cluster(listen_port=0, multicast_enabled=False, initial_hosts=seeds) as sender:
        sender.ready(2)
        for _ in range(300):
            sender.send("north", b"x")
    gate.touch()
    until("all runs", lambda: made.log("north").count("ran\n") == 300)


def test_the_programs_for_one_member_run_in_order(made: Agents) -> None:
    gate = made.folder / "gate"
    remove = f"sh -c 'echo removing; until [ -e {gate} ]; do sleep 0.05; done; echo removed'"
    made.start("north", "--on", "left", remove, "--on", "alive", "sh -c 'echo added $SEAFOAM_NODE'")
    options = {"listen_port": 0, "multicast_enabled": False}
    for name in ("web", "web", "other"):
        with blocking.Cluster(name=name, initial_hosts=[made.addresses["north"]], **options) as it:
            it.ready(2)
    made.await_log("north", "added other")  # another member does not wait
    assert made.log("north").count("added web") == 1
    gate.touch()
    until("the addition", lambda: made.log("north").count("added web") == 2)


@pytest.mark.parametrize("signals", [[signal.SIGTERM, signal.SIGINT], [signal.SIGKILL]], ids=str)
def test_programs_end_with_the_agent(made: Agents, signals: list[signal.Signals]) -> None:
    agent = made.start("north", "--on", "alive", FAMILY.format("wait"))
    pids = family(made)
    for each in signals:
        agent.send_signal(each)
    assert agent.wait(LONG_S) in (0, -signal.SIGKILL)
    until("their end", lambda: not any(map(is_running, pids)), within_s=15)


def test_a_service_that_a_finished_program_has_started_stays(made: Agents) -> None:
    agent = made.start("north", "--on", "alive", FAMILY.format("exit 3"))
    _, service = family(made)
    made.await_log("north", "failed with exit code 3")
    agent.terminate()
    assert (agent.wait(LONG_S), is_running(service)) == (0, True)
    os.kill(service, signal.SIGKILL)


def test_the_first_process_of_a_container_reaps_orphans(made: Agents) -> None:
    container = ("unshare", "--user", "--map-root-user", "--pid", "--fork", "--kill-child")
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs root or user namespaces, to create a process namespace")
    made.start("south")
    options = ("--listen-port=0", f"--initial-hosts={made.addresses['south']}")
    program = ("--on", "alive", "sh -c 'true & echo ran; exec true'")
    command = (*container, str(PROGRAM), "agent", *options, *program)
    with Process(command, env=made.environment("one")) as outside:
        assert outside.read_line() == "ran"
        agent = int(Path(f"/proc/{outside.pid}/task/{outside.pid}/children").read_text())
        children = Path(f"/proc/{agent}/task/{agent}/children")
        until("no child is left", lambda: not children.read_text())


def has_handler(pid: int, number: int) -> bool:
    """Return whether a process catches a signal."""
    mask = Path(f"/proc/{pid}/status").read_text().partition("SigCgt:")[2].split()[0]
    return bool(int(mask, 16) >> (number - 1) & 1)


@pytest.mark.parametrize(("words", "code"), [(["agent"], 0), (["lead", "--", "true"], -15)])
def test_a_start_that_hangs_can_be_ended(made: Agents, words: list[str], code: int) -> None:
    # Nothing ever writes to this stored file.
    os.mkfifo(made.folder / "peers", 0o600)
    options = ("--listen-port=0", f"--state-dir={made.folder}")
    log, env = made.folder / "log", made.environment("north")
    with running(words[0], *options, *words[1:], log=log, env=env) as process:
        until("it receives signals", lambda: has_handler(process.pid, signal.SIGTERM))
        process.terminate()
        assert process.wait(LONG_S) == code, log.read_text()


def test_systemd_can_listen_on_an_abstract_socket(made: Agents) -> None:
    name = str(uuid.uuid4())
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f"\0{name}")
        systemd.settimeout(LONG_S)
        made.start("north", NOTIFY_SOCKET=f"@{name}")
        assert systemd.recv(1000).startswith(b"READY=1\n")


def test_an_endless_configuration_is_refused() -> None:
    assert "larger than the limit of 1 MiB" in errors_of(run("agent", "--config=/dev/zero"), code=2)
