"""The tiers and their parts, and the passes that let a run resume."""

import fnmatch
import io
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from sources import Tree
from testrun import choice, cli, passes, runner
from testrun.counts import plain
from testrun.model import EACH_PUSH, ON_DEMAND, Step, Tier, tool
from testrun.steps import STEPS

GOOD = Step("good", "unit", "true", part="one")
OTHER = Step("other", "unit", "true", part="two")
QUICK = Step("quick", "unit", "true")
GATE = Step("gate", "unit", "true", part="gate", tier=Tier.RELEASE, ignores=("notes/*",))
FILES = [path.as_posix() for path in Tree(cli.TREE).files]


def git(tree: Path, *words: str) -> str:
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words]
    return subprocess.run(command, cwd=tree, check=True, capture_output=True, text=True).stdout


@pytest.fixture
def tree(repository: Callable[[dict[str, str]], Path]) -> Path:
    made = repository({".gitignore": "build\n.cargo", "src/a.rs": "a", "notes/status.md": "b"})
    git(made, "add", ".")
    git(made, "commit", "-qm", "Start")
    return made


def run(tree: Path, steps: list[Step], *argv: str) -> tuple[int, str]:
    out = io.StringIO()
    return cli.main(argv, steps=steps, tree=tree, out=out), out.getvalue()


def ran(tree: Path, steps: list[Step], *argv: str) -> list[str]:
    """Run, and return the names of the steps that were started."""
    return re.findall(r"^\[.*?\] \w+/(\w+)", run(tree, steps, *argv)[1], re.MULTILINE)


def test_a_part_runs_only_its_steps_and_their_builds(tree: Path) -> None:
    build = Step("build", "builds", "true", part=ON_DEMAND)
    user = Step("user", "unit", "true", after=("build",), part="one")
    steps = [QUICK, build, user, OTHER]
    assert run(tree, steps, "--list")[1] == "unit/quick\n"
    one = "one: builds/build\none: unit/user\n"
    assert run(tree, steps, "--list", "--part", "one")[1] == one
    assert run(tree, steps, "--list", "--nightly")[1] == f"{one}two: unit/other\n"


def test_each_tier_has_its_own_parts_and_the_release_check_includes_make_test(tree: Path) -> None:
    steps = [QUICK, GATE, GOOD, replace(OTHER, tier=Tier.WEEKLY)]
    assert run(tree, steps, "--list", "--release")[1] == "test: unit/quick\ngate: unit/gate\n"
    assert run(tree, steps, "--list", "--nightly")[1] == "one: unit/good\n"
    for options in (["--weekly"], ["--nightly", "--part", "two"], ["--release", "--part", "two"]):
        assert run(tree, steps, "--list", *options)[1] == "two: unit/other\n"


def test_a_wrong_name_lists_the_parts(tree: Path) -> None:
    said = "'tow' is not a part; the parts are: test one two\n"
    assert run(tree, [GOOD, OTHER], "--part", "one", "tow") == (cli.USAGE_ERROR, said)
    assert not (tree / "build").exists()


def test_the_release_check_builds_for_make_test_and_then_for_the_parts(tree: Path) -> None:
    build = Step("build", "builds", "sh -c 'echo $PROFILE >>build/profiles'")
    steps = [build, replace(QUICK, after=("build",)), replace(GATE, after=("build",), lane="b")]
    assert ran(tree, steps, "--release") == ["build", "quick", "build", "gate"]
    assert (tree / "build" / "profiles").read_text() == "debug\nrelease\n"


def test_a_second_release_check_reports_the_same_without_running(tree: Path) -> None:
    end = ["the release check has passed", "2 passed, 0 failed"]
    assert run(tree, [QUICK, GATE], "--release")[1].splitlines()[-2:] == end
    status, output = run(tree, [QUICK, GATE], "--release")
    assert (status, output.splitlines()[-2:]) == (0, end)
    assert re.search(r"^part gate .* min cpu .*1 of 1 steps passed earlier", output, re.MULTILINE)
    assert ran(tree, [QUICK, GATE], "--release") == []
    assert run(tree, [GATE], "--release", "--list")[1] == "gate: unit/gate (has passed)\n"
    assert ran(tree, [QUICK, GATE], "--release", "--again") == ["quick", "gate"]
    assert git(tree, "status", "--porcelain") == ""


def test_a_part_alone_is_not_the_release_check(tree: Path) -> None:
    assert "the release check" not in run(tree, [QUICK, GATE], "--release", "--part", "gate")[1]
    assert ran(tree, [QUICK, GATE], "--release") == ["quick"]


