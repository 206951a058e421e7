"""The checker finds each violation in a history, and accepts a correct one."""

from dataclasses import replace

from rig.checker import problems
from rig.history import SECOND, History, Tenure, Woke, Write

START = 1000 * SECOND


def at(seconds: float) -> int:
    return START + round(seconds * SECOND)


def good() -> History:
    history = History(begin=START)
    history.tenures = [
        Tenure("a", 1, 16, at(1), at(3), ended=True),
        Tenure("b", 2, 17, at(4), at(6)),
    ]
    history.writes = [
        Write(at(2), "a", 16, accepted=True, late=False),
        Write(at(4.1), "b", 17, accepted=True, late=False),
        Write(at(4.2), "a", 16, accepted=False, late=True),
    ]
    history.woke = [Woke(at(4.2), "a", at(4.2) - at(2), leads=False)]
    return history


def test_a_good_history_has_no_problems() -> None:
    assert problems(good()) == []


def test_two_leaders_at_one_instant_are_found() -> None:
    history = good()
    history.tenures[1] = replace(history.tenures[1], begin=at(2.9))
    assert problems(history) == [
        "lead: two holders: a (token 16, 1.0 to 3.0) and b (token 17, 2.9 to 6.0)"
    ]


def test_a_tenure_inside_of_a_long_one_is_found_behind_others() -> None:
    history = good()
    history.tenures = [
        Tenure("a", 1, 16, at(1), at(9)),
        Tenure("b", 2, 17, at(10), at(11)),
        Tenure("c", 3, 18, at(8), at(8.5)),
    ]
    assert any("c (token 18" in each for each in problems(history))


def test_a_term_that_is_used_again_or_falls_is_found() -> None:
    for term, text in ((16, "is used twice"), (15, "falls")):
        history = good()
        history.tenures[1] = replace(history.tenures[1], term=term)
        assert any(text in each for each in problems(history))


def test_a_token_with_two_owners_is_found() -> None:
    history = good()
    history.writes[1] = replace(history.writes[1], term=16)
    assert any("token 16 was taken from a and from b" in each for each in problems(history))


def test_a_late_write_that_was_taken_is_found() -> None:
    history = good()
    history.writes[2] = replace(history.writes[2], accepted=True)
    assert any("token 16 of a was taken after 17" in each for each in problems(history))


def test_a_good_write_that_was_refused_is_found() -> None:
    history = good()
    history.writes[1] = replace(history.writes[1], accepted=False)
    assert any("token 17 of b was refused" in each for each in problems(history))


def test_a_node_that_still_leads_after_a_long_pause_is_found() -> None:
    history = good()
    history.woke[0] = replace(history.woke[0], at=at(5), gap=at(5) - at(2), leads=True)
    assert any("a led when it woke" in each for each in problems(history))


def test_a_history_without_a_leader_fails() -> None:
    assert problems(History(begin=START))
