"""The command line of the test run."""

import argparse
import os
import random
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TextIO

from testrun import choice, edit, notes, report
from testrun.counts import Counts
from testrun.model import EACH_PUSH, Outcome, Result, Step, Tier
from testrun.passes import Passes
from testrun.runner import LOG_FOLDER, Run, step_environment
from testrun.steps import EXPECTED_SKIPS, STEPS

TREE = Path(__file__).resolve().parents[2]
USAGE_ERROR = 2
# The name of `make test` as a part of `make release-check`.
TEST_PART = "test"
# The fixed seeds of all tests lie below this range.
NEW_SEEDS = range(100_000, 1_000_000)
# These variables leave out tests, or make them use a build from another directory.
NARROWING = ("PYTEST_ADDOPTS", "ONLY", "TESTS", "STORIES", "LIBRARY_DIR", "SEAFOAM")


def parser() -> argparse.ArgumentParser:
    """Return the options."""
    made = argparse.ArgumentParser(prog="run_tests", description="Run the checks of the project.")
    made.add_argument(
        "--only",
        metavar="PATTERN",
        action="append",
        help="only steps whose label contains PATTERN, and the builds for them; may be repeated",
    )
    changes = made.add_mutually_exclusive_group()
    changes.add_argument(
        "--changed",
        metavar="COMMIT",
        help="only steps that the differences between COMMIT and the working tree can affect",
    )
    changes.add_argument(
        "--edit", metavar="COMMIT", help="only the linters and closest tests of these differences"
    )
    made.add_argument("--release", action="store_true", help="run the release check")
    made.add_argument("--nightly", action="store_true", help="run the nightly explorations")
    made.add_argument("--weekly", action="store_true", help="run the weekly explorations")
    made.add_argument(
        "--part", metavar="NAME", nargs="+", help="only these parts of any tier, and their builds"
    )
    made.add_argument("--seed", type=int, help="the seed of the explorations; by default a new one")
    reuse = made.add_mutually_exclusive_group()
    reuse.add_argument(
        "--resume",
        action="store_true",
        help="reuse the passes of explorations too",
    )
    reuse.add_argument("--again", action="store_true", help="reuse no earlier pass")
    made.add_argument("--list", action="store_true", help="name the steps and stop")
    return made


def _changed_files(tree: Path, commit: str) -> list[str]:
    try:
        return choice.changed_files(tree, commit)
    except subprocess.CalledProcessError as error:
        raise ValueError(f"{commit!r} is no commit, branch or tag") from error


def chosen(steps: Sequence[Step], options: argparse.Namespace, tree: Path) -> dict[str, list[Step]]:
    """Return the steps that the options ask for, by part.

    Raises `ValueError` for a wrong option.
    """
    known = [TEST_PART, *choice.parts(steps)]
    if unknown := [name for name in options.part or () if name not in known]:
        raise ValueError(f"{unknown[0]!r} is not a part; the parts are: {' '.join(known)}")
    if options.edit:
        steps = edit.steps_for(tree, steps, _changed_files(tree, options.edit))
    if options.changed:
        steps = choice.affected(steps, _changed_files(tree, options.changed))
    if options.only:
        steps = choice.named(steps, options.only)
    tiers = [tier for tier in Tier if vars(options)[tier.value]]
    parts = [TEST_PART] if options.release else []
    parts += choice.parts([step for step in steps if step.tier in tiers])
    parts = options.part or (parts if tiers else [EACH_PUSH])
    found = {
        part: [step for step in steps if step.part == (EACH_PUSH if part == TEST_PART else part)]
        for part in parts
    }
    if options.only and parts == [EACH_PUSH] and not found[EACH_PUSH]:
        found = {EACH_PUSH: list(steps)}  # a pattern that only slow steps match
    if options.only and not any(found.values()):
        raise ValueError(f"no step matches {options.only}; see --list")
    return {part: asked for part, asked in found.items() if asked}


@dataclass
class Plan:
    """What a call of the runner has to do."""

    steps: Sequence[Step]
    """All steps, in the order in which they run."""
    parts: Mapping[str, Sequence[Step]]
    """The chosen steps."""
    passes: Passes | None = None
    """Where the results are stored."""
    reused: Mapping[str, Result] = field(default_factory=dict)
    """The earlier passes of the chosen steps that do not run, by name."""

    @property
    def asked(self) -> list[Step]:
        """The chosen steps of all parts."""
        return [step for asked in self.parts.values() for step in asked]


def _plan(steps: Sequence[Step], options: argparse.Namespace, tree: Path) -> Plan:
    plan = Plan(steps, chosen(steps, options, tree))
    if options.edit:
        plan.steps = list({step.name: step for step in (*steps, *plan.asked)}.values())
    # A service that judges a commit must run each check itself. Only git can list the inputs.
    elif not os.environ.get("CI") and (tree / ".git").exists():
        plan.passes = Passes(tree, steps, os.environ)
        explores = not options.release and any(step.is_slow for step in plan.asked)
        if options.resume or not (explores or options.again):
            found = filter(None, map(plan.passes.find, plan.asked))
            plan.reused = {it.step.name: it for it in found if not _lacked_a_tool(it)}
    return plan


def _lacked_a_tool(result: Result) -> bool:
    """Return whether a skipped test may be able to run now. The user is part of a pass."""
    return not all(map(notes.lacks_root, _unexpected_skips(result)))


