"""`seafoam once`: a command runs on the first host that claims its name, and on no other."""

from __future__ import annotations

import contextlib
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from nights import NAMES, Hosts, ends, no_agent
from program import environment, run, running, until


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    with contextlib.closing(Hosts(tmp_path)) as made:
        yield made


def home(folder: Path) -> dict[str, str]:
    """Return the environment of a machine without other members, on which none is searched long."""
    own = {"SEAFOAM_CLUSTER_NAME": "once", "SEAFOAM_HEARTBEAT_MILLIS": "10"}
    return environment(XDG_STATE_HOME=str(folder), **own)


def test_late_hosts_learn_that_two_jobs_have_run(hosts: Hosts) -> None:
    jobs = ("report", "backup")
    started = [hosts.start(host, job) for host in NAMES[:2] for job in jobs]
    until("both jobs have run", lambda: all(hosts.runs(job) for job in jobs))
    started.append(hosts.start("c", "report"))
    assert [code for code, _ in ends(started)] == [0] * 5
    # Now the others have ended. The host remembers one job, and cannot decide a new one alone.
    assert ends([hosts.start("c", "report", "--linger=0")]) == [(0, "")]
    [(code, errors)] = ends([hosts.start("c", "cleanup", "--timeout=0.2")])
    assert (code, "a was not found" in errors, "did not run" in errors) == (124, True, True), errors
    assert [hosts.runs(job) for job in (*jobs, "cleanup")] == [1, 1, 0]


def test_one_machine_remembers_without_a_member_that_stays(tmp_path: Path) -> None:
    env = home(tmp_path)
    words = (no_agent(tmp_path), "--", "sh", "-c", "cat; exit 7")
    assert run("once", "job", *words, stdin="text", env=env) == (7, "text", "")
    assert run("once", "job", *words, stdin="text", env=env) == (0, "", "")
    assert (
        run("once", "killed", no_agent(tmp_path), "--", "sh", "-c", "kill -9 $$", env=env)[0] == 137
    )
    assert run("once", "missing", no_agent(tmp_path), "--", "/no/such/program", env=env)[0] == 127
    # The control: another user has another folder.
    assert run("once", "job", *words, env=home(tmp_path / "other"))[0] == 7


def test_signals_reach_the_command(tmp_path: Path) -> None:
    log = tmp_path / "log"
    script = "trap 'exit 9' TERM; echo started; while :; do sleep 0.01; done"
    words = ("once", "job", no_agent(tmp_path), "--", "sh", "-c", script)
    with running(*words, log=log, env=home(tmp_path)) as process:
        until("the command has started", lambda: "started" in log.read_text())
        process.send_signal(signal.SIGTERM)
        assert process.wait(30) == 9


def test_a_running_node_decides_if_it_is_named(tmp_path: Path) -> None:
    env, socket = home(tmp_path), tmp_path / "socket"
    once = ("once", "a/b c", f"--admin=unix:{socket}", "--remember=1h", "--", "echo", "ran")
    agent = ("agent", "--listen-port=0", f"--admin-address=unix:{socket}")
    with running(*agent, log=tmp_path / "log", env=env):
        until("the endpoint is open", socket.exists)
        assert [run(*once, env=env) for _ in range(2)] == [(0, "ran\n", ""), (0, "", "")]
    assert run(*once, env=env)[:2] == (125, "")


def test_hosts_without_voters_do_not_decide_alone(tmp_path: Path) -> None:
    (tmp_path / "seeds").touch()
    options = (no_agent(tmp_path), f"--initial-hosts=file:{tmp_path / 'seeds'}", "--timeout=0.1")
    code, out, errors = run("once", "job", *options, "--", "echo", "ran", env=home(tmp_path))
    assert (code, out, "found no member that stays" in errors) == (124, "", True), errors


@pytest.mark.parametrize("words", [("",), ("job", "--remember=0.5"), ("job", "--remember=1y")])
def test_wrong_arguments_are_refused(words: tuple[str, ...]) -> None:
    code, out, errors = run("once", *words, "--", "echo", "ran")
    assert (code, out, "expected 1" in errors) == (2, "", True), errors
