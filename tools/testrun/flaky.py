"""Decide which failed test runs once more, alone, and is named as flaky if it passes.

This is a single failed test of a step whose tests have time limits on real sockets, unless it is a
safety test. Any other failure counts immediately, and no step is repeated as a whole: what fails
now and then is often a race.
"""

import re
import shlex
from collections.abc import Sequence
from pathlib import Path

from testrun.counts import Reader, cargo, go, junit, plain_text, pytest
from testrun.safety import may_be_safety_test

# Rooms whose tests wait for real sockets and processes, which a busy machine delays.
REAL_TIME = frozenset({"bindings", "network"})

_CARGO_LIST = re.compile(r"^failures:\n((?:    \S+\n)+)\ntest result: FAILED", re.MULTILINE)
_CARGO_FAILED = re.compile(r"^test result: FAILED", re.MULTILINE)
_CARGO_TARGETS = re.compile(r"^error: (\d+) targets? failed:", re.MULTILINE)
_PYTEST = re.compile(r"^(?:FAILED|ERROR) (\S+::.+?)(?: - .*)?$", re.MULTILINE)
_JUNIT = re.compile(
    r"MethodSource \[className = '(\S+)', methodName = '(\w+)', methodParameterTypes = '(.*)'\]"
)
# `go test -v` names a test whenever its output follows that of another.
_GO_TURN = re.compile(r"=== (?:RUN|CONT|NAME) +(\S+)")
_GO_MESSAGE = re.compile(r" +(\w+_test\.go:\d+: .*)")
_GO_FAILED = re.compile(r"^ *--- FAIL: (\S+)", re.MULTILINE)


def may_repeat(tree: Path, room: str, names: Sequence[str]) -> bool:
    """Tell whether these failed tests of a room run once more."""
    if room not in REAL_TIME or len(names) != 1:
        return False
    return not may_be_safety_test(tree, names[0])


def go_failures(output: str) -> dict[str, list[str]]:
    """Return the messages of each failed test in the output of `go test -v`."""
    messages: dict[str, list[str]] = {name: [] for name in _GO_FAILED.findall(output)}
    running = ""
    for line in output.splitlines():
        if turn := _GO_TURN.match(line):
            running = turn[1]
        elif running in messages and (message := _GO_MESSAGE.match(line)):
            messages[running].append(message[1])
    return messages


def failed_tests(reads: Reader, output: str, failed: int) -> list[str]:
    """Return the names of the `failed` tests, or none if one of them is not known."""
    text = plain_text(output)
    names: list[str] = []
    if reads is cargo:
        targets = _CARGO_TARGETS.search(text)
        # A program that crashed is among these targets, but has no list.
        if targets and int(targets[1]) == len(_CARGO_FAILED.findall(text)):
            names = [name for found in _CARGO_LIST.findall(text) for name in found.split()]
    elif reads is pytest:
        names = _PYTEST.findall(text)
    elif reads is go:
        # A panic ends the program before the other tests have run.
        found = {} if "\npanic: " in text else go_failures(text)
        files = {name: {each.partition(":")[0] for each in found[name]} for name in found}
        names = [f"{'+'.join(sorted(files[name]))}::{name}" for name in found if files[name]]
    elif reads is junit:
        names = ["{}#{}({})".format(*method) for method in _JUNIT.findall(text)]
    return names if len(names) == failed else []


def only(reads: Reader, command: Sequence[str], names: Sequence[str]) -> list[str]:
    """Return the command for these tests alone."""
    if reads is cargo:
        return [*command, *([] if "--" in command else ["--"]), "--exact", *names]
    if reads is go:
        return [*command, f"ONLY={'|'.join(name.partition('::')[2] for name in names)}"]
    if reads is junit:
        return [*command, "ARGS=" + " ".join(f"--select-method '{name}'" for name in names)]
    if command[0] == "make":
        return [*command, f"TESTS={shlex.join(names)}"]
    # The paths of the command stand for all tests below them.
    paths = {name.partition("::")[0] for name in names}
    kept = [word for word in command if not any(path.startswith(word) for path in paths)]
    return [*kept, *names]
