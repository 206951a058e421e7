"""Tasks in clusters whose voters are upgraded from a release, which has none."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from members import SECONDS, Fleet
from releases import current_command

pytestmark = pytest.mark.with_claims


def test_tasks_run_once_from_the_moment_when_most_voters_are_upgraded(
    program: Path, tmp_path: Path, released: Path, current: Path
) -> None:
    runs, scheduled = tmp_path / "runs", int(time.time())
    runs.touch()
    with Fleet(program, tmp_path, lighthouses="abc") as fleet:

        def once() -> int:
            words = ["once", "--task", "report", f"--at={scheduled}", "--grace=10m", "--"]
            command = [current_command(), *words, "sh", "-c", f"echo ran >> {runs}"]
            settings = {"listen_port": "0", "state_dir": str(tmp_path / "once")}
            return fleet.spawn("once", command, {}, settings).process.wait(SECONDS)

        for name in "abc":
            fleet.start(name, released)
        results = []
        for name in "abc":
            fleet.members[name].leave()
            fleet.start(name, current)
            fleet.settle()
            results.append((once(), runs.read_text()))
        assert results == [(124, ""), (0, "ran\n"), (0, "ran\n")]
