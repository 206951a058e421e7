"""Controls for the rules that no program can break in a short time."""

import pytest
from judge import AFTER_CLOSE_S, EXIT_S, HANG_S, LIMITS_S, Judge


def judge_of(*lines):
    judge = Judge(0)
    for line in lines:
        judge.read(line, 0)
    return judge


@pytest.mark.parametrize("bound", LIMITS_S)
def test_only_the_wait_for_a_processor_excuses_a_slow_call(bound):
    took_s = LIMITS_S[bound] + 1
    assert not judge_of(f"TIME\t{bound}\tcall\t{took_s}\t1.1").violations
    assert judge_of(f"TIME\t{bound}\tcall\t{took_s}\t0.9").violations


@pytest.mark.parametrize(
    ("lines", "limit_s", "overdue"),
    [
        (["CALL\t1\tlock", "CALL\t2\tsend", "END\t2\tsend\tok"], HANG_S, "lock"),
        (["WAIT\t1\tserve", "CLOSED"], AFTER_CLOSE_S, "serve after close"),
        (["CALL\t1\tlock", "DONE"], EXIT_S, "the exit of the process"),
        (["WAIT\t1\tserve"], HANG_S, "the program prints nothing"),
    ],
)
def test_a_hang_is_found(lines, limit_s, overdue):
    judge = judge_of(*lines)
    assert judge.overdue(limit_s - 1) is None
    assert judge.overdue(limit_s + 1) == overdue


@pytest.mark.parametrize(
    ("lines", "code"),
    [
        (["END\t1\tlock\tinternal", "DONE"], 0),
        (["thread 'seafoam' panicked at lib.rs", "DONE"], 0),
        (["MEMORY\t50000", "MEMORY\t70000", "DONE"], 0),
        (["DONE"], -11),
        ([], 0),
    ],
)
def test_a_crash_or_a_leak_is_found(lines, code):
    judge = judge_of(*lines)
    judge.exited(code)
    assert len(judge.violations) == 1
