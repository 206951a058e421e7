"""Leadership and exclusive work on one machine without voters, with real processes."""

from __future__ import annotations

import itertools
import os
import signal
import uuid
from pathlib import Path

from machine import machine
from program import run, until

# Nothing that these tests wait for may take a lease.
ENDLESS_LEASE = {"SEAFOAM_LEADER_LEASE_MILLIS": "600000"}
SHORT_LEASE = {"SEAFOAM_LEADER_LEASE_MILLIS": "500"}


def test_contenders_that_resign_fork_and_are_killed_lead_one_at_a_time(tmp_path: Path) -> None:
    with machine(tmp_path, **ENDLESS_LEASE) as made:
        for _ in range(3):
            made.program("lead", "--resign")
        forking = [made.program("lead", "--fork") for _ in range(3)]
        span = made.latest()
        while forking:
            if span.process in forking:
                forking.remove(span.process)
                made.kill(span.process)
            span = made.latest(after=span)
        for _ in range(3):
            span = made.latest(after=span)
        assert made.overlaps() == []
        pairs = itertools.pairwise(made.spans()["lead"])
        assert min(other.number - one.number for one, other in pairs) >= 2048


def test_the_check_finds_the_two_leaders_of_two_clusters(tmp_path: Path) -> None:
    with machine(tmp_path) as made:
        made.command()
        made.command(SEAFOAM_CLUSTER_NAME=f"other-{uuid.uuid4()}", SEAFOAM_INITIAL_HOSTS="")
        until("two leaders", made.overlaps)


def test_a_paused_leader_keeps_the_lock_and_the_others_log_that(tmp_path: Path) -> None:
    with machine(tmp_path, **SHORT_LEASE) as made:
        paused = made.program("lead")
        first = made.latest()
        os.kill(paused, signal.SIGSTOP)
        made.program("lead")
        until("a warning", lambda: f"process {paused} holds the lock" in made.log.read_text())
        assert {span.process for span in made.spans()["lead"]} == {paused}
        os.kill(paused, signal.SIGCONT)
        made.latest(after=first)
        assert made.overlaps() == []


def test_keys_move_at_once_from_a_killed_worker_but_not_from_a_closed_node(tmp_path: Path) -> None:
    with machine(tmp_path, **ENDLESS_LEASE) as made:
        # These names divide the keys so that each worker has some.
        leader = made.program("work", SEAFOAM_NAME="a")
        made.workers(1)
        others = [made.program("work", "--close", SEAFOAM_NAME=name) for name in "bcd"]
        made.workers(4)
        made.kill(others[0])
        made.workers(3)
        made.kill(leader)
        made.workers(2)
        os.kill(others[1], signal.SIGTERM)
        assert made.processes[others[1]].wait(30) == 0
        made.workers(1)
        assert made.overlaps() == []


def test_the_command_of_a_killed_member_ends_before_the_next_one_starts(tmp_path: Path) -> None:
    for job in ([], ["--job=mailer"]):
        with machine(tmp_path, **ENDLESS_LEASE) as made:
            member = made.command(*job, "--grace=0.5", first="trap '' TERM")
            first = made.latest()
            made.command(*job)
            made.kill(member)
            made.latest(after=first)
            assert made.overlaps() == []


def test_lead_needs_no_configuration_on_loopback() -> None:
    cluster = f"--cluster-name=machine-{uuid.uuid4()}"
    assert run("lead", cluster, "--", "sh", "-c", "exit 7")[0] == 7
