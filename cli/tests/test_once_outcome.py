"""`seafoam once` exits with 0 only after a success, with each decider and each way to reach it."""

# Safety tests: never retried.

import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from nights import NAMES, Hosts, ends, no_agent
from program import PROGRAM, environment, new_key, run, running

from harness import LONG_S, Process, free_port, until
from stores import POSTGRES, Kubernetes, Postgres, find, servers

NO_SUCCESS = 123
WAITING = "waiting for the outcome"
SHORT_LEASE = "--lease=4s"
# All that a command without the variables of the tests must keep.
OWN_MACHINE = {"TEST_SEAFOAM_OWN_MACHINE": "1"}

needs_postgres = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("once-postgres"),
]
needs_kubernetes = [pytest.mark.slow, pytest.mark.xdist_group("once-kubernetes")]
MEMBERS = [
    "machine",
    "voter",
    pytest.param("postgres", marks=needs_postgres),
    pytest.param("kubernetes", marks=needs_kubernetes),
]
ENDPOINTS = [
    "machine endpoint",
    "voter endpoint",
    pytest.param("postgres endpoint", marks=needs_postgres),
]
each_setup = pytest.mark.parametrize("site", MEMBERS + ENDPOINTS, indirect=True)
each_member = pytest.mark.parametrize("site", MEMBERS, indirect=True)
on_machine = pytest.mark.parametrize("site", ["machine"], indirect=True)


