"""`make test CHANGED=1` runs the steps that a change can affect, and no others."""

from __future__ import annotations

import io
import subprocess
from collections.abc import Callable
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
from sources import Tree
from testrun import choice, cli
from testrun.steps import STEPS

LANGUAGES = {"c", "c++", "python", "node", "go", "java"}


def affected(file: str) -> set[str]:
    return {step.name for step in choice.affected(STEPS, [file])}


@pytest.mark.parametrize(
    ("file", "runs", "does_not_run"),
    [
        ("proto/src/membership/probe.rs", {"engine", "simulator", "clippy", *LANGUAGES}, {"tools"}),
        (
            "core/src/events/hub.rs",
            {"engine on sockets", "command", *LANGUAGES},
            {"simulator", "fuzz"},
        ),
        ("go/cluster.go", {"go", "make demo"}, {"clippy", *LANGUAGES - {"go"}}),
        ("sim/tests/world/main.rs", {"simulator", "rust format"}, LANGUAGES),
        ("testing/scenarios/scenarios.json", LANGUAGES, {"simulator"}),
        (
            "docs/reference/python.md",
            {"documentation", "programs of the pages"},
            {"simulator", "go"},
        ),
    ],
)
def test_a_file_chooses_its_steps(file: str, runs: set[str], does_not_run: set[str]) -> None:
    assert runs <= affected(file)
    assert does_not_run <= {step.name for step in STEPS} - affected(file)


@pytest.mark.parametrize("file", ["Makefile", "core/Cargo.toml", "dotnet/Cluster.cs", "new/a.py"])
def test_a_file_with_unknown_effects_chooses_all_steps(file: str) -> None:
    assert len(affected(file)) == len(STEPS)


def test_every_pattern_matches_a_file() -> None:
    files = [path.as_posix() for path in Tree(cli.TREE).files]
    patterns = {each for step in STEPS for each in step.covers}
    assert {each for each in patterns if not any(fnmatchcase(f, each) for f in files)} == set()


def test_changed_new_and_renamed_files_count(repository: Callable[[dict[str, str]], Path]) -> None:
    tree = repository({"same": "a", "edited": "b", "old name": "c", ".gitignore": "ignored"})
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for words in (["add", "."], ["commit", "-qm", "Start"]):
        subprocess.run([*git, *words], cwd=tree, check=True)
    assert choice.changed_files(tree, "HEAD") == []
    subprocess.run(["git", "mv", "old name", "new näme"], cwd=tree, check=True)
    for name in ("edited", "new", "ignored"):
        (tree / name).write_text("d")
    assert set(choice.changed_files(tree, "HEAD")) == {"edited", "new", "old name", "new näme"}


def test_an_unknown_commit_is_refused(repository: Callable[[dict[str, str]], Path]) -> None:
    out = io.StringIO()
    assert cli.main(("--changed", "mian"), tree=repository({}), out=out) == cli.USAGE_ERROR
    assert "'mian' is no commit" in out.getvalue()