@pytest.mark.parametrize(
    "change",
    [
        "echo b >src/a.rs",
        "cp -p src/a.rs build/a && printf b >src/a.rs && touch -r build/a src/a.rs",
        "touch src/new.rs",
        "touch unknown",
        "rm src/a.rs",
        "git mv src/a.rs src/b.rs",
        "chmod +x src/a.rs",
        "mkdir .cargo && touch .cargo/config.toml",
    ],
)
def test_a_changed_source_voids_a_pass(tree: Path, change: str) -> None:
    assert ran(tree, [GATE], "--release") == ["gate"]
    subprocess.run(["sh", "-c", change], cwd=tree, check=True)
    assert ran(tree, [GATE], "--release") == ["gate"]
    assert ran(tree, [GATE], "--release") == []


@pytest.mark.parametrize("name", ["COMPILER", "RUSTFLAGS", "PYTEST_ADDOPTS", "ONLY", "TZ", "BLESS"])
def test_another_toolchain_or_variable_voids_a_pass(
    tree: Path, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    run(tree, [GATE], "--release")
    monkeypatch.setenv(name, "other")
    assert ran(tree, [GATE], "--release") == ["gate"]


def test_another_definition_of_a_step_or_its_build_voids_a_pass(tree: Path) -> None:
    build, user = Step("build", "builds", "true", part=ON_DEMAND), replace(GATE, after=("build",))
    for steps in (
        [build, user],
        [build, replace(user, command="true again")],
        [build, replace(user, env={"SIZE": "2"})],
        [replace(build, command="true again"), user],
    ):
        assert ran(tree, steps, "--release") == ["build", "gate"]
    assert ran(tree, [build, user], "--release") == []


def test_a_pass_outlasts_commits_and_notes_and_counts_in_another_clone(
    tree: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    steps = [QUICK, GATE]
    (tree / "src" / "a.rs").write_text("not committed yet")
    run(tree, steps, "--release")
    git(tree, "commit", "-qam", "Next")
    assert ran(tree, steps, "--release") == []
    (tree / "notes" / "status.md").write_text("all checks have passed")
    git(tree, "commit", "-qam", "Report")
    assert ran(tree, steps, "--release") == ["quick"]
    clone = tmp_path_factory.mktemp("clone")
    git(tree, "clone", "-q", ".", str(clone))
    assert ran(clone, steps, "--release") == []


@pytest.mark.parametrize(
    "step", [replace(GATE, covers=("notes/*",)), replace(GATE, command="ls notes/")]
)
def test_a_file_that_a_step_covers_or_names_is_never_ignored(tree: Path, step: Step) -> None:
    run(tree, [step], "--release")
    (tree / "notes" / "status.md").write_text("other")
    assert ran(tree, [step], "--release") == ["gate"]


def test_an_edit_during_a_step_gives_no_pass_even_if_it_is_undone(tree: Path) -> None:
    step = replace(GATE, command="sh -c 'printf b >src/a.rs; printf a >src/a.rs'")
    os.utime(tree / "src" / "a.rs", (0, 0))
    status, output = run(tree, [step], "--release")
    assert "cannot store the result of unit/gate: src/a.rs has changed" in output
    assert (status, "changed during the run, such as src/a.rs" in output) == (1, True)
    assert ran(tree, [step], "--release") == ["gate"]


def test_a_skipped_step_fails_the_release_check_and_is_no_pass(tree: Path) -> None:
    steps = [GATE, replace(GATE, name="lacking", needs=(tool("no-such-program"),))]
    status, output = run(tree, steps, "--release")
    assert (status, output.splitlines()[-2]) == (1, "the release check has not passed")
    assert ran(tree, steps, "--release") == ["lacking"]


@pytest.mark.parametrize(("reason", "status"), [("long", 0), ("PostgreSQL is not installed", 1)])
def test_a_release_needs_each_test_whose_skip_is_not_expected(
    tree: Path, reason: str, status: int
) -> None:
    command = f"printf 'SKIP: {reason}\\n1 passed, 0 failed, 1 skipped\\n'"
    steps = [replace(GATE, command=command, reads=plain)]
    assert run(tree, steps, "--release")[0] == status
    assert ran(tree, steps, "--release") == (["gate"] if status else [])


def test_a_variable_that_leaves_out_tests_fails_the_release_check(
    tree: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTEST_ADDOPTS", "-k one")
    status, output = run(tree, [GATE], "--release")
    assert (status, "PYTEST_ADDOPTS is set" in output) == (1, True)


def test_a_failure_removes_a_pass_and_is_reported_after_the_next_one(tree: Path) -> None:
    steps = [replace(GATE, command="test ! -e build/broken"), replace(GATE, name="later")]
    run(tree, steps, "--release")
    (tree / "build" / "broken").touch()
    assert run(tree, steps, "--release", "--again")[1].endswith("1 passed, 1 failed\n")
    assert ran(tree, steps, "--release") == ["gate"]
    (tree / "build" / "broken").unlink()
    status, output = run(tree, steps, "--release")
    assert (status, "unsteady: unit/gate: failed runs with this content: 2" in output) == (0, True)


def test_an_interrupted_run_resumes_with_the_step_that_was_running(tree: Path) -> None:
    # SIGTERM, because a shell lets its background jobs ignore SIGINT.
    stops = "sh -c 'test -e build/stopped || { touch build/stopped; kill $PPID; sleep 600; }'"
    steps = [QUICK, GATE, replace(GATE, name="long", command=stops), replace(GATE, name="last")]
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run(tree, steps, "--release")
    finally:
        signal.signal(signal.SIGTERM, previous)
    assert ran(tree, steps, "--release") == ["long", "last"]


def test_make_test_reuses_passes_and_counts_them(tree: Path) -> None:
    steps = [QUICK, replace(GATE, part=EACH_PUSH)]
    assert run(tree, steps)[1].endswith("reused passes: 0, retries: 0\n2 passed, 0 failed\n")
    assert run(tree, steps)[1].endswith("reused passes: 2, retries: 0\n2 passed, 0 failed\n")
    (tree / "notes" / "untracked.md").touch()
    assert ran(tree, steps) == ["quick"]
    assert ran(tree, steps, "--again") == ["quick", "gate"]


def test_a_tool_that_the_setup_installs_belongs_to_the_passes_of_that_run(
    tree: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(passes, "_TOOLCHAINS", ("cat build/tool",))
    steps = [Step("setup", "builds", "sh -c 'echo 1 >build/tool'"), QUICK]
    assert ran(tree, steps) == ["setup", "quick"]
    assert ran(tree, steps) == []
    (tree / "build" / "tool").unlink()
    assert ran(tree, steps) == ["setup", "quick"]


def test_the_configuration_in_the_home_of_cargo_voids_a_pass(
    tree: Path, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path_factory.mktemp("cargo")
    monkeypatch.setenv("CARGO_HOME", str(home))
    run(tree, [QUICK])
    (home / "config.toml").touch()
    assert ran(tree, [QUICK]) == ["quick"]


def test_a_pass_without_root_counts_for_the_same_user_but_not_for_a_release(tree: Path) -> None:
    command = "printf 'SKIP: needs root\\n1 passed, 0 failed, 1 skipped\\n'"
    steps = [replace(QUICK, command=command, reads=plain)]
    assert (ran(tree, steps), ran(tree, steps)) == (["quick"], [])
    assert run(tree, steps, "--release")[0] == 1


def test_ci_neither_uses_nor_stores_passes(tree: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run(tree, [QUICK], "--release")
    monkeypatch.setenv("CI", "true")
    for options in ([], ["--resume"], ["--release"]):
        assert ran(tree, [QUICK], *options) == ["quick"]
    shutil.rmtree(passes.directory(os.environ))
    run(tree, [QUICK], "--release")
    assert not passes.directory(os.environ).exists()


@pytest.mark.parametrize("text", ["", "[]", '{"outcome": "pass"}', None])
def test_a_damaged_or_expired_pass_does_not_count(tree: Path, text: str | None) -> None:
    run(tree, [GATE], "--release")
    (file,) = passes.directory(os.environ).iterdir()
    if text is None:
        os.utime(file, (0, file.stat().st_mtime - passes.KEPT_S - 1))
    else:
        file.write_text(text)
    assert ran(tree, [GATE], "--release") == ["gate"]


def test_an_exploration_has_a_new_seed_and_resumes_only_on_request(tree: Path) -> None:
    command = "sh -c 'echo {seeds:5} $FIRST >build/seeds'"
    steps = [replace(GOOD, command=command, env={"FIRST": "{seed}"})]
    (seed,) = set(re.findall(r"SEED=(\d+)", run(tree, steps, "--nightly")[1]))
    assert int(seed) in cli.NEW_SEEDS
    assert (tree / "build" / "seeds").read_text() == f"{seed}..{int(seed) + 5} {seed}\n"
    run(tree, steps, "--nightly", "--seed", "7")
    assert (tree / "build" / "seeds").read_text() == "7..12 7\n"
    assert ran(tree, steps, "--nightly", "--resume") == []


def test_a_long_run_names_the_running_steps(tree: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    class Screen(io.StringIO):
        def write(self, text: str) -> int:
            if "1 of 2 steps ended; running: other (0 min)" in text:
                (tree / "build" / "shown").touch()
            return super().write(text)

    monkeypatch.setattr(runner, "PROGRESS_INTERVAL_S", 0.05)
    monkeypatch.setattr(runner, "SUMMARY_INTERVAL_S", 0.0)
    waits = "timeout 60 sh -c 'until [ -e build/shown ]; do sleep 0.05; done'"
    steps = [GOOD, replace(OTHER, command=waits)]
    assert cli.main(["--nightly"], steps=steps, tree=tree, out=Screen()) == 0


RELEASE = [step for step in STEPS if step.tier is Tier.RELEASE]


def voided(file: str) -> set[str]:
    return {step.name for step in RELEASE if choice.inputs(step, [file])}


def test_the_release_check_has_fixed_seeds_and_rigs_with_default_leases() -> None:
    assert [step.name for step in RELEASE if step.with_seed(1) != step] == []
    assert [step.name for step in RELEASE if "--lease" in step.command] == []
    assert all(step.tier is Tier.RELEASE for step in STEPS if step.part == EACH_PUSH)


@pytest.mark.parametrize(
    "file",
    [
        *("proto/src/lib.rs", "Cargo.lock", "core/Cargo.toml", "Makefile", "tools/bindings.py"),
        *("tools/testrun/judge.py", "unknown"),
    ],
)
def test_the_engine_the_build_and_the_runner_are_inputs_of_all_steps(file: str) -> None:
    assert voided(file) == {step.name for step in RELEASE}


@pytest.mark.parametrize(
    ("file", "voids", "keeps"),
    [
        ("core/src/lib.rs", {"go", "rig with default leases"}, {"long tests", "seeds of swarm"}),
        ("py/python/seafoam/__init__.py", {"command", "faults in the lab"}, {"long tests"}),
        ("py/src/group.rs", {"python", "command", "launcher", "stubs", "clippy"}, {"node", "c"}),
        ("node/lib/group.js", {"node", "first try", "careless calls"}, {"command", "simulator"}),
        ("go/groups.go", {"go", "make demo", "generated sources"}, {"java", "engine on sockets"}),
        ("ffi-c/src/group.rs", {"c", "c++", "go", "java", "stored data"}, {"python", "command"}),
        ("go/task_test.go", {"go", "go, with slow tests"}, {"python", "rig with default leases"}),
        ("sim/src/lib.rs", {"seeds of swarm", "histories of a map", "python"}, set()),
        ("docs/reference/node.md", {"node", "programs of the pages"}, {"long tests"}),
        ("README.md", {"README as on macOS", "packages of this platform"}, {"real pods", "python"}),
        ("testing/compat/releases.py", {"stored data", "interface of c"}, {"python"}),
        ("testing/pods/shop.py", {"real pods", "history of pods"}, {"faults in the lab"}),
        ("testing/model/src/maps.rs", {"tests of the models"}, {"long tests", "python"}),
        ("testing/bench/rivals/results.md", {"documentation"}, {"real pods"}),
    ],
)
def test_a_file_voids_the_steps_that_can_read_it(file: str, voids: set, keeps: set) -> None:
    assert voids <= voided(file)
    assert keeps <= {step.name for step in RELEASE} - voided(file)


@pytest.mark.parametrize("name", ["simulator", "engine", "fuzz"])
def test_the_release_check_runs_the_seeds_that_make_test_omits(name: str) -> None:
    (quick,) = (step for step in STEPS if step.name == name)
    assert any(step.is_slow and step.command == quick.command for step in RELEASE)


def test_a_report_in_the_status_page_keeps_the_passes_of_all_slow_tests() -> None:
    slow = {step.name for step in RELEASE if step.is_slow and step.room not in ("builds", "lint")}
    assert voided("docs/status.md") & slow == set()
    assert {"documentation", "tidy"} <= voided("docs/status.md")


def test_no_step_ignores_the_rust_tests_that_it_runs() -> None:
    for step in STEPS:
        for program in re.findall(r"--test (\w+)", step.command):
            own = [it for it in FILES if f"/tests/{program}/" in it]
            assert choice.inputs(step, own) == own, step.name


def test_a_step_runs_each_test_file_of_compat() -> None:
    named = {word for step in STEPS for word in step.command.split()}
    assert set(fnmatch.filter(FILES, "testing/compat/test_*.py")) - named == set()


def test_each_ignored_pattern_matches_a_file() -> None:
    patterns = {each for step in STEPS for each in step.ignores}
    assert [each for each in patterns if not fnmatch.filter(FILES, each)] == []
