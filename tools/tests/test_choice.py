"""`make test CHANGED=1` runs the steps that a change can affect, and `make check` the closest."""

import io
import re
import subprocess
from collections.abc import Callable
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
from sources import Tree
from testrun import choice, cli, edit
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


def for_edit(*files: str) -> dict[str, str]:
    steps = edit.steps_for(cli.TREE, STEPS, files)
    return {step.name: step.command for step in steps}


def closest_tests(*files: str) -> set[str]:
    return {step.name for step in edit.steps_for(cli.TREE, STEPS, files) if step.room != "lint"}


def test_an_edit_of_the_engine_runs_the_tests_that_the_architecture_names() -> None:
    found = for_edit("proto/src/membership/heartbeat.rs")
    assert found["tests of the rules"].endswith("--test engine --test world -- heartbeats::")
    assert {"proto", "rust format", "layers of the engine", "clippy for the rules"} <= set(found)
    assert not {"clippy", "simulator", *LANGUAGES} & set(found)
    assert "world/leaders" in edit.named_tests(cli.TREE, "proto/src/coordination/election/voter.rs")


@pytest.mark.parametrize(
    ("file", "tests"),
    [
        ("docs/guide/work.md", set()),
        ("go/cluster.go", {"go"}),
        ("core/src/events/mod.rs", {"libraries", "engine on sockets"}),
        ("sim/tests/world/locks.rs", {"tests of the rules"}),
        ("sim/tests/world/main.rs", {"simulator"}),
        ("proto/src/maps/primary.rs", {"proto", "tests of the rules"}),
        ("proto/src/new/rule.rs", {"proto", "engine", "simulator"}),
        ("testing/model/src/maps.rs", {"tests of the models"}),
    ],
)
def test_an_edit_runs_the_closest_tests(file: str, tests: set[str]) -> None:
    assert closest_tests(file) == tests


def test_an_edit_of_a_python_test_runs_that_file_and_the_types_of_no_other_tree() -> None:
    found = for_edit("py/tests/test_jobs.py")
    assert found["python"] == "pytest py/tests/test_jobs.py"
    assert [name for name in found if name.startswith("types")] == []
    found = for_edit("py/tests/test_jobs.py", "py/python/seafoam/__init__.py")
    assert found["python"].endswith(" py/tests")
    assert [name for name in found if name.startswith("types")] == ["types of py/python"]


def test_the_closest_steps_exist() -> None:
    named = {name for names in edit.CLOSEST.values() for name in names}
    assert named <= {step.name for step in STEPS}


def test_each_source_file_gets_a_test_and_each_file_of_the_engine_a_simulation() -> None:
    suffixes = {".rs", ".py", ".go", ".java", ".c", ".h", ".cpp", ".hpp", ".js", ".mjs", ".ts"}
    files = [path.as_posix() for path in Tree(cli.TREE).files if path.suffix in suffixes]
    tests = {file: edit.closest_steps(cli.TREE, STEPS, file) for file in files}
    assert [it for it in files if not tests[it] and not it.startswith("testing/bench/")] == []
    engine = [it for it in files if it.startswith("proto/src/") and "simulator" not in tests[it]]
    assert [it for it in engine if not edit.named_tests(cli.TREE, it)] == []


def test_each_module_that_the_architecture_names_has_tests() -> None:
    text = (cli.TREE / edit.ARCHITECTURE).read_text()
    for program, module in re.findall(r"`(engine|world)/(\w+)`", text):
        crate = "proto" if program == "engine" else "sim"
        assert "#[test]" in (cli.TREE / crate / "tests" / program / f"{module}.rs").read_text()
