"""Choose the steps of a run: by name, or by the files that have changed."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from testrun.model import Step

# A change of these files can affect every step.
_EVERYTHING = (
    "*Cargo.toml",
    "tools/testrun/*",
    "tools/checks/*",
    "testing/lab/harness/*",
    "tools/setup_*",
    "tools/req*.txt",
)


def _matches(text: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(text, pattern) for pattern in patterns)


def parts(steps: Sequence[Step]) -> list[str]:
    """Return the names of the parts of `make nightly`, in the order in which they run."""
    return list(dict.fromkeys(step.part for step in steps if step.nightly))


def named(steps: Sequence[Step], patterns: Sequence[str]) -> list[Step]:
    """Return the steps whose label contains a pattern, or matches it as a glob."""
    return [step for step in steps if _matches(step.label, (f"*{each}*" for each in patterns))]


def affected(steps: Sequence[Step], files: Sequence[str]) -> list[Step]:
    """Return the steps that cover a file, or all steps if no step covers the folder of one."""
    folders = [each for step in steps for each in step.covers if not each.startswith("*")]
    if any(_matches(file, _EVERYTHING) or not _matches(file, folders) for file in files):
        return list(steps)
    return [step for step in steps if covers_any(step, files)]


def covers_any(step: Step, files: Sequence[str]) -> bool:
    """Return whether a step names one of the files among those that can change its result."""
    return any(_matches(file, step.covers) for file in files)


def with_builds(steps: Sequence[Step], chosen: Sequence[Step]) -> list[Step]:
    """Return the chosen steps and those whose products they use, in the order of `steps`."""
    names = {step.name for step in chosen}
    for step in reversed(steps):
        if step.name in names:
            names.update(step.after)
    return [step for step in steps if step.name in names]


def changed_files(tree: Path, commit: str) -> list[str]:
    """Return the files that differ from a commit, including new ones.

    Raises `subprocess.CalledProcessError` if git does not know the commit.
    """
    differing = ("diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--")
    untracked = ("ls-files", "-z", "--others", "--exclude-standard")
    listed = "".join(
        subprocess.run(["git", *words], cwd=tree, capture_output=True, text=True, check=True).stdout
        for words in (differing, untracked)
    )
    return listed.split("\0")[:-1]
