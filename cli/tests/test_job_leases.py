"""The leases of jobs, with three voters as real processes."""

# Safety tests: never retried.

import os
import signal
import time
from pathlib import Path

import pytest
from machine import voters

from harness import until

# A voter does not vote for one lease after its start or a pause.
SILENCE = 4


def test_a_job_continues_without_the_leader_and_moves_when_its_holder_is_killed(
    tmp_path: Path,
) -> None:
    with voters(tmp_path) as (made, start):
        leading = start("a", "lead")
        start("b", "lead", "--job=mailer", SEAFOAM_LEADER_ELIGIBLE="false")
        first = made.latest("mailer")
        assert made.latest().holder == leading
        start("c", "lead", "--job=mailer", "--members=3")
        made.program("lead", "--job=mailer")
        made.latest("ready")
        time.sleep(SILENCE)

        killed = made.kill(leading)
        until("work after a lease", lambda: made.latest("mailer").end > killed + 4 * 10**9)
        assert made.latest("mailer").token == first.token

        made.kill(first.holder)
        start("a", "lead")
        assert made.latest("mailer", after=first).holder != first.holder
        assert made.overlaps() == []


@pytest.mark.slow
def test_a_job_leaves_a_paused_holder(tmp_path: Path) -> None:
    with voters(tmp_path) as (made, start):
        for name in "abc":
            start(name, "lead", "--job=mailer")
        for _ in range(3):
            held = made.latest("mailer")
            os.kill(held.holder, signal.SIGSTOP)
            made.latest("mailer", after=held)
            os.kill(held.holder, signal.SIGCONT)
            time.sleep(SILENCE)
        assert made.overlaps() == []
