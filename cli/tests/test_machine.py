"""Leadership and exclusive work on one machine without voters, with real processes."""

# Safety tests: never retried.

import itertools
import os
import signal
import time
import uuid
from pathlib import Path

import pytest
from machine import machine
from program import run

from harness import until

# With this lease, a test fails if anything that it waits for takes a lease.
ENDLESS_LEASE = {"SEAFOAM_LEADER_LEASE_MILLIS": "600000"}
SHORT_LEASE = {"SEAFOAM_LEADER_LEASE_MILLIS": "500"}


def test_contenders_that_resign_fork_and_are_killed_lead_one_at_a_time(tmp_path: Path) -> None:
    with machine(tmp_path, **ENDLESS_LEASE) as made:
        for _ in range(3):
            made.program("lead", "--resign")
        # Two contenders that rank higher would pass the lead between themselves forever.
        forking = [made.program("lead", "--fork", SEAFOAM_LEADER_PRIORITY="1") for _ in range(3)]
        span = made.latest()
        while forking:
            if span.holder in forking:
                forking.remove(span.holder)
                made.kill(span.holder)
            span = made.latest(after=span)
        for _ in range(3):
            span = made.latest(after=span)
        assert made.overlaps() == []
        pairs = itertools.pairwise(made.spans()["lead"])
        assert min(other.token - one.token for one, other in pairs) >= 2048


def test_the_check_finds_the_two_leaders_of_two_clusters(tmp_path: Path) -> None:
    with machine(tmp_path) as made:
        made.command()
        made.command(SEAFOAM_CLUSTER_NAME=f"other-{uuid.uuid4()}", SEAFOAM_INITIAL_HOSTS="")
        until("two leaders", made.overlaps)


def test_a_paused_leader_is_replaced(tmp_path: Path) -> None:
    with machine(tmp_path, **SHORT_LEASE) as made:
        paused = made.program("lead")
        made.latest()
        os.kill(paused, signal.SIGSTOP)
        successor = made.program("lead")
        until("the successor leads", lambda: made.latest().holder == successor)
        os.kill(paused, signal.SIGCONT)
        made.kill(successor)
        until("the first process leads again", lambda: made.latest().holder == paused)
        assert made.overlaps() == []


@pytest.mark.parametrize("victim", "ab", ids=["leader", "other"])
def test_keys_move_at_once_from_a_killed_worker(tmp_path: Path, victim: str) -> None:
    with machine(tmp_path, **ENDLESS_LEASE) as made:
        # These names divide the keys so that each worker has some.
        workers = {"a": made.program("work", SEAFOAM_NAME="a")}
        made.workers(1)
        workers |= {name: made.program("work", SEAFOAM_NAME=name) for name in "bcd"}
        made.workers(4)
        made.kill(workers[victim])
        made.workers(3)
        assert made.overlaps() == []


def test_the_keys_of_a_closed_node_do_not_move_before_its_work_has_ended(tmp_path: Path) -> None:
    with machine(tmp_path) as made:
        closing = made.program("work", "--close", SEAFOAM_NAME="a")
        made.program("work", SEAFOAM_NAME="b")
        made.workers(2)
        made.terminate(closing)
        assert made.processes[closing].returncode == 0
        made.workers(1)
        assert made.overlaps() == []


def test_the_command_of_a_killed_member_ends_before_the_next_one_starts(tmp_path: Path) -> None:
    for job in ([], ["--job=mailer"]):
        with machine(tmp_path) as made:
            # The command outlives the member by more than a successor waits before it starts a job.
            member = made.command(*job, "--grace=0.8", first="trap '' TERM")
            first = made.latest()
            made.command(*job)
            made.kill(member)
            made.latest(after=first)
            assert made.overlaps() == []


@pytest.mark.slow
def test_a_paused_leader_stops_neither_the_jobs_nor_the_keys_of_others(tmp_path: Path) -> None:
    with machine(tmp_path) as made:
        paused = made.program("lead", "--job=reports")
        first = made.latest("reports")
        for arguments in (["lead", "--job=reports"], ["lead", "--job=mailer"], ["work"]):
            made.program(*arguments)
        before = {"mailer": made.latest("mailer"), **made.workers(1)}
        os.kill(paused, signal.SIGSTOP)
        # This takes longer than the permits that the paused process has given.
        made.latest("reports", after=first)
        os.kill(paused, signal.SIGCONT)
        resumed = time.time_ns()
        until("later work", lambda: made.latest("mailer").end > resumed)
        made.workers(1)
        after = {subject: spans[-1].token for subject, spans in made.spans().items()}
        assert {it: after[it] for it in before} == {it: span.token for it, span in before.items()}
        assert made.overlaps() == []


@pytest.mark.slow
@pytest.mark.parametrize("job", ["lead", "mailer"])
@pytest.mark.parametrize(
    "setting", [{"SEAFOAM_LAST_WILL_AWAITS_CHILDREN": "true"}, {"SEAFOAM_LAST_WILL": "false"}]
)
def test_a_successor_waits_for_children_if_a_setting_says_so(
    tmp_path: Path, job: str, setting: dict[str, str]
) -> None:
    options = [] if job == "lead" else [f"--job={job}"]
    with machine(tmp_path, SEAFOAM_LEADER_LEASE_MILLIS="1500", **setting) as made:
        parent = made.program("lead", "--child", *options)
        first = made.latest(job)
        made.program("lead", *options)
        killed = made.kill(parent)
        made.latest(job, after=first)
        until("the child's last line", lambda: made.spans()[job][0].end > killed + 10**9)
        assert made.overlaps() == []


def test_lead_needs_no_configuration_on_loopback() -> None:
    cluster = f"--cluster-name=machine-{uuid.uuid4()}"
    assert run("lead", cluster, "--", "sh", "-c", "exit 7")[0] == 7
