"""The judge of `make exclusive` finds what is wrong, and nothing else."""

from rig.periods import Period, awake, longest_idle, violations


def texts(*periods: Period) -> list[str]:
    return [text for _, text in violations(periods)]


def test_successive_workers_with_rising_numbers_are_accepted() -> None:
    first, second = Period(0, 2, "k", "a", 1), Period(2, 5, "k", "b", 2)
    assert texts(first, second, Period(1, 9, "other", "c", 1)) == []


def test_each_overlap_is_found_even_within_one_long_period() -> None:
    long, inside = Period(0, 9, "k", "a", 1), Period(1, 2, "k", "b", 2)
    assert texts(long, inside, Period(3, 5, "k", "b", 2)) == [
        "a and b both worked on k for 1.00 s",
        "a and b both worked on k for 2.00 s",
    ]


def test_a_number_that_does_not_rise_is_found() -> None:
    first = Period(0, 1, "k", "a", 2)
    assert texts(first, Period(2, 3, "k", "b", 2)) == [
        "the number of k did not rise between a and b"
    ]
    assert texts(first, Period(2, 3, "k", "a", 1)) == ["the number of k fell at a"]


def test_a_paused_program_is_judged_again_after_it_resumes() -> None:
    parts = awake(Period(1, 9, "k", "a", 1), [(-3, -2), (2, 4), (10, 11)])
    assert [(part.begin, part.end) for part in parts] == [(1, 2), (4.5, 9)]
    assert len(awake(Period(1, 4.1, "k", "a", 1), [(2, 4)])) == 1


def test_idle_time_counts_between_workers_and_at_both_ends() -> None:
    periods = [Period(2, 3, "k", "a", 1), Period(4, 6, "k", "b", 2)]
    assert [longest_idle(periods, ["k"], *span) for span in ((2, 6), (0, 6), (2, 9))] == [1, 2, 3]
    assert longest_idle(periods, ["k", "never"], 2, 6) == 4