class Site:
    """The calls of one cluster. Their command notes its start, and ends when `end` is called."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.folder, self._stack = folder, stack
        self.env = environment(XDG_STATE_HOME=str(folder), SEAFOAM_CLUSTER_NAME=str(uuid.uuid4()))
        self.options = [no_agent(folder)]
        self._logs: dict[Process, Path] = {}
        stack.callback(self.end, 0)  # a killed call leaves its command running

    def start_agent(self) -> Process:
        address = f"unix:{self.folder / 'socket'}"
        words = ("agent", f"--admin-address={address}")
        agent = self._stack.enter_context(running(*words, log=self.folder / "log", env=self.env))
        until(
            "the agent responds", lambda: run("members", f"--admin={address}", env=self.env)[0] == 0
        )
        return agent

    def start(self, *words: str) -> Process:
        wait = "until test -s code; do sleep 0.05; done"
        script = f"cd {self.folder}; echo ran >> runs; {wait}; exit $(cat code)"
        log = self.folder / f"call-{len(self._logs)}"
        words = ("once", *words, *self.options, "--", "sh", "-c", script)
        call = self._stack.enter_context(running(*words, log=log, env=self.env))
        self._logs[call] = log
        return call

    def start_winner_and_waiter(self, *words: str) -> tuple[Process, Process]:
        winner = self.start(*words)
        until("the command runs", lambda: self.runs() == 1)
        waiter = self.start(*words)
        until("the other call waits", lambda: WAITING in self.log(waiter))
        return winner, waiter

    def call(self, *words: str) -> tuple[int, str]:
        call = self.start(*words)
        return call.wait(LONG_S), self.log(call)

    def end(self, code: int) -> None:
        (self.folder / "code").write_text(str(code))

    def log(self, call: Process) -> str:
        return self._logs[call].read_text()

    def runs(self) -> int:
        runs = self.folder / "runs"
        return len(runs.read_text().split()) if runs.exists() else 0

    def release(self, errors: str) -> tuple[int, str]:
        """Run the command that an error names, with only those variables that it asks for."""
        *advice, line = errors.splitlines()
        env = {name: self.env[name] for name in re.findall(r"SEAFOAM_\w+", advice[-1])}
        return run_line(line, env)


def run_line(line: str, env: dict[str, str]) -> tuple[int, str]:
    env = {**env, **OWN_MACHINE, "PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"}
    done = subprocess.run(
        ["sh", "-c", line], env=env, capture_output=True, text=True, check=False, timeout=LONG_S
    )
    return done.returncode, done.stdout + done.stderr


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    with servers() as made:
        yield Postgres(made).create()


@pytest.fixture(scope="module")
def kubernetes() -> Iterator[Kubernetes]:
    # A mark would also apply in runs without slow tests, which install no Kubernetes.
    if not find("kube-apiserver"):
        pytest.skip("run tools/setup_kubernetes.sh")
    with servers() as made:
        yield Kubernetes(made).create()


@pytest.fixture
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Site]:
    decider, _, way = request.param.partition(" ")
    with contextlib.ExitStack() as stack:
        made, port = Site(tmp_path, stack), free_port()
        made.env |= {"SEAFOAM_LISTEN_IP": "127.0.0.1", "SEAFOAM_LISTEN_PORT": str(port)}
        if decider == "voter":
            made.env |= {"SEAFOAM_NAME": "a", "SEAFOAM_LIGHTHOUSES": f"a=127.0.0.1:{port}"}
        elif decider != "machine":
            url = request.getfixturevalue(decider).url()
            made.env |= {"SEAFOAM_ARBITER": url, "SEAFOAM_KEYS": new_key()}
        if way or decider == "voter":
            made.start_agent()
        if way:
            made.options = [f"--admin=unix:{tmp_path / 'socket'}"]
        yield made


@each_setup
def test_other_calls_wait_beyond_the_lease_for_a_success(site: Site) -> None:
    calls = [site.start("job", SHORT_LEASE) for _ in range(4)]
    until("the others wait", lambda: sum(WAITING in site.log(call) for call in calls) == 3)
    time.sleep(9)  # the gate and the first renewal expire
    assert [call.poll() for call in calls] == [None] * 4
    site.end(0)
    assert [call.wait(LONG_S) for call in calls] == [0] * 4
    assert (site.call("job"), site.runs()) == ((0, ""), 1)


@each_setup
def test_after_a_failure_all_calls_fail_until_the_release(site: Site) -> None:
    name = "it's a $job"
    winner, waiter = site.start_winner_and_waiter(name)
    site.end(3)
    assert (winner.wait(LONG_S), waiter.wait(LONG_S)) == (3, NO_SUCCESS)
    site.end(0)
    code, errors = site.call(name)
    assert (code, "has failed" in errors, site.runs()) == (NO_SUCCESS, True, 1), errors
    assert "postgres" not in errors.splitlines()[-1].replace(str(site.folder), "")
    assert site.release(errors) == (0, "released\n")
    assert site.release(errors) == (1, "not claimed\n")
    assert ([site.call(name)[0] for _ in range(2)], site.runs()) == ([0, 0], 2)


@each_setup
def test_after_a_crash_all_calls_fail_until_the_release(site: Site) -> None:
    winner, waiter = site.start_winner_and_waiter("job", SHORT_LEASE)
    winner.kill()
    site.end(0)  # nobody records this success
    assert waiter.wait(LONG_S) == NO_SUCCESS
    code, errors = site.call("job")
    assert (code, "has crashed" in errors, site.runs()) == (NO_SUCCESS, True, 1), errors
    assert site.release(errors) == (0, "released\n")
    assert (site.call("job")[0], site.runs()) == (0, 2)


@each_member
@pytest.mark.parametrize("end", ["success", "failure", "crash"])
def test_each_call_of_a_task_reports_its_occurrence(site: Site, end: str) -> None:
    task = ("--task", "report", f"--at={int(time.time())}", SHORT_LEASE)
    winner, waiter = site.start_winner_and_waiter(*task)
    if end == "crash":
        winner.kill()
    else:
        site.end(3 if end == "failure" else 0)
    expected = 0 if end == "success" else NO_SUCCESS
    assert [waiter.wait(LONG_S), site.call(*task)[0], site.runs()] == [expected, expected, 1]


@on_machine
def test_a_later_occurrence_does_not_change_the_outcome(site: Site) -> None:
    now = int(time.time())
    occurrences = [("--task", "report", f"--at={now - age}") for age in (3, 2, 1, 0)]
    for task, code in zip(occurrences, (3, 0, 3, 0), strict=True):
        site.end(code)
        assert site.call(*task)[0] == code
    assert [site.call(*task)[0] for task in occurrences] == [NO_SUCCESS, 0, NO_SUCCESS, 0]


@on_machine
def test_a_call_that_has_waited_does_not_run_an_expired_name(site: Site) -> None:
    calls = site.start_winner_and_waiter("job", "--remember=4s")
    until("the name has expired", lambda: run("claims", "job", env=site.env)[0] == 1)
    site.end(0)
    assert ([call.wait(LONG_S) for call in calls], site.runs()) == ([0, 0], 1)
    site.end(3)
    assert [site.call("job", "--remember=forever")[0] for _ in range(2)] == [3, NO_SUCCESS]
    assert run("claims", "job", env=site.env)[:2] == (0, "claimed forever\n")


@on_machine
def test_an_earlier_success_does_not_count_after_the_name_alone_was_released(site: Site) -> None:
    name = "x" * 1024
    site.end(0)
    assert site.call(name)[0] == 0
    assert run("claims", name, "--release", env=site.env)[0] == 0
    site.end(3)
    assert [site.call(name)[0] for _ in range(2)] == [3, NO_SUCCESS]


@on_machine
def test_a_release_does_not_undo_the_run_for_which_it_has_waited(site: Site) -> None:
    site.start("job")
    until("the command runs", lambda: site.runs() == 1)
    log = site.folder / "release"
    with running("once", "job", "--release", *site.options, log=log, env=site.env) as release:
        until("the release waits", lambda: WAITING in log.read_text())
        site.end(0)
        assert (release.wait(LONG_S), "nothing was released" in log.read_text()) == (1, True)
    assert (site.call("job")[0], site.runs()) == (0, 1)


@on_machine
def test_a_command_that_exits_with_0_after_a_signal_has_not_succeeded(site: Site) -> None:
    script, log = (
        "trap 'exit 0' TERM; echo started; while :; do sleep 0.01; done",
        site.folder / "a",
    )
    words = ("once", "job", *site.options, "--", "sh", "-c", script)
    with running(*words, log=log, env=site.env) as call:
        until("the command has started", lambda: "started" in log.read_text())
        call.send_signal(signal.SIGTERM)
        assert call.wait(LONG_S) == 125
    assert site.call("job")[0] == NO_SUCCESS


@on_machine
def test_the_named_release_has_no_secret(site: Site) -> None:
    site.options.append(f"--keys={(key := new_key())}")
    site.end(3)
    errors = [site.call("job") for _ in range(2)][-1][1]
    assert ("--keys=<as in this call>" in errors, key in errors) == (True, False), errors


@pytest.mark.parametrize("site", ["voter"], indirect=True)
def test_the_claim_of_an_application_counts_as_a_success(site: Site) -> None:
    request = (
        b"POST /claims?remember=60 HTTP/1.0\r\nHost: localhost\r\nContent-Length: 3\r\n\r\njob"
    )
    with socket.socket(socket.AF_UNIX) as endpoint:
        endpoint.connect(str(site.folder / "socket"))
        endpoint.sendall(request)
        assert b'"claimed":true' in endpoint.makefile("rb").read().replace(b" ", b"")
    assert ([site.call("job")[0] for _ in range(2)], site.runs()) == ([0, 0], 0)


@on_machine
@pytest.mark.parametrize("returns", [True, False])
def test_an_outcome_counts_only_if_it_is_recorded(site: Site, returns: bool) -> None:
    agent = site.start_agent()
    site.options = [f"--admin=unix:{site.folder / 'socket'}", SHORT_LEASE]
    winner = site.start("job", f"--timeout={60 if returns else 1}")
    until("the command runs", lambda: site.runs() == 1)
    agent.terminate()
    agent.wait(LONG_S)
    site.end(0)
    if not returns:
        assert (winner.wait(LONG_S), "was not recorded" in site.log(winner)) == (125, True)
    site.start_agent()
    assert winner.wait(LONG_S) == (0 if returns else 125)
    assert (site.call("job")[0], site.runs()) == (0 if returns else NO_SUCCESS, 1)


@pytest.mark.parametrize("site", [pytest.param("postgres", marks=needs_postgres)], indirect=True)
def test_an_outage_that_outlasts_the_lease_is_no_crash(site: Site, postgres: Postgres) -> None:
    calls = site.start_winner_and_waiter("job", "--lease=12s")
    postgres.stop()
    time.sleep(13)
    postgres.start()
    time.sleep(12)
    site.end(0)
    assert ([call.wait(LONG_S) for call in calls], site.runs()) == ([0, 0], 1), site.log(calls[1])


@pytest.mark.parametrize("site", ["machine", "voter"], indirect=True)
def test_a_kill_at_any_moment_gives_no_false_success_and_no_second_run(site: Site) -> None:
    def start(name: str) -> Process:
        script = f"echo ran >> {site.folder / name}; exit 3"
        words = ("once", name, SHORT_LEASE, *site.options, "--", "sh", "-c", script)
        return running(*words, log=site.folder / "calls", env=site.env)

    began = time.monotonic()
    with start("timed") as timed:
        assert timed.wait(LONG_S) == 3
    duration, names = time.monotonic() - began, [f"job-{step}" for step in range(20)]
    for step, name in enumerate(names):
        with start(name) as victim:
            time.sleep(duration * step / len(names))
            victim.kill()
    for name in names:
        with start(name) as retry:
            assert retry.wait(LONG_S) in (3, NO_SUCCESS), (site.folder / "calls").read_text()
        runs = site.folder / name
        assert not runs.exists() or runs.read_text() == "ran\n"


def test_hosts_that_vote_learn_a_failure_and_release_it_together(tmp_path: Path) -> None:
    with contextlib.closing(Hosts(tmp_path)) as hosts:
        results = ends([hosts.start(host, "job", work="sleep 2; exit 3") for host in NAMES])
        assert sorted(code or 0 for code, _ in results) == [3, NO_SUCCESS, NO_SUCCESS], results
        failed = ends([hosts.start(host, "job") for host in NAMES])
        lines = [shlex.split(errors.splitlines()[-1]) for _, errors in failed]
        env = {"PATH": f"{PROGRAM.parent}:{os.environ['PATH']}", **OWN_MACHINE}
        releases = [Process(line, env=env, stderr=subprocess.PIPE) for line in lines]
        # Concurrent releases can each find the claim at another voter, and then both succeed.
        assert {code or 0 for code, _ in ends(releases)} in ({0}, {0, 1})
        assert [code for code, _ in ends([hosts.start(host, "job") for host in NAMES])] == [0] * 3
        assert hosts.runs("job") == 1


def test_the_store_that_0_7_0_has_created_in_a_state_dir_stays_in_use(tmp_path: Path) -> None:
    once = ("once", "job", no_agent(tmp_path), f"--cluster-name={uuid.uuid4()}")
    places = (f"--store-dir={tmp_path / 'stores'}", f"--state-dir={tmp_path}")
    assert [run(*once, it, "--", "echo", "ran")[:2] for it in places] == [(0, "ran\n"), (0, "")]
