"""`seafoam lead` with three voters: whatever happens to the leader, its command never runs at the
same time as that of another host.
"""

# Safety tests: never retried.

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from hosts import HARMS, hosts, repair, resigned
from program import PROGRAM, environment, errors_of, run, running

from harness import Process, free_port, is_running, until


def test_the_command_runs_again_after_any_failure_of_the_leader(tmp_path: Path) -> None:
    # The command must end before the lease does, so with the default a stall of 1 s can end it.
    with hosts(tmp_path, "--stubborn", "--scatter", lease_millis=6000) as made:
        for harm in HARMS:
            harmed = made.current()
            leader = harmed.holder
            harm(made, leader)
            span = made.after(harmed.token)
            # A host that has resigned can be the only one that may lead.
            assert span.holder != leader or harm is resigned, harm.__doc__
            repair(made, leader)


def test_a_command_can_finish_when_its_host_stops(tmp_path: Path) -> None:
    with hosts(tmp_path) as made:
        first = made.after(0)
        made.processes[first.holder].terminate()
        # By the signal, as a service manager and a shell expect.
        assert made.processes[first.holder].wait(30) == -signal.SIGTERM
        second = made.after(first.token)
        assert second.holder != first.holder

        # The system ends the command if member and guard are killed at once.
        guard = made.guard(second.holder)
        made.processes[second.holder].kill()
        os.kill(guard, signal.SIGKILL)


def only_voter(lease_millis: int = 3000) -> tuple[str, ...]:
    """Return the command line of a host that is the only voter."""
    port = free_port()
    voters = f"--lighthouses=127.0.0.1:{port}"
    return ("lead", f"--listen-port={port}", voters, f"--leader-lease-millis={lease_millis}")


def alone(*words: str, stdin: str = "") -> tuple[int, str, str]:
    """Run a command on a host that is the only voter."""
    return run(*only_voter(), *words, stdin=stdin)


def test_input_and_exit_codes_pass_through() -> None:
    code, out, errors = alone("--", "sh", "-c", "cat; echo $SEAFOAM_TERM; exit 7", stdin="text ")
    assert (code, bool(re.fullmatch(r"text \d{14,}\n", out))) == (7, True), errors
    assert alone("--", "sh", "-c", "kill -9 $$")[0] == 137
    assert "cannot run /no/such/program: " in errors_of(alone("--", "/no/such/program"), code=127)


def test_a_script_with_windows_line_ends_is_not_just_missing(tmp_path: Path) -> None:
    script = tmp_path / "script"
    script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
    script.chmod(0o700)
    assert "its lines end in LF" in errors_of(alone("--", str(script)), code=127)


def test_the_first_process_of_a_container_ends_with_the_code_of_the_signal() -> None:
    container = ("unshare", "--user", "--map-root-user", "--pid", "--fork", "--mount-proc")
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs root or user namespaces, to create a process namespace")
    command = (
        *container,
        str(PROGRAM),
        *only_voter(),
        "--",
        "sh",
        "-c",
        "echo runs; exec sleep 60",
    )
    with Process(command, own_group=True, env=environment()) as outside:
        assert outside.read_line() == "runs"
        first = Path(f"/proc/{outside.pid}/task/{outside.pid}/children").read_text()
        os.kill(int(first), signal.SIGTERM)
        assert outside.wait(30) == 128 + signal.SIGTERM


def test_a_command_without_a_death_signal_ends_with_member_and_guard(tmp_path: Path) -> None:
    if not shutil.which("setpriv"):
        pytest.skip("this machine has no setpriv")
    # The kernel also clears that signal for a program with a file capability.
    command = ("setpriv", "--pdeathsig=clear", "sh", "-c", "sleep 600 & echo ids $PPID $$ $!; wait")
    log = tmp_path / "log"
    with running(*only_voter(), "--", *command, log=log) as member:
        found = until("the command", lambda: re.search(r"ids (.*)\n", log.read_text()))
        assert found is not None
        guard, *pids = map(int, found[1].split())
        member.send_signal(signal.SIGSTOP)
        os.kill(guard, signal.SIGKILL)
        member.kill()
        until("its end", lambda: not any(map(is_running, pids)))


def test_a_process_that_proc_hides_ends_with_the_command() -> None:
    container = ("unshare", "--user", "--map-root-user", "--pid", "--kill-child", "--mount-proc")
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs root or user namespaces, to create a process namespace")
    # As under ProtectProc. Unlike `invisible`, this mode exempts no group.
    protect = 'mount -t proc -o hidepid=ptraceable proc /proc; setpriv --bounding-set=-all "$@"'
    daemon = (
        "import ctypes, os, time; ctypes.CDLL(None).prctl(4, 0);"  # PR_SET_DUMPABLE
        "child = os.fork() or os.setsid() or time.sleep(600);"
        "print(os.path.exists(f'/proc/{child}'))"
    )
    lead = (str(PROGRAM), *only_voter(), "--", sys.executable, "-c", daemon)
    with Process((*container, "sh", "-ec", protect, "sh", *lead), env=environment()) as outside:
        assert outside.read_line() == "False"
        assert outside.wait(30) == 0


