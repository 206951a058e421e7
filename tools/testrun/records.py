"""Record each run of a part of `make nightly`, so that later runs know what has passed.

A record is one file with a unique name, so records from several machines can share a directory.
"""

from __future__ import annotations

import json
import re
import subprocess
import time
import uuid
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from testrun.counts import Counts
from testrun.model import MINUTE, Outcome, Result, Step

DIRECTORY = Path("build", "nightly")
PASSED = "passed"


@dataclass(frozen=True)
class Record:
    """One run of a whole part."""

    part: str
    commit: str
    started: str
    """UTC, in a format that sorts by time."""
    minutes: float
    tests: str
    verdict: str
    """`PASSED`, or why the run does not count as a pass of the commit."""


class Recorder:
    """Writes the record of each part as soon as it ends. Create it before the first step starts."""

    def __init__(self, tree: Path, parts: Mapping[str, Sequence[Step]]) -> None:
        """Note the time and the state of the tree. The steps of a part include its builds."""
        self._tree, self._parts = tree, dict(parts)
        self._commit = _clean_commit(tree)
        self._started = time.strftime("%Y-%m-%d %H:%M", time.gmtime())
        self._results: dict[str, Result] = {}
        self.lines: list[str] = []
        """One for each record, for the report."""

    def add(self, result: Result) -> None:
        """Note that a step has ended."""
        self._results[result.step.name] = result
        for part, steps in list(self._parts.items()):
            if all(step.name in self._results for step in steps):
                self._write(part, [self._results[step.name] for step in self._parts.pop(part)])

    def _write(self, part: str, results: Sequence[Result]) -> None:
        own = [each for each in results if each.step.part == part]
        minutes = sum(each.seconds for each in own) / MINUTE
        verdict = self._verdict(results)
        retries = sum(len(each.flaky) + len(each.retries) for each in results)
        tests = sum((each.counts for each in own), Counts()).line()
        tests += f", {retries} retried" if retries else ""
        record = Record(part, self._commit, self._started, minutes, tests, verdict)
        file = self._tree / DIRECTORY / f"{part}-{uuid.uuid4().hex[:12]}.json"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps(asdict(record), indent=2) + "\n", encoding="utf-8")
        self.lines.append(f"part {part}, {minutes:.1f} minutes: {verdict}")

    def _verdict(self, results: Sequence[Result]) -> str:
        if any(each.outcome is Outcome.FAILED for each in results):
            return "failed"
        if skipped := [each.step.name for each in results if each.outcome is Outcome.SKIPPED]:
            return f"not recorded as a pass, because steps were skipped: {', '.join(skipped)}"
        if not self._commit or _clean_commit(self._tree) != self._commit:
            return "not recorded as a pass, because the files differed from a commit"
        return PASSED


def _clean_commit(tree: Path) -> str:
    """Return the commit that the working tree equals, or an empty string."""
    words = ("git", "status", "--porcelain=v2", "--branch", "--untracked-files=normal")
    status = subprocess.run(words, cwd=tree, capture_output=True, text=True, check=False).stdout
    commit = re.search(r"^# branch\.oid ([0-9a-f]+)$", status, re.MULTILINE)
    is_clean = all(line.startswith("#") for line in status.splitlines())
    return commit[1] if commit and is_clean else ""


def _read(directory: Path) -> list[Record]:
    found = []
    for file in sorted(directory.glob("*.json")):
        try:
            found.append(Record(**json.loads(file.read_text(encoding="utf-8-sig"))))
        except (ValueError, TypeError) as error:
            raise ValueError(f"{file} is not a record of `make nightly`: {error}") from error
    return found


def _last_runs(runs: Iterable[Record]) -> dict[str, Record]:
    # Within one minute the order is unknown, so a failure counts as the later run.
    ordered = sorted(runs, key=lambda run: (run.started, run.verdict != PASSED))
    return {run.part: run for run in ordered}


def passed_parts(tree: Path) -> set[str]:
    """Return the parts whose last run at this commit passed; none if the working tree differs."""
    commit = _clean_commit(tree)
    last = _last_runs(run for run in _read(tree / DIRECTORY) if run.commit == commit)
    return {part for part, run in last.items() if run.verdict == PASSED}


def last_pass(tree: Path, part: str) -> str | None:
    """Return the commit at which a part last ran in this working tree, if that run passed."""
    last = _last_runs(_read(tree / DIRECTORY)).get(part)
    return last.commit if last and last.verdict == PASSED else None
