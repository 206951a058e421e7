"""Finds the comments that mark safety tests.

A safety test checks that there are never two leaders, holders, workers or winners, or that nothing
is reordered, duplicated or lost. The markers are comments, because Rust and Go have no tags.
"""

import re
import subprocess
from pathlib import Path

# The first marks all tests of its file, the second the test below it.
_OF_FILE = re.compile(r"^(?:#|//) Safety tests: never retried\.$", re.MULTILINE)
_OF_TEST = "Safety test: never retried."
_SOURCES = ("*.rs", "*.py", "*.go", "*.java")


def _function(test: str) -> str:
    """Return the function in a test's name, without its module, parameters and subtest."""
    without_parameters = re.split(r"[\[(]", test)[0]
    return str(re.split(r"::|#", without_parameters)[-1].partition("/")[0])


def may_be_safety_test(tree: Path, test: str) -> bool:
    """Return whether a function with the test's name is marked, or none is found."""
    function = _function(test)
    search = ["git", "grep", "--untracked", "-lwF", "-e", function, "--", *_SOURCES]
    files = subprocess.run(search, cwd=tree, capture_output=True, text=True, check=False).stdout
    marks = []
    for file in files.splitlines():
        source = (tree / file).read_text("utf-8")
        for definition in re.finditer(rf"\b(?:fn|def|func|void) {re.escape(function)}\(", source):
            heading = source[: definition.start()].rpartition("\n\n")[2]
            marks.append(_OF_TEST in heading or bool(_OF_FILE.search(source)))
    return not marks or any(marks)
