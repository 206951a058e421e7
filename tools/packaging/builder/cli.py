"""Builds, assembles and tries the packages: what `make packages` does."""

import argparse
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from builder import engine, go_engine, java, names, renaming, report, sizes, suites, tools
from builder.assembly import LANGUAGES, assemble, tried
from builder.platforms import PLATFORMS, Platform, choose
from builder.problem import ProblemError
from builder.tree import DIST, TREE


@dataclass(frozen=True)
class Trials:
    """What to do with finished packages."""

    wanted: bool = True
    strict: bool = False
    """Whether a trial that is skipped is a failure."""
    suites: bool = False
    """Whether the tests of the bindings run too."""


def options(arguments: Sequence[str]) -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(
        prog="tools/packaging/build.py", description="Builds what users install into dist/."
    )
    names = ", ".join(platform.name for platform in PLATFORMS)
    parser.add_argument("platforms", nargs="*", help=f"all without a name; else {names}, or host")
    trials = parser.add_mutually_exclusive_group()
    trials.add_argument("--no-trials", action="store_true", help="do not try the packages")
    trials.add_argument(
        "--all-trials", action="store_true", help="fail if this machine lacks what a trial needs"
    )
    trials.add_argument(
        "--suites", action="store_true", help="also run the tests of Python and Node with them"
    )
    parser.add_argument(
        "--for", dest="languages", nargs="+", choices=LANGUAGES, default=LANGUAGES, metavar="LANG"
    )
    return parser.parse_args(arguments)


def main(arguments: Sequence[str]) -> int:
    """Run the command, and report problems without a traceback."""
    chosen = options(arguments)
    try:
        platforms, languages = choose(chosen.platforms), set(chosen.languages)
        trials = Trials(not chosen.no_trials, strict=chosen.all_trials, suites=chosen.suites)
        return run(platforms, languages, trials)
    except ProblemError as error:
        print(f"packages: {error}", file=sys.stderr)
    except KeyboardInterrupt:
        print("\npackages: interrupted; the same command continues", file=sys.stderr)
    return 1


def run(platforms: Sequence[Platform], languages: set[str], trials: Trials) -> int:
    """Build the packages of some platforms, and return the exit status."""
    renaming.require_applied()
    tools.install()
    libraries: dict[Platform, Path] = {}
    free_threaded: dict[Platform, Path] = {}
    for_go: dict[Platform, Path] = {}
    problems: dict[str, str] = {}
    if "java" in languages and (lacking := java.lacking()):
        languages = languages - {"java"}
        print(f"packages: left out Java: {lacking}", file=sys.stderr, flush=True)
        problems |= {"java": lacking} if trials.strict else {}
    for platform in platforms:
        try:
            engine.require(platform)
        except ProblemError as error:
            # The others are of use without it, and need not wait for its repair.
            problems[platform.name] = str(error)
            print(f"packages: left out {platform.name}: {error}", file=sys.stderr, flush=True)
    for platform in platforms:
        if platform.name in problems:
            continue
        try:
            if languages - {"go", "rust"}:
                libraries[platform] = engine.build(platform)
            if "free-threaded-python" in languages:
                free_threaded[platform] = engine.build_free_threaded(platform)
            if "go" in languages:
                for_go[platform] = go_engine.build(platform)
        except ProblemError as error:
            problems[platform.name] = str(error)
    packages = []
    if libraries or for_go or languages == {"rust"}:
        packages = assemble(libraries, free_threaded, languages, DIST, for_go)
    problems |= sizes.problems(packages, libraries)
    if trials.wanted:
        packages = [tried(package, packages, for_go or platforms) for package in packages]
    if packages:
        report.write(DIST, packages)
        print(f"{len(packages)} packages are in {DIST.relative_to(TREE)}; see its {report.PAGE}")
    for package in packages:
        result = package.trial
        if result is None or result.status == "passed":
            continue
        if result.status == "failed" or (result.status == "skipped" and trials.strict):
            problems[package.path.name] = f"its trial: {result.status}. {result.text}"
        else:
            print(f"{package.path.name} was not tried: {result.text}")
    if trials.suites:
        problems |= suites.run(packages)
    if warning := names.warning():
        print(f"packages: {warning}", file=sys.stderr)
    for name, problem in problems.items():
        print(f"packages: {name}: {problem}", file=sys.stderr)
    return 1 if problems else 0
