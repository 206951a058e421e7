"""`seafoam once`: a command runs on the first host that claims its name, and on no other."""

# Safety tests: never retried.

import contextlib
import os
import shutil
import signal
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from nights import NAMES, Hosts, ends, no_agent
from program import environment, run, running, without_arbiter

from harness import Process, free_port, until


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    with contextlib.closing(Hosts(tmp_path)) as made:
        yield made


def codes(calls: list[Process]) -> list[int | None]:
    """Return the exit codes of calls that report nothing but their wait."""
    results = ends(calls)
    lines = [line for _, errors in results for line in errors.splitlines()]
    assert all("waiting for the outcome" in line for line in lines), results
    return [code for code, _ in results]


def home(folder: Path) -> dict[str, str]:
    """Return the environment of a user, with a cluster that no other test has."""
    return environment(XDG_STATE_HOME=str(folder), SEAFOAM_CLUSTER_NAME=f"once-{os.getpid()}")


def test_late_hosts_learn_that_two_jobs_have_run(hosts: Hosts) -> None:
    # A voter with an empty directory decides nothing while an absent one may store claims.
    assert codes([hosts.start(host, "first") for host in NAMES]) == [0] * 3
    jobs = ("report", "backup")
    started = [hosts.start(host, job) for host in NAMES[:2] for job in jobs]
    until("both jobs have run", lambda: all(hosts.runs(job) for job in jobs))
    started.append(hosts.start("c", "report"))
    assert codes(started) == [0] * 5
    # Now the others have ended, and the host cannot decide alone.
    [(code, errors)] = ends([hosts.start("c", "cleanup", "--timeout=0.2")])
    assert (code, "a was not found" in errors, "did not run" in errors) == (124, True, True), errors
    assert [hosts.runs(job) for job in ("first", *jobs, "cleanup")] == [1, 1, 1, 0]


def test_a_host_with_a_new_directory_votes_from_the_next_call_on(hosts: Hosts) -> None:
    assert codes([hosts.start(host, "first") for host in NAMES]) == [0] * 3
    shutil.rmtree(hosts.folder / "c")
    assert codes([hosts.start(host, "second") for host in NAMES]) == [0] * 3
    started = [hosts.start(host, "third", "--linger=0", "--timeout=20") for host in ("b", "c")]
    assert codes(started) == [0] * 2
    assert [hosts.runs(job) for job in ("first", "second", "third")] == [1, 1, 1]


@pytest.mark.slow
def test_hosts_that_vote_stay_until_a_task_has_ended(hosts: Hosts) -> None:
    options = ("--task", "--lease=1h", f"--at={int(time.time())}")
    started = [hosts.start(host, "report", *options, work="sleep 6") for host in NAMES]
    until("a host has exited", lambda: any(host.poll() is not None for host in started))
    assert hosts.runs("report") == 1
    assert codes(started) == [0] * 3


def test_one_machine_remembers_without_a_member_that_stays(tmp_path: Path) -> None:
    env = home(tmp_path)
    words = (no_agent(tmp_path), "--", "sh", "-c", "cat; exit 7")
    assert run("once", "job", *words, stdin="text", env=env) == (7, "text", "")
    assert run("once", "job", *words, stdin="text", env=env)[:2] == (123, "")
    assert (
        run("once", "killed", no_agent(tmp_path), "--", "sh", "-c", "kill -9 $$", env=env)[0] == 137
    )
    # The control: another user has another folder.
    assert run("once", "job", *words, env=home(tmp_path / "other"))[0] == 7


def test_a_command_that_cannot_run_does_not_take_the_name(tmp_path: Path) -> None:
    (tmp_path / "text").touch()
    env = home(tmp_path)
    env["PATH"] += f":{tmp_path}"
    once = ("once", "job", no_agent(tmp_path), "--")
    wrong = {"/no/such/program": 127, "no-such-program": 127, "text": 126, str(tmp_path): 126}
    assert {program: run(*once, program, env=env)[0] for program in wrong} == wrong
    assert run(*once, "echo", "ran", env=env) == (0, "ran\n", "")


