"""The demo waits for every observer, and finds false deaths."""

from rig.views import Views


def report(views: Views, observer: str, generation: int, status: str) -> None:
    row = {"event": "status", "node": "a", "generation": generation, "status": status}
    assert views.take(observer, row)


def started(generation: int) -> Views:
    views = Views()
    assert views.take("a", {"event": "started", "generation": generation})
    return views


def test_every_observer_must_report_the_latest_process() -> None:
    views = started(2)
    report(views, "b", 2, "alive")
    report(views, "c", 1, "alive")
    assert not views.all_see("abc", "a", "alive")
    report(views, "c", 2, "alive")
    assert views.all_see("abc", "a", "alive")
    report(views, "b", 2, "suspected")
    assert not views.all_see("abc", "a", "alive")


def test_only_the_killed_process_may_be_dead() -> None:
    views = started(1)
    report(views, "b", 1, "dead")
    assert views.false_deaths(("a", 1)) == []
    report(views, "c", 2, "dead")
    assert views.false_deaths(("a", 1)) == ["c reported a as dead"]


def test_a_malformed_line_is_refused() -> None:
    assert not started(1).take("b", {"event": "status", "node": "a", "generation": "1"})
