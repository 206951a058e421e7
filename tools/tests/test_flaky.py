"""After a failure, only a single test on real sockets runs again."""

import io
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from testrun import cli, counts, flaky, report
from testrun.flaky import failed_tests, only
from testrun.model import Step

CARGO = """
running 3 tests
test net::one ... ok
test net::two ... FAILED

failures:

---- net::two stdout ----
failures:
    not a name

failures:
    net::two

test result: FAILED. 2 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.1s

error: test failed, to rerun pass `-p seafoam --test net`
test result: ok. 4 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.1s

error: 1 target failed:
    `-p seafoam --test net`
"""
CRASH = CARGO.replace("1 target failed", "2 targets failed")
PYTEST = """
FAILED py/tests/test_one.py::test_it[a b] - assert 1 == 2
ERROR py/tests/test_two.py::test_that
=== 1 failed, 3 passed, 1 error in 2.00s ===
"""
GO = """
=== RUN   TestJoinFails
=== PAUSE TestJoinFails
=== RUN   TestGood
    work_test.go:7: a line of a test that passes
--- PASS: TestGood (0.01s)
=== CONT  TestJoinFails
    join_test.go:38: the result is nil
--- FAIL: TestJoinFails (0.89s)
FAIL
"""
JUNIT = """
Failures (1):
  JUnit Jupiter:ATest:reads(P)
    MethodSource [className = 'seafoam.ATest', methodName = 'reads', methodParameterTypes = 'a.P']
    => org.opentest4j.AssertionFailedError: x
"""


def test_a_test_of_go_or_java_is_selected_by_its_name() -> None:
    in_go, in_java = failed_tests(counts.go, GO, 1), failed_tests(counts.junit, JUNIT, 1)
    assert in_go == ["join_test.go::TestJoinFails"]
    assert only(counts.go, ["make"], in_go) == ["make", "ONLY=TestJoinFails"]
    selected = "ARGS=--select-method 'seafoam.ATest#reads(a.P)'"
    assert only(counts.junit, ["make"], in_java) == ["make", selected]
    assert failed_tests(counts.go, f"{GO}panic: runtime error\n", 1) == []


def test_the_report_has_the_message_of_a_failed_go_test(tmp_path: Path) -> None:
    (tmp_path / "log").write_text(GO)
    assert report.evidence(tmp_path / "log") == [
        "TestJoinFails: join_test.go:38: the result is nil",
        "--- FAIL: TestJoinFails (0.89s)",
    ]


def test_names_are_read() -> None:
    assert failed_tests(counts.cargo, CARGO, 1) == ["net::two"]
    assert failed_tests(counts.pytest, PYTEST, 2) == [
        "py/tests/test_one.py::test_it[a b]",
        "py/tests/test_two.py::test_that",
    ]


def test_nothing_runs_again_if_a_name_is_missing() -> None:
    assert failed_tests(counts.cargo, CRASH, 1) == []
    assert failed_tests(counts.cargo, CARGO, 2) == []
    assert failed_tests(counts.pytest, PYTEST, 3) == []
    assert failed_tests(counts.node, CARGO, 1) == []


def test_the_command_is_for_the_failed_tests_alone() -> None:
    command = ["cargo", "test", "--test", "net*"]
    assert only(counts.cargo, command, ["a::b"]) == [*command, "--", "--exact", "a::b"]
    threads = [*command, "--", "--test-threads=8"]
    assert only(counts.cargo, threads, ["a::b"]) == [*threads, "--exact", "a::b"]
    assert only(counts.pytest, ["make"], ["a.py::b[c]"]) == ["make", "TESTS='a.py::b[c]'"]
    assert only(counts.pytest, ["pytest", "py/tests"], ["py/tests/a.py::b"]) == [
        "pytest",
        "py/tests/a.py::b",
    ]


TESTS = """
import pathlib

def test_good():
    assert not pathlib.Path("good").exists()
    pathlib.Path("good").touch()

def test_flaky():
    tries = pathlib.Path("tries")
    tries.write_text(tries.read_text() + "x" if tries.exists() else "x")
    assert len(tries.read_text()) > LIMIT
"""
PASSED = "flaky: network/a: test_it.py::test_flaky"


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    return tmp_path


def test_a_single_failure_on_real_sockets_has_one_more_try(tree: Path) -> None:
    (tree / "a.rs").write_text("fn b() {}\nfn c() {}")
    assert flaky.may_repeat(tree, "network", ["a::b"])
    assert not flaky.may_repeat(tree, "network", ["a::b", "a::c"])
    assert not flaky.may_repeat(tree, "unit", ["a::b"])
    assert not flaky.may_repeat(tree, "network", [])
    assert not flaky.may_repeat(tree, "network", ["a::made_by_a_macro"])


@pytest.mark.parametrize(
    ("file", "comment", "definition", "name"),
    [
        ("a.rs", "//", "#[test]\nfn one() {}", "a::b::one"),
        ("a.py", "#", "@slow\nasync def test_one(x): ...", "py/a.py::test_one[::1/8]"),
        ("a_test.go", "//", "func TestOne(t *testing.T) {}", "support_test.go::TestOne/crash"),
        ("A.java", "//", "  @Test\n  void one(int x) {}", "seafoam.A#one(int)"),
    ],
)
def test_a_safety_test_has_one_try(
    tree: Path, file: str, comment: str, definition: str, name: str
) -> None:
    def is_retried(heading: str) -> bool:
        (tree / file).write_text(f"{comment} {heading}\n{definition}\n")
        return flaky.may_repeat(tree, "network", [name])

    assert not is_retried("Safety test: never retried.")
    assert not is_retried("Safety tests: never retried.\n\nanother test\n")
    assert is_retried("Safety test: never retried.\nanother test\n")


@pytest.mark.parametrize(
    ("limit", "room", "tries", "said", "last"),
    [
        (1, "network", 2, PASSED, "2 passed, 0 failed"),
        (2, "network", 2, "failed: network/a: 1 of 1 tests failed", "1 passed, 1 failed"),
        (1, "unit", 1, "failed: unit/a: 1 of 2 tests failed", "1 passed, 1 failed"),
    ],
)
def test_the_second_try_decides(
    tree: Path, limit: int, room: str, tries: int, said: str, last: str
) -> None:
    (tree / "test_it.py").write_text(TESTS.replace("LIMIT", str(limit)))
    command = f"{shlex.quote(sys.executable)} -m pytest -ra -p no:cacheprovider test_it.py"
    out = io.StringIO()
    status = cli.main((), steps=[Step("a", room, command, counts.pytest)], tree=tree, out=out)
    lines = out.getvalue().splitlines()
    assert (status, lines[-1]) == (int("1 failed" in last), last)
    assert said in lines
    assert f"retries: {tries - 1}\n" in out.getvalue()
    assert len((tree / "tries").read_text()) == tries
