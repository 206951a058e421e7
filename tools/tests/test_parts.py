"""The parts of `make nightly` and their records."""

from __future__ import annotations

import fnmatch
import io
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from testrun import cli, records
from testrun.model import ON_DEMAND, Step, tool
from testrun.steps import STEPS

GOOD = Step("good", "unit", "true", part="one")
OTHER = Step("other", "unit", "true", part="two")


def git(tree: Path, *words: str) -> str:
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
    return subprocess.run(command, cwd=tree, check=True, capture_output=True, text=True).stdout


@pytest.fixture
def tree(repository: Callable[[dict[str, str]], Path]) -> Path:
    made = repository({".gitignore": "build"})
    git(made, "add", ".")
    git(made, "commit", "-qm", "Start")
    return made


def run(tree: Path, steps: list[Step], *argv: str) -> tuple[int, str]:
    out = io.StringIO()
    return cli.main(argv, steps=steps, tree=tree, out=out), out.getvalue()


def test_a_part_runs_only_its_steps_and_their_builds(tree: Path) -> None:
    build = Step("build", "builds", "true", part=ON_DEMAND)
    user = Step("user", "unit", "true", after=("build",), part="one")
    steps = [Step("quick", "unit", "true"), build, user, OTHER]
    assert run(tree, steps, "--list")[1] == "unit/quick\n"
    one = "one: builds/build\none: unit/user\n"
    assert run(tree, steps, "--list", "--part", "one")[1] == one
    assert run(tree, steps, "--list", "--nightly")[1] == f"{one}two: unit/other\n"


def test_a_part_for_releases_does_not_run_each_night(tree: Path) -> None:
    steps = [GOOD, Step("foreign", "unit", "true", part="two", for_releases=True)]
    assert run(tree, steps, "--list", "--nightly")[1] == "one: unit/good\n"
    for options in (["--release"], ["--nightly", "--part", "two"]):
        assert run(tree, steps, "--list", *options)[1] == "two: unit/foreign\n"


def test_a_wrong_name_lists_the_parts(tree: Path) -> None:
    said = "'tow' is not a part; the parts are: one two\n"
    assert run(tree, [GOOD, OTHER], "--part", "one", "tow") == (cli.USAGE_ERROR, said)
    assert not (tree / "build").exists()


def test_parts_after_a_failed_one_still_run_and_are_recorded(tree: Path) -> None:
    steps = [Step("bad", "unit", "false", part="one"), OTHER]
    status, output = run(tree, steps, "--nightly")
    assert (status, output.splitlines()[-1]) == (1, "1 passed, 1 failed")
    assert records.passed_parts(tree) == {"two"}


@pytest.mark.parametrize(
    ("command", "needs", "argv"),
    [
        ("true", "no-such-program", ()),
        ("touch new", "true", ()),
        ("git -c user.name=a -c user.email=a@example.com commit --allow-empty -m Next", "true", ()),
        ("true", "true", ("--only", "good")),
    ],
    ids=["skipped step", "changed file", "another commit", "some of the steps"],
)
def test_an_incomplete_run_is_no_pass(
    tree: Path, command: str, needs: str, argv: tuple[str, ...]
) -> None:
    steps = [GOOD, Step("second", "unit", command, needs=(tool(needs),), part="one")]
    assert run(tree, steps, "--nightly", *argv)[0] == 0
    assert records.last_pass(tree, "one") is None


def test_a_resumed_run_leaves_out_only_what_has_passed_at_this_commit(tree: Path) -> None:
    def resumed() -> list[str]:
        status, output = run(tree, [GOOD, OTHER], "--nightly", "--resume")
        assert status == 0
        return [step.part for step in (GOOD, OTHER) if step.label in output]

    run(tree, [GOOD], "--nightly")
    assert resumed() == ["two"]
    assert resumed() == []
    run(tree, [Step("bad", "unit", "false", part="one")], "--nightly")
    assert resumed() == ["one"]
    (tree / "new").touch()
    assert resumed() == ["one", "two"]
    git(tree, "add", ".")
    git(tree, "commit", "-qm", "Next")
    assert resumed() == ["one", "two"]


def test_a_run_that_began_with_uncommitted_changes_is_no_pass(tree: Path) -> None:
    (tree / "new").touch()
    steps = [Step("tidy", "unit", "rm new", part="one")]
    assert "the files differed from a commit" in run(tree, steps, "--nightly")[1]
    assert records.last_pass(tree, "one") is None


def test_a_model_runs_each_night_only_until_its_changed_rules_have_passed(tree: Path) -> None:
    start = git(tree, "rev-parse", "HEAD").strip()
    model = replace(OTHER, covers=("rules",), for_releases=True, if_changed_since=start)

    def runs(level: str, step: Step = model) -> bool:
        return step.label in run(tree, [GOOD, step], level)[1]

    (tree / "unrelated").touch()
    assert (runs("--nightly"), runs("--release")) == (False, True)
    assert runs("--nightly", replace(model, if_changed_since="0" * 40))
    shutil.rmtree(tree / records.DIRECTORY)
    (tree / "rules").touch()
    git(tree, "add", ".")
    git(tree, "commit", "-qm", "Next")
    assert (runs("--nightly"), runs("--nightly")) == (True, False)


def test_each_pattern_of_the_models_matches_a_file() -> None:
    files = git(cli.TREE, "ls-files").splitlines()
    patterns = {each for step in STEPS if step.if_changed_since for each in step.covers}
    assert patterns
    assert [each for each in patterns if not fnmatch.filter(files, each)] == []


def test_a_wrong_record_is_named(tree: Path) -> None:
    (tree / records.DIRECTORY).mkdir(parents=True)
    (tree / records.DIRECTORY / "a.json").write_text("{}")
    status, output = run(tree, [GOOD], "--nightly", "--resume")
    assert (status, "a.json is not a record" in output) == (cli.USAGE_ERROR, True)