class Unconfigured:
    """A user without configuration, on a machine whose default endpoint is a socket file."""

    def __init__(self, folder: Path, user: str) -> None:
        self._folder = folder
        self.socket = folder / "socket"
        self.env = environment(XDG_STATE_HOME=str(folder / user))
        del self.env["SEAFOAM_MULTICAST_ENABLED"]

    def once(self, name: str, *words: str) -> tuple[int, str]:
        endpoint = f"--admin-address=unix:{self.socket}"
        return run("once", name, endpoint, *(words or ["--", "echo", "ran"]), env=self.env)[:2]

    def earlier(self, name: str, *command: str) -> tuple[int, str]:
        """Decide a name in the store that calls without settings have used up to 0.7.0."""
        return self.once(name, "--cluster-name=seafoam", "--", *(command or ["echo", "ran"]))

    @contextlib.contextmanager
    def agent(self, *options: str) -> Iterator[None]:
        words = ("agent", f"--admin-address=unix:{self.socket}", *(options or ["--listen-port=0"]))
        with running(*words, log=self._folder / "log", env=self.env):
            until("the endpoint is open", self.socket.exists)
            yield


# The kernel's names are shared, so the stores of two such tests would reject each other.
default_name = pytest.mark.xdist_group("default name")
RAN, SKIPPED = (0, "ran\n"), (0, "")
BEYOND_LOOPBACK = ("--listen-ip=0.0.0.0", "--insecure=true", "--multicast-enabled=false")


def voter_beyond_loopback() -> tuple[str, ...]:
    """Return the options of an agent that decides for several hosts."""
    port = free_port()
    own = ("--name=agent", f"--listen-port={port}", f"--lighthouses=agent=127.0.0.1:{port}")
    return ("--cluster-name=shop", *own, *BEYOND_LOOPBACK)


@default_name
def test_a_node_on_loopback_does_not_replace_the_name(tmp_path: Path) -> None:
    user = Unconfigured(tmp_path, "user")
    assert user.once("job") == (2, "")
    with user.agent("--cluster-name=shop", "--listen-port=0"):
        assert user.once("job") == (2, "")


@default_name
def test_a_node_beyond_loopback_also_decides_and_is_then_required(tmp_path: Path) -> None:
    one, other = Unconfigured(tmp_path, "one"), Unconfigured(tmp_path, "other")
    assert one.earlier("before") == RAN
    with one.agent(*voter_beyond_loopback()):
        assert [one.once("before"), one.once("meanwhile")] == [SKIPPED, RAN]
        assert other.once("meanwhile") == SKIPPED
    assert one.once("after") == (125, "")
    with one.agent():
        assert one.once("after") == (125, "")


@pytest.mark.parametrize("first", ["true", "false"])
@default_name
def test_a_release_through_a_node_frees_the_name_on_each_host(tmp_path: Path, first: str) -> None:
    one, other = Unconfigured(tmp_path, "one"), Unconfigured(tmp_path, "other")
    with one.agent(*voter_beyond_loopback()):
        one.once("migrate", "--", first)
        assert other.once("migrate", "--release") == (0, "released\n")
        assert [one.once("migrate"), other.once("migrate")] == [RAN, SKIPPED]


@default_name
def test_an_earlier_record_counts_until_the_cluster_releases_its_name(tmp_path: Path) -> None:
    one, other = Unconfigured(tmp_path, "one"), Unconfigured(tmp_path, "other")
    assert [one.earlier(name, "false") for name in ("here", "both")] == [(1, "")] * 2
    with one.agent(*voter_beyond_loopback()):
        assert one.once("here") == (123, "")
        assert one.once("here", "--release") == (0, "released\n")
        assert one.once("here") == RAN
        assert [other.once("both"), one.once("both")] == [RAN, SKIPPED]
        assert other.once("both", "--release") == (0, "released\n")
        assert one.once("both") == RAN


