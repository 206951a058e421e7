"""The report names each skip with its reason, and each retry."""

import io
import shlex
from dataclasses import replace
from pathlib import Path

import pytest
from testrun import cli, counts, notes
from testrun.model import Need, Step

CARGO = "echo 'test result: ok. 3 passed; 0 failed; 0 ignored; 0 measured'"
GOOD = Step("good", "unit", "true")


@pytest.fixture(autouse=True)
def root_is_optional(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("NEEDS_ROOT", raising=False)


def shell(script: str, reads: counts.Reader) -> Step:
    return Step("a", "unit", shlex.join(("sh", "-c", script)), reads)


def noting(*lines: str) -> Step:
    text = shlex.quote("\n".join(lines))
    return shell(f'echo {text} >>"$TEST_NOTES"; {CARGO}', counts.cargo)


def report(tree: Path, *steps: Step) -> list[str]:
    out = io.StringIO()
    status = cli.main((), steps=steps, tree=tree, out=out)
    lines = out.getvalue().rpartition(" minutes; ")[2].splitlines()[1:]
    assert status == int(" 0 failed" not in lines[-1])
    return lines


def test_a_rust_test_that_returns_early_is_not_counted_as_passed(tmp_path: Path) -> None:
    step = noting("skipped\tone\tneeds root", "skipped\ttwo\tneeds root")
    for _ in range(2):  # the notes of the first run do not count in the second
        assert report(tmp_path, step) == [
            "skipped: unit/a: needs root (2)",
            "1 passed, 0 failed, 2 skipped",
        ]


def test_a_step_whose_tests_all_returned_early_proves_nothing(tmp_path: Path) -> None:
    step = noting(*(f"skipped\t{name}\tno IPv6" for name in "abc"))
    assert report(tmp_path, step)[-1] == "0 passed, 1 failed, 3 skipped"


def test_each_retry_is_listed(tmp_path: Path) -> None:
    assert report(tmp_path, noting("retried\tone\ttook 2 s", "retried\tone\ttook 3 s")) == [
        "retried: unit/a: one: took 2 s",
        "retried: unit/a: one: took 3 s",
        "3 passed, 0 failed",
    ]


def test_a_malformed_note_fails_the_step(tmp_path: Path) -> None:
    assert "'skiped\\ta\\tb' is not" in report(tmp_path, noting("skiped\ta\tb"))[0]


def test_a_script_that_skips_and_exits_with_zero_has_not_passed(tmp_path: Path) -> None:
    assert report(tmp_path, GOOD, shell("echo 'SKIP: no valgrind'", None)) == [
        "skipped: unit/a: no valgrind (1)",
        "1 passed, 0 failed, 1 skipped",
    ]
    assert report(tmp_path, shell("echo 'SKIP: a'; false", None))[-1] == "0 passed, 1 failed"


def test_a_skip_without_a_reason_is_listed_too(tmp_path: Path) -> None:
    step = shell("echo '1 passed, 0 failed, 2 skipped'", counts.plain)
    assert report(tmp_path, step)[0] == "skipped: unit/a: no reason given (2)"


@pytest.mark.parametrize(
    ("step", "fails"),
    [
        (noting("skipped\tone\tneeds root and ip"), True),
        (shell("echo 'SKIP: network namespaces need root'", None), True),
        (replace(GOOD, name="a", needs=(Need("needs root", lambda _env: False),)), True),
        (noting("skipped\tone\tno chroot"), False),
    ],
)
def test_a_run_can_demand_root(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, step: Step, fails: bool
) -> None:
    assert " 0 failed" in report(tmp_path, GOOD, step)[-1]
    monkeypatch.setenv("NEEDS_ROOT", "1")
    failure = "failed: unit/a: 1 skipped for lack of root, and NEEDS_ROOT=1"
    assert (failure in report(tmp_path, GOOD, step)) is fails


@pytest.mark.parametrize(
    ("output", "count"),
    [
        ("test a::b ... ignored, too: slow\ntest a::c ... ok", 1),
        ("SKIPPED [3] py/tests/test_a.py:12: too: slow", 3),
        ("    ok 7 - a name # SKIP too: slow\nok 8 - another # SKIP", 1),
        ("\ufe63 a name (0.4ms) # too: slow\n\ufe63 another (0.1ms) # SKIP", 1),
        ("    a_test.go:9: a log line\n    a_test.go:17: SKIP: too: slow\n--- SKIP: TestA", 1),
    ],
    ids=["cargo", "pytest", "tap", "spec", "go"],
)
def test_the_reasons_of_each_test_runner_are_read(output: str, count: int) -> None:
    assert notes.printed_reasons(output) == {"too: slow": count}