@pytest.fixture
def without_subreaper(tmp_path: Path) -> tuple[str, ...]:
    """Return a command line for `seafoam lead` under the rules of macOS for orphans."""
    wrapper = tmp_path / "without_subreaper"
    subprocess.run(["cc", Path(__file__).with_name(f"{wrapper.name}.c"), "-o", wrapper], check=True)
    return (str(wrapper), str(PROGRAM), *only_voter(lease_millis=5000), "--", "sh", "-c")


def test_a_worker_outlives_its_script_without_a_subreaper(without_subreaper) -> None:
    worker = "trap 'sleep 0.3; touch $0.stopped; exit' TERM; echo runs; while :; do sleep 1; done"
    script = ('sh -c "$1" "$0"; :', without_subreaper[0], worker)
    with Process((*without_subreaper, *script), env=environment()) as member:
        assert member.read_line() == "runs"
        member.terminate()
        member.wait(30)
        assert Path(f"{without_subreaper[0]}.stopped").exists()


def test_a_command_ends_with_its_guard_without_a_subreaper(without_subreaper) -> None:
    with Process(
        (*without_subreaper, "sleep 90 & echo $PPID $!; wait"), env=environment()
    ) as member:
        guard, worker = map(int, member.read_line().split())
        until("the guard has reported", lambda: ") S " in Path(f"/proc/{guard}/stat").read_text())
        os.kill(guard, signal.SIGKILL)
        member.read_line()  # of the next run
        assert not is_running(worker)


def test_the_first_process_of_a_container_needs_no_subreaper(without_subreaper) -> None:
    container = ("unshare", "--user", "--map-root-user", "--pid", "--kill-child", "--mount-proc")
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs root or user namespaces, to create a process namespace")
    command = (*container, *without_subreaper, "sleep 0.1 & exit 7")
    with Process(command, env=environment(), stderr=subprocess.STDOUT) as outside:
        outside.read_line("this system has no subreapers")
        assert outside.wait(30) == 7


def test_lead_fails_after_its_timeout() -> None:
    assert alone("--timeout=0.1", "--", "true")[0] == 124
    assert "set leader_lease_millis to 22500" in errors_of(alone("--grace=9", "--", "true"), code=2)


def test_the_timeout_counts_again_after_a_loss_of_the_lead(tmp_path: Path) -> None:
    admin, log = f"unix:/tmp/seafoam-timeout-{os.getpid()}", tmp_path / "log"
    words = (
        "--timeout=15",
        f"--admin-address={admin}",
        "--",
        "sh",
        "-c",
        "echo runs; exec sleep 60",
    )
    with running(*only_voter(), *words, log=log) as process:
        until("the first run", lambda: "runs\n" in log.read_text() or process.poll() is not None)
        first = time.monotonic()
        until("the first timeout is over", lambda: time.monotonic() > first + 14)
        assert run("resign", "--admin", admin)[0] == 0, log.read_text()
        until("an end", lambda: log.read_text().count("runs\n") == 2 or process.poll() is not None)
        assert process.poll() is None, log.read_text()


@pytest.mark.slow
def test_a_job_lease_causes_no_warning_about_its_permit() -> None:
    code, _, errors = run(*only_voter(), "--job=mailer", "--", "true")
    assert (code, "the permit for the job" in errors) == (0, False), errors


def test_a_job_runs_beside_the_leader_and_ends_before_a_short_permit(tmp_path: Path) -> None:
    voter = only_voter()
    _, _, voters, lease = voter
    words = ("lead", "--listen-port=0", voters, lease, "--grace=1.2", "--once")
    command, log = ("--", "sh", "-c", "echo runs; exec sleep 60"), tmp_path / "job"
    with (
        running(*voter, *command, log=tmp_path / "leader") as leader,
        running(*words, "--job=mailer", *command, log=log) as job,
    ):
        until("both run", lambda: all("runs\n" in it.read_text() for it in tmp_path.iterdir()))
        leader.kill()
        assert job.wait(30) == 124
    assert "instead of 1200 ms" in log.read_text()
    assert re.search(r"the lease ends in [1-9]\d* ms", log.read_text()), log.read_text()
    assert '"two words"' in errors_of(alone("--job=two words", "--", "true"), code=2)


def test_lead_reports_missing_voters() -> None:
    reachable = ("--listen-port=0", "--listen-ip=0.0.0.0", "--insecure=true")
    assert "  SEAFOAM_LIGHTHOUSES=" in errors_of(run("lead", *reachable, "--", "true"), code=2)
