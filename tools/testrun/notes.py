"""The skips and retries of a step, with their reasons.

Most test runners print why they skipped a test. What they cannot know, a test appends to the file
that the variable TEST_NOTES names, as one line of three fields separated by tabs:

    skipped  TEST  REASON    the test returned without running
    retried  TEST  REASON    the test, or a measurement in it, ran again
"""

import dataclasses
import os
import re
from collections import Counter
from pathlib import Path

from testrun.counts import plain_text

VARIABLE = "TEST_NOTES"
SKIPPED, RETRIED = "skipped", "retried"
NO_REASON = "no reason given"

_REASONS = [
    re.compile(pattern, re.MULTILINE)
    for pattern in (
        r"^test .+ \.\.\. ignored, (?P<reason>.+)$",  # cargo
        r"^SKIPPED \[(?P<count>\d+)\] .+?: (?P<reason>.+)$",  # pytest -ra
        r"^ *ok \d+ - .* # SKIP (?P<reason>.+)$",  # node, as TAP
        r"^ *\ufe63 .* # (?!SKIP$)(?P<reason>.+)$",  # node, with the spec reporter
        r"^ +\w+\.go:\d+: SKIP: (?P<reason>.+)$",  # go, whose t.Skip looks like t.Log
        r"^SKIP: (?P<reason>.+)$",  # our own scripts
    )
]


@dataclasses.dataclass(frozen=True)
class Note:
    """One line of the file."""

    kind: str
    test: str
    reason: str


def write(kind: str, test: str, reason: str) -> None:
    """Append a note, if the test runner has started this process."""
    if file := os.environ.get(VARIABLE):
        with Path(file).open("a", encoding="utf-8") as sink:
            sink.write(f"{kind}\t{test}\t{reason}\n")


def read(file: Path) -> list[Note]:
    """Return the notes of a step. Raises `ValueError` for a line that is not one."""
    found = []
    for line in file.read_text(errors="replace").splitlines() if file.exists() else ():
        fields = line.split("\t", 2)
        if len(fields) != len(dataclasses.fields(Note)) or fields[0] not in (SKIPPED, RETRIED):
            raise ValueError(f"{file.name}: {line!r} is not `skipped` or `retried`, test, reason")
        found.append(Note(*fields))
    return found


def printed_reasons(output: str) -> Counter[str]:
    """Return the number of skipped tests for each reason in the output of a test runner."""
    found: Counter[str] = Counter()
    text = plain_text(output)
    for match in (match for pattern in _REASONS for match in pattern.finditer(text)):
        found[match["reason"].strip()] += int(match.groupdict().get("count", 1))
    return found


def lacks_root(reason: str) -> bool:
    """Tell whether a test was skipped for lack of root. Such a reason must contain that word."""
    return re.search(r"\broot\b", reason) is not None
