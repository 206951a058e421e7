"""Choose the steps of a run: by name, or by the files that have changed."""

import re
import shlex
import subprocess
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase, translate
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


def matches(text: str, patterns: Iterable[str]) -> bool:
    """Return whether a text matches one of the globs, in which `*` also matches a slash."""
    return any(fnmatchcase(text, pattern) for pattern in patterns)


def parts(steps: Sequence[Step]) -> list[str]:
    """Return the names of the parts, in the order in which they run."""
    return list(dict.fromkeys(step.part for step in steps if step.is_slow))


def named(steps: Sequence[Step], patterns: Sequence[str]) -> list[Step]:
    """Return the steps whose label contains a pattern, or matches it as a glob."""
    return [step for step in steps if matches(step.label, (f"*{each}*" for each in patterns))]


def affected(steps: Sequence[Step], files: Sequence[str]) -> list[Step]:
    """Return the steps that cover a file, or all steps if no step covers the folder of one."""
    folders = [each for step in steps for each in step.covers if not each.startswith("*")]
    if any(matches(file, _EVERYTHING) or not matches(file, folders) for file in files):
        return list(steps)
    return [step for step in steps if covers_any(step, files)]


def covers_any(step: Step, files: Sequence[str]) -> bool:
    """Return whether a step names one of the files among those that can change its result."""
    return any(matches(file, step.covers) for file in files)


def named_paths(step: Step) -> list[str]:
    """Return patterns for the files and directories that the command of a step may name."""
    words = [word.rstrip("/") for word in shlex.split(step.command)]
    return [pattern for word in words for pattern in (word, f"{word}/*") if "*" not in word]


def inputs(step: Step, files: Iterable[str]) -> list[str]:
    """Return the files whose change voids a pass of a step.

    These are all files, apart from those that the step ignores. An incomplete `covers` therefore
    keeps no pass alive. A file that the step covers or names in its command is never ignored.
    """
    ignored, used = _expression(step.ignores), _expression([*step.covers, *named_paths(step)])
    return [file for file in files if not ignored.match(file) or used.match(file)]


def _expression(patterns: Iterable[str]) -> re.Pattern[str]:
    return re.compile("|".join(map(translate, patterns)) or "(?!)")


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
