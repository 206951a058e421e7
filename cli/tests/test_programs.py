"""The life of the agent's process, and of the programs that it runs on events."""

import json
import os
import re
import signal
import socket
import subprocess
import time
import uuid
from pathlib import Path

import pytest
from fleet import Agents
from program import PROGRAM, errors_of, run, running
from seafoam import blocking

from harness import LONG_S, Process, free_port, is_running, until

# Leaves a process in its group, and prints the ids of both.
FAMILY = "sh -c 'sleep 600 & echo ids $$ $!; {}'"


def family(made: Agents) -> list[int]:
    """Return the processes of the program that the first agent runs at its start."""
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


def test_programs_run_one_at_a_time_in_the_order_of_the_events(made: Agents) -> None:
    gate, record = made.folder / "gate", made.folder / "record"
    wait = f"until [ -e {gate} ]; do sleep 0.05; done"
    script = f"sh -c 'echo $SEAFOAM_NODE >>{record}; {wait}; echo $SEAFOAM_EVENT >>{record}'"
    made.start("north", "--on", "alive,left", script)
    options = {"listen_port": 0, "multicast_enabled": False}
    for name in ("web", "other"):
        with blocking.Cluster(name=name, initial_hosts=[made.addresses["north"]], **options) as it:
            it.ready(2)
    assert record.read_text() == "north\n"
    gate.touch()
    expected = ["north", "alive", "web", "alive", "web", "left", "other", "alive", "other", "left"]
    until("all runs", lambda: record.read_text().split() == expected)


@pytest.mark.parametrize("how", ["signal", "leave"])
def test_programs_get_a_line_for_each_state_from_first_to_last(made: Agents, how: str) -> None:
    record = made.folder / "record"
    script = f'sh -c \'while read -r line; do printf "%s\\n" "$line" >>{record}; done\''
    agent = made.start("north", "--arbiter=in-process", "--on", "status,leader,closed", script)
    until("its first states", lambda: record.exists() and record.read_text().count("\n") == 3)
    if how == "leave":
        assert made.ask("leave")[0] == 0
    else:
        agent.terminate()
    assert agent.wait(LONG_S) == 0

    def summary(event):
        if event["kind"] == "leader":
            return f"leader {event['leader'] and event['leader']['name']}"
        return event.get("status", event["kind"])

    seen = [summary(json.loads(line)) for line in record.read_text().splitlines()]
    assert (seen[0], sorted(seen[1:3])) == ("leader None", ["alive", "leader north"])
    assert seen[3:] == ["leader None", "left", "closed"]


def test_a_backlog_does_not_keep_the_last_state_from_its_programs(made: Agents) -> None:
    role = "sh -c 'sleep 0.2; echo leader is \"[$SEAFOAM_NODE]\"'"
    programs = ("--on-timeout=600", "--on", "broadcast", "sleep 600", "--on", "leader", role)
    agent = made.start("north", "--arbiter=in-process", *programs)
    made.await_log("north", "leader is [north]")
    options = {"listen_port": 0, "multicast_enabled": False, "arbiter": "in-process"}
    with blocking.Cluster(initial_hosts=[made.addresses["north"]], **options) as sender:
        sender.ready(2)
        for _ in range(100):
            sender.broadcast(b"x")
        time.sleep(1)
        agent.terminate()
        assert agent.wait(LONG_S) == 0
    assert re.findall(r"leader is (.*)", made.log("north"))[-1] != "[north]"
    assert re.search(r"skips \d\d runs of programs", made.log("north"))


def test_signals_after_a_leave_end_no_program_for_the_last_state(made: Agents) -> None:
    gate = made.folder / "gate"
    script = f"sh -c 'echo began; until [ -e {gate} ]; do sleep 0.05; done; echo completed'"
    agent = made.start("north", "--on", "left", script)
    made.ask("leave")
    made.await_log("north", "began\n")
    for _ in range(3):
        agent.terminate()
        time.sleep(0.2)
    gate.touch()
    assert (agent.wait(LONG_S), "completed\n" in made.log("north")) == (0, True)


@pytest.mark.parametrize("is_voter", [False, True])
def test_no_program_lists_the_members_before_the_agent_has_found_them(made, is_voter) -> None:
    port, own = free_port(), free_port()
    voters = {"lighthouses": f"north=127.0.0.1:{port},south=127.0.0.1:{own}"} if is_voter else {}
    settings = {f"SEAFOAM_{key.upper()}": value for key, value in voters.items()}
    programs = ("--on", "alive", f"{PROGRAM} members --only=name", "--on", "leader", "echo first")
    made.start("south", f"--initial-hosts=127.0.0.1:{port}", *programs, **settings)
    made.await_log("south", "first\n")
    time.sleep(4 if is_voter else 0)  # a lone voter is ready after 3 s
    with blocking.Cluster(name="north", listen_port=port, multicast_enabled=False, **voters):
        until("two lists", lambda: made.log("south").count("north\nsouth\n") == 2)
        assert len(re.findall("^south$", made.log("south"), re.MULTILINE)) == 2


