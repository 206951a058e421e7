"""The command line of the test run."""

from __future__ import annotations

import argparse
import os
import subprocess
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TextIO

from testrun import choice, report
from testrun.counts import Counts
from testrun.model import MINUTE, Step
from testrun.runner import LOG_FOLDER, Run, step_environment
from testrun.steps import STEPS

TREE = Path(__file__).resolve().parents[2]
USAGE_ERROR = 2


def parser() -> argparse.ArgumentParser:
    """Return the options."""
    made = argparse.ArgumentParser(prog="run_tests", description="Run the checks of the project.")
    made.add_argument(
        "--only",
        metavar="PATTERN",
        action="append",
        help="only steps whose label contains PATTERN, and the builds for them; may be repeated",
    )
    made.add_argument(
        "--changed",
        metavar="COMMIT",
        help="only steps that the differences between COMMIT and the working tree can affect",
    )
    made.add_argument("--nightly", action="store_true", help="also run the slow steps and tests")
    made.add_argument("--list", action="store_true", help="name the steps and stop")
    return made


def chosen(steps: Sequence[Step], options: argparse.Namespace, tree: Path) -> list[Step]:
    """Return the steps that the options ask for. Raises `ValueError` for a wrong option."""
    if options.changed:
        try:
            files = choice.changed_files(tree, options.changed)
        except subprocess.CalledProcessError as error:
            raise ValueError(f"{options.changed!r} is no commit, branch or tag") from error
        steps = choice.affected(steps, files)
    if not options.only:
        return [step for step in steps if options.nightly or not step.nightly]
    if found := choice.named(steps, options.only):
        return found
    raise ValueError(f"no step matches {options.only}; see --list")


def main(
    argv: Sequence[str] | None = None,
    *,
    steps: Sequence[Step] = STEPS,
    tree: Path = TREE,
    out: TextIO | None = None,
) -> int:
    """Run and return the exit code: nonzero if and only if something failed."""
    options = parser().parse_args(argv)
    say = partial(print, file=out, flush=True)
    try:
        asked = chosen(steps, options, tree)
    except ValueError as error:
        say(error)
        return USAGE_ERROR
    if not asked:
        say(f"no file differs from {options.changed}")
        return 0
    picked = choice.with_builds(steps, asked)
    if options.list:
        say("\n".join(step.label for step in picked))
        return 0
    env = step_environment(tree, os.environ) | ({"SLOW_TESTS": "1"} if options.nightly else {})
    say(f"{len(picked)} steps; their output goes to {LOG_FOLDER}")
    started = time.monotonic()
    results = Run(tree, env, say).all(picked)
    counts = sum((result.counts for result in results), Counts())
    findings = report.findings(results, tree / LOG_FOLDER)
    if not any(result.counts.executed for result in results if result.step in asked):
        counts += Counts(failed=1)
        findings.append("failed: no step executed a check")
    say(f"\n{(time.monotonic() - started) / MINUTE:.1f} minutes")
    say("\n".join([*findings, counts.line()]))
    return 1 if counts.failed else 0
