"""The public tests and examples of a release, run with today's build.

They need everything that `make build` builds.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from releases import RELEASES, TARGET, TREE, Release, current_command
from suites import PRIVATE, overlay, run, run_node, run_pytest

pytestmark = [pytest.mark.whole, pytest.mark.timeout(1800)]
# No fixed time is right for a compilation. The test runner ends a step that is silent.
compiles = pytest.mark.timeout(0)


@pytest.fixture(scope="module")
def tree(release: Release) -> Path:
    """Return today's sources with the tests of the release."""
    return overlay(release, release.folder / "overlay")


@pytest.fixture
def workspace(release: Release) -> Path:
    """Return the same for the Rust tests, so that another process can run the other suites."""
    return overlay(release, release.folder / "workspace")


@compiles
def test_rust(release: Release, workspace: Path) -> None:
    # Today's command needs today's simulator. `test_engine` uses the released one.
    shutil.rmtree(workspace / "sim")
    (workspace / "sim").symlink_to(TREE / "sim")
    packages = {"core": "seafoam", "proto": "seafoam-proto", "cli": "seafoam-cli"}
    # With the same packages, cargo compiles the engine once.
    chosen, skipped = ["--quiet", f"--target-dir={TARGET}", "-p", "seafoam-examples"], []
    for folder, package in packages.items():
        skipped += [f"--skip={name}" for name in release.skipped(f"{folder}/")]
        tests = workspace / folder / "tests"
        names = {path.stem for path in tests.glob("*.rs")}
        names |= {path.parent.name for path in tests.glob("*/main.rs")}
        if names:
            chosen += ["-p", package, *(f"--test={name}" for name in sorted(names))]
    run(workspace, "cargo", "test", "--no-fail-fast", *chosen, "--", "--test-threads=8", *skipped)
    run(workspace, "cargo", "build", *chosen, "--bin", "three_nodes")
    run(workspace, TARGET / "debug" / "three_nodes")


@compiles
def test_engine(release: Release, workspace: Path) -> None:
    """The simulator, the fuzzer and the model checker of the release drive today's engine."""
    packages = [word for name in ("sim", "fuzz", "model") for word in ("-p", f"seafoam-{name}")]
    skipped = [
        *release.skipped("sim/"),
        # These take minutes, and the part `models` explores the same states.
        "nothing_goes_wrong_while_the_rules_hold",
        "failovers_resets",
        "two_writes",
    ]
    command = ["cargo", "test", "--quiet", "--no-fail-fast", *packages, "--"]
    environment = {
        "CARGO_TARGET_DIR": str(TARGET),
        # The inputs of the corpus as they are. Random changes of them also meet what is corrected.
        "SEAFOAM_FUZZ_RUNS": "0",
    }
    run(
        workspace, *command, *(word for name in skipped for word in ("--skip", name)), **environment
    )


def test_python(release: Release, tree: Path) -> None:
    run_pytest(release, tree, "py/tests")
    run(tree, "python", "examples/python/three_nodes.py")


@pytest.mark.with_claims
def test_frameworks(release: Release, tree: Path) -> None:
    run_pytest(release, tree, "py/frameworks")


@pytest.mark.with_groups
def test_command(release: Release, tree: Path) -> None:
    current_command()
    run_pytest(release, tree, "cli/tests")


def test_node(release: Release, tree: Path) -> None:
    run_node(release, tree, "*")
    run(tree, "node", "examples/node/three_nodes.mjs")


def test_go(release: Release, tree: Path, current: Path) -> None:
    environment = {
        "CGO_ENABLED": "1",
        "CGO_LDFLAGS": f"-L{current}",
        "GOTOOLCHAIN": "local",
        "GOWORK": "off",
        "LD_LIBRARY_PATH": str(current),
    }
    skipped = "-skip=^(" + "|".join([*release.skipped("go/"), "Sleeps"]) + ")$"
    run(tree / "go", "go", "test", "-count=1", skipped, ".", **environment)
    run(tree / "examples" / "go", "go", "test", "-count=1", "./...", **environment)
    run(tree / "examples" / "go", "go", "run", "./three_nodes", **environment)


@pytest.mark.with_claims
def test_java(release: Release, tree: Path, current: Path) -> None:
    run(TREE / "java", "make", "tools")
    for key in release.left_out:
        file, _, name = key.partition("::")
        if file.startswith("java/") and name:
            text, method = (tree / file).read_text(), f"void {name}("
            assert method in text, key
            (tree / file).write_text(
                text.replace(method, f"@org.junit.jupiter.api.Disabled {method}")
            )
    tools = f"TOOLS={TREE / '.tools' / 'java'}"
    run(tree / "java", "make", "jar", **made(release, current))
    # The released tests use a newer language than the jar.
    run(tree / "java", "make", "check", "RELEASE=22", tools, **made(release, current))


@pytest.mark.with_arbiter
def test_starter(release: Release, current: Path) -> None:
    # Another process can run the other suites meanwhile, so this one has its own directories.
    tree = overlay(release, release.folder / "starter")
    places = made(release, current) | {"CARGO_TARGET_DIR": str(release.folder / "made-starter")}
    repository = f"REPOSITORY=-Dmaven.repo.local={TREE / '.tools' / 'maven'}"
    run(tree / "java" / "spring", "make", "check", repository, **places)


def test_c(release: Release, tree: Path, current: Path) -> None:
    folder = tree / "ffi-c" / "tests"
    programs = programs_of(folder, "*.c")
    places = made(release, current)
    run(folder, "make", "programs", f"PROGRAMS={' '.join(programs)}", **places)
    run(folder, "./run.sh", out(release, "c-tests"), *programs)
    run(tree / "examples" / "c", "make", "run", "loops", **places)


def test_cpp(release: Release, tree: Path, current: Path) -> None:
    folder = out(release, "cpp-tests")
    programs = programs_of(tree / "cpp", "*.cpp")
    places = made(release, current)
    run(tree / "cpp", "make", *(f"{folder}/{name}" for name in programs), **places)
    run(tree / "cpp", tree / "ffi-c" / "tests" / "run.sh", folder, *programs)
    run(tree / "examples" / "cpp", "make", "run", **places)


def programs_of(folder: Path, pattern: str) -> list[str]:
    """Return the names of the programs of a suite."""
    return sorted(path.stem for path in folder.glob(pattern))


def made(release: Release, current: Path) -> dict[str, str]:
    """Return the variables of the makefiles: what to link with, and where to put programs."""
    target = str(release.folder / "made")
    # With a given library, the profile only names the directory of the programs.
    return {"LIBRARY_DIR": str(current), "CARGO_TARGET_DIR": target, "PROFILE": "release"}


def out(release: Release, name: str) -> str:
    """Return the folder of a makefile's programs."""
    return str(release.folder / "made" / name / "release")


def test_every_test_that_is_left_out_exists(release: Release) -> None:
    paths = {*release.replaced, *(key.partition("::")[0] for key in release.left_out)}
    assert {path for path in paths if not (release.tree() / path).exists()} == set()
    trees = [each.tree() for each in RELEASES]
    assert {path for path in PRIVATE if not any((tree / path).exists() for tree in trees)} == set()
