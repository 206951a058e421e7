"""The check of holders finds each violation, and nothing else."""

import math

import pytest

from harness.holds import Period, merged, violations
from rig.periods import awake, longest_idle

TWO, FALLS, TWICE = "two holders", "the token falls", "a token is used twice"
FIRST = Period("k", "a", 7, 1, 4)
# The periods beside FIRST, and the time and kind of each violation.
CASES = {
    "a handover without a gap": ([Period("k", "b", 8, 4, 5)], []),
    "another key": ([Period("other", "b", 7, 1, 4)], []),
    "a pause after the check": ([Period("k", "b", 6, 9, 0)], []),
    "an overlap": ([Period("k", "b", 8, 3, 5)], [(3, TWO)]),
    "an overlap of one holder": ([Period("k", "a", 8, 3, 5)], [(3, TWO)]),
    "a single instant": ([Period("k", "b", 8, 2, 2)], [(2, TWO)]),
    "a hold that never ends": ([Period("k", "b", 6, 0, math.inf)], [(1, TWO)]),
    "two within": ([Period("k", "b", 8, 2, 2.5), Period("k", "c", 9, 3, 3)], [(2, TWO), (3, TWO)]),
    "a falling token": ([Period("k", "b", 6, 5, 6)], [(5, FALLS)]),
    "a falling token of one holder": ([Period("k", "a", 6, 5, 6)], [(5, FALLS)]),
    "a repeated token": ([Period("k", "b", 7, 5, 6)], [(5, TWICE)]),
    "a repeated token of one holder": ([Period("k", "a", 7, 5, 6)], [(5, TWICE)]),
}


@pytest.mark.parametrize("case", CASES)
def test_exactly_the_violations_are_found(case: str) -> None:
    others, expected = CASES[case]
    found = violations([*others, FIRST])
    assert [(at, text.split(": ")[1]) for at, text in found] == expected


def test_the_reports_of_one_hold_become_one_period() -> None:
    other = Period("k", "b", 7, 2, 3)
    reports = [Period("k", "a", 7, 4, 4), other, Period("k", "a", 7, 1, 1)]
    assert merged(reports) == [FIRST, other]


def test_a_paused_program_is_judged_again_after_it_resumes() -> None:
    parts = awake(Period("k", "a", 1, 1, 9), [(-3, -2), (2, 4), (10, 11)])
    assert [(part.begin, part.end) for part in parts] == [(1, 2), (4.5, 9)]
    assert len(awake(Period("k", "a", 1, 1, 4.1), [(2, 4)])) == 1


def test_idle_time_counts_between_workers_and_at_both_ends() -> None:
    periods = [Period("k", "b", 2, 4, 6), Period("k", "a", 1, 2, 3)]
    assert [longest_idle(periods, ["k"], *span) for span in ((2, 6), (0, 6), (2, 9))] == [1, 2, 3]
    assert longest_idle(periods, ["k", "never"], 2, 6) == 4
