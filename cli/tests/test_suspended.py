"""A newcomer beside suspended processes of its machine, without an arbiter or voters."""

# Safety tests: never retried.

from __future__ import annotations

import contextlib
import os
import signal
import sys
import uuid

import pytest
from program import environment

from harness import LONG_S, Process, until

# Evaluates each line of its input, and prints the result or the error.
NODE = """
import logging, os, sys, time, seafoam.blocking
logging.basicConfig(filename=os.environ["LOG"], level=logging.WARNING)
cluster = seafoam.blocking.Cluster().start()
for line in sys.stdin:
    try:
        print(eval(line), flush=True)
    except seafoam.SeafoamError as error:
        print(error, flush=True)
os._exit(0)
"""
CLAIM = f"cluster.claim('report', timeout={LONG_S})"
# Its timeout is far longer than a node looks for other members.
BRIEF_CLAIM = "cluster.claim('report', timeout=1)"


class Node:
    def __init__(self, process, log):
        self.process, self.log = process, log

    def ask(self, expression):
        self.process.write_line(expression)
        return self.process.read_line(within_s=2 * LONG_S)

    def suspend(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def await_log(self, text):
        until(text, lambda: self.log.exists() and text in self.log.read_text())


@pytest.fixture(params=["sockets", "files"])
def start(request, tmp_path):
    """Yield a function that starts a node with the kernel names of Linux, or of other systems."""
    common = {
        "SEAFOAM_CLUSTER_NAME": f"suspended-{uuid.uuid4()}",
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_MULTICAST_ENABLED": "true",
        "SEAFOAM_HEARTBEAT_MILLIS": "200",
        "SEAFOAM_TEST_LOCK_DIR": str(tmp_path) if request.param == "files" else "",
    }
    with contextlib.ExitStack() as stack:

        def start_node(**variables):
            log = tmp_path / f"{uuid.uuid4()}.log"
            env = environment(**common | variables, LOG=str(log))
            return Node(stack.enter_context(Process([sys.executable, "-c", NODE], env=env)), log)

        yield start_node


def winner(start):
    node = start()
    assert node.ask(CLAIM) == "True"
    return node


def test_newcomers_wait_for_a_suspended_process_and_name_it(start):
    first = winner(start)
    first.suspend()
    newcomers = [start(), start()]
    for node in newcomers:
        assert node.ask(f"cluster.ready(2, timeout={LONG_S})") == "None"
        assert f"process {first.process.pid} " in node.ask(BRIEF_CLAIM)
        node.await_log(f"wait, because process {first.process.pid} ")
    first.process.send_signal(signal.SIGCONT)
    assert [node.ask(CLAIM) for node in newcomers] == ["False", "False"]


def test_the_wait_ends_with_the_process_even_if_its_forked_child_remains(start):
    first = winner(start)
    child = int(first.ask(f"os.fork() or time.sleep({2 * LONG_S}) or os._exit(0)"))
    try:
        first.suspend()
        second = start()
        assert "does not respond" in second.ask(BRIEF_CLAIM)
        first.process.kill()
        assert second.ask(CLAIM) == "True"
    finally:
        os.kill(child, signal.SIGKILL)


def test_a_process_that_only_stores_the_claim_of_another_one_is_awaited(start):
    keeper, caller = start(), start()
    assert caller.ask(f"cluster.ready(2, timeout={LONG_S}) or {CLAIM}") == "True"
    assert caller.ask("cluster.leave()") == "None"
    keeper.suspend()
    assert f"process {keeper.process.pid} " in start().ask(BRIEF_CLAIM)


def test_idle_and_unrelated_processes_block_nobody(start):
    others = [
        start(SEAFOAM_KEYS="07" * 32),
        start(SEAFOAM_MULTICAST_PORT="9997"),
        start(SEAFOAM_MULTICAST_ENABLED="false"),
    ]
    left = start()
    for node in [*others, left]:
        assert node.ask(CLAIM) == "True"
    assert left.ask("cluster.leave()") == "None"
    idle = start()
    assert idle.ask("cluster.ready()") == "None"
    for node in [*others, left, idle]:
        node.suspend()
    winner(start)


def test_an_idle_namesake_does_not_stand_for_a_suspended_process(start):
    first = start(SEAFOAM_NAME="web")
    assert first.ask(CLAIM) == "True"
    first.suspend()
    start(SEAFOAM_NAME="web")
    assert f"process {first.process.pid} " in start().ask(f"cluster.ready(2) or {BRIEF_CLAIM}")


def test_a_node_that_waits_for_its_name_does_not_block_the_owner(start):
    owner, other = start(SEAFOAM_NAME="web"), start()
    assert other.ask(f"cluster.ready(2, timeout={LONG_S})") == "None"
    assert "frees the name" in start(SEAFOAM_NAME="web").ask(BRIEF_CLAIM)
    assert owner.ask(CLAIM) == "True"
