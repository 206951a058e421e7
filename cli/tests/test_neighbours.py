"""Processes of one machine either use the same store, or one of them fails with the reason."""

# Safety tests: never retried.

import contextlib
import os
import shutil
import signal
import sys
import tempfile
import uuid
from pathlib import Path

import pytest
import seafoam
from program import environment, run

from harness import LONG_S, Process, free_port, until

# Evaluates each line of its input, and prints the result or the error.
NODE = """
import os, sys, time, seafoam.blocking
cluster = seafoam.blocking.Cluster()  # imports modules that another user may not be allowed to read
os.setuid(int(os.environ.get("AS_USER", os.geteuid())))
cluster = cluster.start()
for line in sys.stdin:
    try:
        print(eval(line), flush=True)
    except seafoam.SeafoamError as error:
        print(repr(error), flush=True)
os._exit(0)
"""
CLAIM = f"cluster.claim('report', remember=86_400, timeout={LONG_S})"
LEAD = "(tenure := cluster.leadership()).__enter__().held()"
OTHER_STORE = "uses another store"
NOBODY = 65534

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can change its user")


class Node:
    def __init__(self, process):
        self.process = process

    def ask(self, expression):
        self.process.write_line(expression)
        return self.process.read_line(within_s=2 * LONG_S)

    def suspend(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)


@pytest.fixture
def public():
    """Yield a directory in which each user can create files."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o1777)
        yield Path(directory)


@pytest.fixture(params=["sockets", "files"])
def start(request, public):
    """Yield a function that starts a node with the kernel names of Linux, or of other systems."""
    common = {
        "SEAFOAM_CLUSTER_NAME": f"neighbours-{uuid.uuid4()}",
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_TEST_LOCK_DIR": str(public) if request.param == "files" else "",
    }
    with contextlib.ExitStack() as stack:

        def start_node(store="first", **variables):
            env = environment(**common | variables, SEAFOAM_STORE_DIR=store and str(public / store))
            env = {name: value for name, value in env.items() if value}
            return Node(stack.enter_context(Process([sys.executable, "-c", NODE], env=env)))

        yield start_node


def winner(start, *store, **variables):
    node = start(*store, **variables)
    assert node.ask(CLAIM) == "True"
    return node


def test_a_suspended_process_stops_only_those_with_another_store(start):
    first = winner(start)
    first.suspend()
    assert start().ask(CLAIM) == "False"
    error = start("second").ask(CLAIM)
    assert f"process {first.process.pid} of this machine {OTHER_STORE}" in error
    assert "store_dir" in error


def test_a_job_that_no_leader_can_assign_is_a_problem(start):
    port = free_port()
    node = start(SEAFOAM_LEADER_ELIGIBLE="false", SEAFOAM_ADMIN_ADDRESS=f"127.0.0.1:{port}")
    node.ask("(worker := cluster.run_as_leader(print, job='job')) and 0")
    env = environment(SEAFOAM_ADMIN_ADDRESS=f"127.0.0.1:{port}")
    until("the problem", lambda: "No node of this machine leads" in run("status", env=env)[1])


def test_the_failure_ends_with_the_process_even_if_its_forked_child_remains(start):
    first = winner(start)
    child = int(first.ask(f"os.fork() or time.sleep({2 * LONG_S}) or os._exit(0)"))
    try:
        second = start("second")
        assert OTHER_STORE in second.ask(CLAIM)
        first.process.kill()
        first.process.wait()
        assert second.ask(CLAIM) == "True"
    finally:
        os.kill(child, signal.SIGKILL)


def test_a_store_that_was_deleted_is_not_replaced_while_a_process_uses_it(start, public):
    first = winner(start)
    first.suspend()
    shutil.rmtree(public / "first")
    assert OTHER_STORE in start().ask(CLAIM)


def test_idle_closed_and_unrelated_processes_are_no_obstacle(start):
    winner(start, "key", SEAFOAM_KEYS=seafoam.generate_key())
    winner(start, "name", SEAFOAM_CLUSTER_NAME=f"other-{uuid.uuid4()}")
    assert winner(start, "closed").ask("cluster.close()") == "None"
    assert start("idle").ask("cluster.ready()") == "None"
    winner(start)


def test_a_key_that_is_installed_later_counts_too(start):
    old, new = seafoam.generate_key(), seafoam.generate_key()
    first = winner(start, SEAFOAM_KEYS=old)
    assert "Error" not in first.ask(f"cluster.keyring().install({new!r})")
    assert first.ask("cluster.claim('other', remember=86_400)") == "True"
    assert OTHER_STORE in start("second", SEAFOAM_KEYS=new).ask(CLAIM)


@needs_root
def test_a_script_under_sudo_does_not_decide_beside_the_service(start):
    service = winner(start, AS_USER=str(NOBODY))
    assert f"process {service.process.pid} " in start("of-root").ask(CLAIM)
    assert "belongs to another user" in start().ask(CLAIM)


@needs_root
def test_a_script_under_sudo_does_not_decide_beside_a_service_that_has_not_yet(start, public):
    common = {"store": None, "SEAFOAM_KEYS": seafoam.generate_key()}
    service = start(**common, XDG_STATE_HOME=str(public / "service"), AS_USER=str(NOBODY))
    assert service.ask("cluster.ready()") == "None"
    script = start(**common, XDG_STATE_HOME=str(public / "script"))
    assert "as another user" in script.ask(LEAD)
    assert script.ask("cluster.close()") == "None"
    assert service.ask(LEAD) == "True"


@pytest.mark.parametrize("start", ["files"], indirect=True)
def test_lock_files_are_removed_at_the_end_and_never_followed_as_links(start, public):
    victim = public / "victim"
    victim.write_text("unchanged")
    first = winner(start)
    (mark,) = public.glob("seafoam_*_128_key-*.lock")
    assert first.ask("cluster.close()") == "None"
    assert list(public.glob("*.lock")) == []
    mark.hardlink_to(victim)
    second = start()
    assert f"{mark}: it is a link" in second.ask(CLAIM)
    mark.unlink()
    assert second.ask(CLAIM) == "False"
    assert victim.read_text() == "unchanged"
