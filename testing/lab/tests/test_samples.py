"""The samples of agents become tenures, verdicts and known leaders."""

from rig.history import Heard, History, Tenure, Verdict
from rig.samples import Samples


def test_a_tenure_lies_within_its_samples() -> None:
    history = History()
    samples = Samples(history, "a", 1, print)
    for before, term in ((10, 0), (20, 16), (30, 16), (40, 0), (50, 16), (60, 17)):
        samples.lead(before, term, before + 1)
    Samples(history, "a", 9, print).lead(70, 17, 71)
    assert history.tenures == [
        Tenure("a", 1, 16, 21, 30, ended=True),
        Tenure("a", 1, 16, 51, 51, ended=True),
        Tenure("a", 1, 17, 61, 61),
        Tenure("a", 9, 17, 71, 71),  # another process is another tenure
    ]


def test_only_the_first_view_and_changes_are_recorded() -> None:
    history = History()
    samples = Samples(history, "a", 1, print)
    for at, view in enumerate(((False, None), (True, None), (True, "b"), (True, "b"))):
        samples.view(at, *view)
    assert history.verdicts == [Verdict(0, "a", False), Verdict(1, "a", True)]
    assert history.heard == [Heard(0, "a", None), Heard(2, "a", "b")]
