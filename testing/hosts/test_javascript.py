"""What is special in Bun and Deno: leadership loops and the test runners."""

import shutil

import pytest
from runtimes import JAVASCRIPT, PROGRAMS, bun, deno

from harness import LONG_S


@pytest.mark.parametrize("host", JAVASCRIPT)
def test_the_body_of_a_leadership_loop_can_resign_its_tenure_and_leave(stage, host):
    process = stage.run(host, PROGRAMS / "leaves.mjs", SEAFOAM_WORK_TIMEOUT_MILLIS="600000")
    stage.line(process, "left")
    assert process.wait(LONG_S) == 0


@pytest.mark.parametrize("host", JAVASCRIPT)
def test_the_test_runner_survives_a_cluster_that_stays_open(stage, host):
    # The first file ends while the process continues.
    names = ["first.test.mjs", "second.test.mjs"]
    for name in names:
        shutil.copy(PROGRAMS / "open_cluster.mjs", stage.directory / name)
    runner = stage.start(bun("test") if host == "bun" else deno("test", "--no-check", *names))
    assert runner.wait(LONG_S) == 0
    assert "2 pass" in runner.output()