def _unexpected_skips(result: Result) -> list[str]:
    return [reason for reason in result.skips if not choice.matches(reason, EXPECTED_SKIPS)]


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
        plan = _plan(steps, options, tree)
    except ValueError as error:
        say(error)
        return USAGE_ERROR
    if not plan.parts:
        say(f"no step is affected by the differences from {options.changed or options.edit}")
        return 0
    if options.list:
        say("\n".join(_list(plan)))
        return 0
    if plan.reused:
        say(f"{len(plan.reused)} of {len(plan.asked)} steps have passed with this content already")
    started = time.monotonic()
    results, findings = _run(tree, plan, options, say)
    lines = _part_lines(plan, results)
    failures = _parts_without_checks(plan, results)
    if options.release:
        failures += _gaps(plan, results)
    counts = sum((result.counts for result in results), Counts(failed=len(failures)))
    findings += [f"failed: {text}" for text in failures]
    if options.release and not (options.part or options.only or options.changed or options.edit):
        findings.append(f"the release check has {'not passed' if counts.failed else 'passed'}")
    say(f"\n{report.totals(time.monotonic() - started, results, _count_reused(plan, results))}")
    say("\n".join([*lines, *findings, counts.line()]))
    return 1 if counts.failed else 0


def _list(plan: Plan) -> list[str]:
    lines = []
    for part, asked in plan.parts.items():
        for step in choice.with_builds(plan.steps, asked):
            mark = " (has passed)" if step in asked and step.name in plan.reused else ""
            lines.append(f"{part}: {step.label}{mark}" if part else step.label + mark)
    return lines


def _run(
    tree: Path, plan: Plan, options: argparse.Namespace, say: Callable[[str], None]
) -> tuple[list[Result], list[str]]:
    """Return the results, including the reused ones, and their lines for the report."""
    seed = random.choice(NEW_SEEDS) if options.seed is None else options.seed
    builds_once = bool(os.environ.get("CI") or options.release)
    env = step_environment(tree, os.environ, builds_once=builds_once)
    results: list[Result] = []
    findings: list[str] = []
    # In turn, because the optimised bindings of the parts replace those of `make test` in the tree.
    for is_slow, variables in (
        # Without BUILT, each Makefile would call cargo, and wait while it compiles the tests.
        (False, {"PROFILE": "debug", "BUILT": "1"}),
        (True, {"PROFILE": "release", "SLOW_TESTS": "1"}),
    ):
        asked = {step.name: step for step in plan.asked if step.is_slow == is_slow}
        due = [step for name, step in asked.items() if name not in plan.reused]
        running = choice.with_builds(plan.steps, due)
        ended = [plan.reused[name] for name, step in asked.items() if step not in running]
        if running:
            say(f"{len(running)} steps; their output goes to {LOG_FOLDER}")
            seeded = [step.with_seed(seed) for step in running]
            if seeded != running:
                findings.append(f"seed of the explorations: SEED={seed}")
                say(findings[-1])
            store = partial(_store, plan.passes, list(asked), say)
            ended += Run(tree, env | variables, say, store).all(seeded)
        results += ended
        findings += report.findings(ended, tree / LOG_FOLDER)
    if plan.passes:
        passed = {it.step.name for it in results if it.outcome is Outcome.PASSED}
        for step in plan.asked:
            if step.name in passed and (count := plan.passes.failed_runs(step)):
                findings.append(f"unsteady: {step.label}: failed runs with this content: {count}")
    return results, findings


def _store(
    passes: Passes | None, names: Sequence[str], say: Callable[[str], None], result: Result
) -> None:
    try:
        if passes and result.step.name in names:
            passes.add(result)
    except (OSError, ValueError) as error:  # other lanes wait for the steps of this one
        say(f"cannot store the result of {result.step.label}: {error}")


def _results_of(asked: Sequence[Step], results: Sequence[Result]) -> list[Result]:
    """Return the first result of each step. A build runs again for the parts."""
    by_name = {result.step.name: result for result in reversed(results)}
    return [by_name[step.name] for step in asked]


def _count_reused(plan: Plan, results: Sequence[Result]) -> int:
    return sum(result is plan.reused.get(result.step.name) for result in results)


def _part_lines(plan: Plan, results: Sequence[Result]) -> list[str]:
    lines = []
    for part, asked in plan.parts.items():
        if part != EACH_PUSH:
            own = _results_of(asked, results)
            lines.append(report.part(part, own, _count_reused(plan, own)))
    return lines


def _parts_without_checks(plan: Plan, results: Sequence[Result]) -> list[str]:
    return [
        f"no step{f' of {part}' if part else ''} executed a check"
        for part, asked in plan.parts.items()
        if not any(result.counts.executed for result in _results_of(asked, results))
    ]


def _gaps(plan: Plan, results: Sequence[Result]) -> list[str]:
    """Return why a run without a failed test is still no evidence for a release."""
    skipped = [result for result in results if result.outcome is Outcome.SKIPPED]
    found = [f"a release needs the skipped step {result.step.label}" for result in skipped]
    found += [
        f"a release needs the skipped tests of {result.step.label}: {reason}"
        for result in results
        if result.outcome is Outcome.PASSED
        for reason in _unexpected_skips(result)
    ]
    found += [f"{name} is set, and changes what is tested" for name in NARROWING if os.getenv(name)]
    if plan.passes and (changed := plan.passes.changed_inputs(plan.asked)):
        found.append(f"{len(changed)} of the files changed during the run, such as {changed[0]}")
    return found
