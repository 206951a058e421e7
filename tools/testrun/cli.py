"""The command line of the test run."""

from __future__ import annotations

import argparse
import os
import subprocess
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TextIO

from testrun import choice, records, report
from testrun.counts import Counts
from testrun.model import EACH_PUSH, MINUTE, Step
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
    made.add_argument("--nightly", action="store_true", help="run the slow steps, part by part")
    made.add_argument(
        "--release", action="store_true", help="run the parts that only a release needs"
    )
    made.add_argument(
        "--part",
        metavar="NAME",
        nargs="+",
        help="only these parts of --nightly or --release, and the builds for them",
    )
    made.add_argument(
        "--resume", action="store_true", help="leave out the parts that have passed at this commit"
    )
    made.add_argument("--list", action="store_true", help="name the steps and stop")
    return made


def _is_due(step: Step, tree: Path) -> bool:
    """Return whether `make nightly` runs a step."""
    if not step.if_changed_since:
        return not step.for_releases
    commit = records.last_pass(tree, step.part) or step.if_changed_since
    try:
        return choice.covers_any(step, choice.changed_files(tree, commit))
    except subprocess.CalledProcessError:
        return True  # a shallow clone cannot know


def chosen(steps: Sequence[Step], options: argparse.Namespace, tree: Path) -> dict[str, list[Step]]:
    """Return the steps that the options ask for, by part.

    Raises `ValueError` for a wrong option.
    """
    known = choice.parts(steps)
    if unknown := [name for name in options.part or () if name not in known]:
        raise ValueError(f"{unknown[0]!r} is not a part; the parts are: {' '.join(known)}")
    if options.changed:
        try:
            files = choice.changed_files(tree, options.changed)
        except subprocess.CalledProcessError as error:
            raise ValueError(f"{options.changed!r} is no commit, branch or tag") from error
        steps = choice.affected(steps, files)
    if options.only:
        steps = choice.named(steps, options.only)
    slow = [
        step
        for step in steps
        if (options.release and step.for_releases) or (options.nightly and _is_due(step, tree))
    ]
    is_slow = options.nightly or options.release
    parts = options.part or (choice.parts(slow) if is_slow else [EACH_PUSH])
    found = {part: [step for step in steps if step.part == part] for part in parts}
    if options.only and parts == [EACH_PUSH] and not found[EACH_PUSH]:
        found = {EACH_PUSH: list(steps)}  # a pattern that only nightly steps match
    if options.only and not any(found.values()):
        raise ValueError(f"no step matches {options.only}; see --list")
    return {part: asked for part, asked in found.items() if asked}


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
        parts = chosen(steps, options, tree)
        passed = records.passed_parts(tree) & parts.keys() if options.resume else set()
    except ValueError as error:
        say(error)
        return USAGE_ERROR
    if not parts:
        say(f"no step is affected by the differences from {options.changed}")
        return 0
    if passed:
        say(f"passed at this commit already: {' '.join(sorted(passed))}")
        parts = {part: asked for part, asked in parts.items() if part not in passed}
    if options.list:
        for part, asked in parts.items():
            for step in choice.with_builds(steps, asked):
                say(f"{part}: {step.label}" if part else step.label)
        return 0
    started = time.monotonic()
    counts, findings = _run(tree, steps, parts, say)
    say(f"\n{(time.monotonic() - started) / MINUTE:.1f} minutes")
    say("\n".join([*findings, counts.line()]))
    return 1 if counts.failed else 0


def _run(
    tree: Path, steps: Sequence[Step], parts: dict[str, list[Step]], say: Callable[[str], None]
) -> tuple[Counts, list[str]]:
    """Run the lanes of all parts side by side. Return the counts, and the lines of the report."""
    needed = {part: choice.with_builds(steps, asked) for part, asked in parts.items()}
    unique = choice.with_builds(steps, [step for asked in parts.values() for step in asked])
    env = step_environment(tree, os.environ)
    if any(step.nightly for step in unique):
        env |= {"SLOW_TESTS": "1", "PROFILE": "release"}
    else:
        # Otherwise each Makefile would call cargo, and wait while it compiles the tests.
        env |= {"PROFILE": "debug", "BUILT": "1"}
    whole = {
        part: needed[part]
        for part, asked in parts.items()
        if part != EACH_PUSH and asked == [step for step in steps if step.part == part]
    }
    recorder = records.Recorder(tree, whole)
    say(f"{len(unique)} steps; their output goes to {LOG_FOLDER}")
    results = Run(tree, env, say, recorder.add).all(unique)
    counts = sum((result.counts for result in results), Counts())
    findings = report.findings(results, tree / LOG_FOLDER)
    for part, asked in parts.items():
        if not any(result.counts.executed for result in results if result.step in asked):
            counts += Counts(failed=1)
            findings.append(f"failed: no step{f' of {part}' if part else ''} executed a check")
    return counts, [*findings, *recorder.lines]
