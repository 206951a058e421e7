"""The package for free-threaded Python, where this machine has one or can get it."""

import subprocess
from pathlib import Path

import pytest
from builder import free_threaded, suites
from builder.platforms import own
from builder.problem import MissingError
from builder.tree import TREE

# Those in which threads, callbacks and event loops meet.
TESTS = ("asyncio", "blocking", "callbacks", "lifecycle", "process", "subscriptions", "threads")


@pytest.fixture
def wheel(tmp_path: Path) -> Path:
    try:
        python = free_threaded.interpreter()
    except MissingError as error:
        pytest.skip(str(error))
    build = ["maturin", "build", "--quiet", "--release", "--locked", "-m", "py/Cargo.toml"]
    subprocess.run([*build, "-i", python, "--out", str(tmp_path)], check=True, cwd=TREE)
    (built,) = tmp_path.glob(f"*-{free_threaded.TAG}-*.whl")
    return built


@pytest.mark.timeout(400)
def test_threads_run_at_the_same_time(wheel: Path, tmp_path: Path) -> None:
    tests = [f"tests/test_{name}.py" for name in TESTS]
    outcome = suites.free_threaded_python(own(), [wheel], tmp_path, [], tests)
    assert (outcome.failed, dict(outcome.skipped)) == ([], {})
    declared = sum((TREE / "py" / name).read_text().count("def test_") for name in tests)
    assert outcome.passed >= declared > 0
    source = "import sys, seafoam; print(sys._is_gil_enabled())"
    installed = [str(tmp_path / "venv" / "bin" / "python"), "-c", source]
    assert subprocess.run(installed, capture_output=True, text=True).stdout == "False\n"