def test_no_program_lists_the_members_while_the_agent_waits_for_its_name(made: Agents) -> None:
    first, log = made.start("north"), made.folder / "twin"
    made.start("south")
    words = (
        "agent",
        "--name=north",
        "--wait-for-name=true",
        "--listen-port=0",
        f"--initial-hosts={made.addresses['south']}",
    )
    program = ("--on", "alive", f"{PROGRAM} members --status=alive --only=name")
    with running(*words, *program, log=log, env=made.environment("twin")):
        until("its warning", lambda: "outside the cluster" in log.read_text())
        assert "\nnorth\n" not in log.read_text()
        first.terminate()
        until("two lists", lambda: log.read_text().count("north\nsouth\n") == 2)


def test_an_agent_fails_if_it_ends_with_a_broadcast_that_was_never_sent(made: Agents) -> None:
    agent = made.start("north", f"--initial-hosts=127.0.0.1:{free_port()}")
    assert made.ask("broadcast", "deploy")[0] == 0
    agent.terminate()
    assert (agent.wait(LONG_S) != 0, "were not sent" in made.log("north")) == (True, True)


def test_a_program_that_hangs_is_reported_and_the_next_one_runs(made: Agents) -> None:
    programs = ("--on", "alive", "sleep 600", "--on", "alive", "echo next")
    made.start("north", "--on-timeout=0.5", *programs)
    made.await_log("north", "next\n")
    made.await_log("north", "sleep 600 (on status): was ended, because it took longer than 0.5 s")


@pytest.mark.parametrize("secret", ["keys", "admin_token_file"])
def test_the_command_in_a_program_asks_its_own_agent(tmp_path: Path, secret: str) -> None:
    file, token, log = tmp_path / "agent.toml", tmp_path / "token", tmp_path / "log"
    key = run("keys", "generate")[1].strip()
    token.write_text(key)
    value = key if secret == "keys" else token
    file.write_text(f'admin_address = "127.0.0.1:0"\n{secret} = "{value}"\n')
    for each in (file, token):
        each.chmod(0o600)
    program = ("--on", "alive", f"sh -c '{PROGRAM} tags seen=yes && {PROGRAM} tags'")
    with running("agent", f"--config={file}", "--listen-port=0", *program, log=log):
        until("its answer", lambda: "seen=yes\n" in log.read_text())


def test_the_command_in_a_program_asks_no_other_node(tmp_path: Path) -> None:
    log = tmp_path / "log"
    program = ("--on", "alive", f"{PROGRAM} members")
    with running("agent", "--admin-address=", "--listen-port=0", *program, log=log):
        until("its failure", lambda: "failed with exit code 3" in log.read_text())
    assert "7373" not in log.read_text()


def test_a_reload_applies_new_seeds(made: Agents) -> None:
    made.start("north")
    seed, file = made.addresses.pop("north"), made.folder / "agent.toml"
    file.write_text("")
    agent = made.start("south", f"--config={file}")
    assert made.ask("members", "--only=name")[1] == "north\n"
    file.write_text(f'initial_hosts = ["{seed}"]\n')
    agent.send_signal(signal.SIGHUP)
    made.await_output("south", "members", "--only=name")
    assert "needs a restart" not in made.log("south")


def test_only_a_program_that_a_reload_adds_gets_the_present_state(made: Agents) -> None:
    file = made.folder / "agent.toml"
    line = '"{}" = "sh -c \'echo {} $SEAFOAM_EVENT $SEAFOAM_NODE\'"\n'
    file.write_text("[on]\n" + line.format("leader", "old"))
    agent = made.start("north", "--arbiter=in-process", f"--config={file}")
    made.await_log("north", "old leader north")
    file.write_text(file.read_text() + line.format("alive,leader", "new"))
    agent.send_signal(signal.SIGHUP)
    made.await_log("north", "new leader north")
    made.await_log("north", "new alive north")
    assert made.log("north").count("old leader north") == 1


def test_a_postponed_start_has_the_present_tags(made: Agents) -> None:
    port = free_port()
    made.start("south", f"--initial-hosts=127.0.0.1:{port}", "--on", "alive", "grep -o zone")
    made.ask("tags", "zone=b", node="south")
    with blocking.Cluster(listen_port=port, multicast_enabled=False):
        made.await_log("south", "zone\n")


def test_the_log_escapes_what_changes_the_direction_of_text(made: Agents) -> None:
    made.start("north", "--on", "alive", "missing\u202e\u2028program")
    made.await_log("north", "missing\\u{202e}\\u{2028}program")


@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGKILL], ids=str)
def test_programs_end_with_the_agent(made: Agents, ending: signal.Signals) -> None:
    agent = made.start("north", "--on", "alive", FAMILY.format("wait"))
    pids = family(made)
    agent.send_signal(ending)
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