@default_name
def test_a_user_without_a_home_does_not_repeat_what_a_node_has_decided(tmp_path: Path) -> None:
    host, user = Unconfigured(tmp_path, "host"), Unconfigured(tmp_path, "file/home")
    (tmp_path / "file").touch()
    words = (f"--store-dir={tmp_path / 'store'}", "--", "echo", "ran")
    with host.agent(*voter_beyond_loopback()):
        assert user.once("nightly", *words) == RAN
    assert user.once("nightly", *words) == (125, "")


@default_name
def test_a_container_runs_the_command_that_a_node_beyond_loopback_grants(tmp_path: Path) -> None:
    user = Unconfigured(tmp_path, "user")
    user.env = without_arbiter(user.env) | {"container": "podman"}
    with user.agent(*voter_beyond_loopback()):
        assert [user.once("nightly"), user.once("nightly")] == [RAN, SKIPPED]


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


def test_hosts_without_voters_or_an_arbiter_do_not_decide(tmp_path: Path) -> None:
    options = (no_agent(tmp_path), *BEYOND_LOOPBACK)
    code, out, errors = run("once", "job", *options, "--", "echo", "ran", env=home(tmp_path))
    assert (code, out, "SEAFOAM_ARBITER" in errors) == (124, "", True), errors


def test_concurrent_calls_run_the_command_once_for_each_cluster(tmp_path: Path) -> None:
    script = f"echo $XDG_STATE_HOME >> {tmp_path / 'runs'}"
    homes = [str(tmp_path / user) for user in ("one", "other")]
    for kind in (["job"], ["--task", "report", f"--at={int(time.time())}"]):
        words = ("once", *kind, no_agent(tmp_path), "--", "sh", "-c", script)
        with contextlib.ExitStack() as stack:
            environments = [
                environment(
                    XDG_STATE_HOME=it, SEAFOAM_CLUSTER_NAME=f"{Path(it).name}-{os.getpid()}"
                )
                for it in homes * 6
            ]
            calls = [running(*words, log=tmp_path / "log", env=env) for env in environments]
            calls = [stack.enter_context(call) for call in calls]
            assert [call.wait(60) for call in calls] == [0] * 12, (tmp_path / "log").read_text()
    assert sorted((tmp_path / "runs").read_text().split()) == sorted(homes * 2)


def test_without_a_directory_that_lasts_the_option_is_named(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    env = home(tmp_path / "file") | {"TMPDIR": str(tmp_path)}
    once, command = ("once", "job", no_agent(tmp_path)), ("--", "echo", "ran")
    code, out, errors = run(*once, *command, env=env)
    assert (code, out, "--arbiter" in errors) == (124, "", True), errors
    for option in ("store-dir", "arbiter"):
        words = (*once, f"--{option}={tmp_path / option}", *command)
        assert [run(*words, env=env)[:2] for _ in range(2)] == [RAN, SKIPPED]


def test_a_call_works_beside_the_node_whose_configuration_it_has(tmp_path: Path) -> None:
    env = home(tmp_path) | {"SEAFOAM_STATE_DIR": str(tmp_path / "state")}
    env["SEAFOAM_LISTEN_PORT"] = str(free_port())
    log, once = tmp_path / "log", ("once", "job", no_agent(tmp_path), "--", "echo", "ran")
    with running("lead", "--admin-address=", "--", "sleep", "600", log=log, env=env):
        until("the node leads", lambda: "starts sleep" in log.read_text())
        assert run(*once, env=env)[:2] == RAN
    assert run(*once, env=env)[:2] == SKIPPED


def test_a_voter_keeps_the_directory_of_earlier_releases(hosts: Hosts) -> None:
    earlier = hosts.folder / "a" / "seafoam" / "once-seafoam" / "node-a"
    earlier.mkdir(parents=True)
    assert codes([hosts.start(host, "first") for host in NAMES]) == [0] * 3
    assert (earlier / "claims").exists()


@pytest.mark.parametrize("words", [("",), ("job", "--remember=0.5"), ("job", "--remember=1y")])
def test_wrong_arguments_are_refused(words: tuple[str, ...]) -> None:
    code, out, errors = run("once", *words, "--", "echo", "ran")
    assert (code, out, "expected 1" in errors) == (2, "", True), errors
