"""The controls of the judge, and of the list of recipes. They need no cluster."""

import pytest
from history import History, Report
from shop import RECIPES

from stores import TOP

FAULTS = {
    "two holders": [("a", "job", 1), ("b", "job", 2), ("a", "job", 1)],
    "token falls": [("a", "task", 2), ("b", "task", 1)],
    "token is used twice": [("a", "lock", 1), ("b", "lock", 1)],
    "ran twice": [("a", "occurrence", 4), ("b", "occurrence", 4)],
    "lost changes": [("a", "count", 1), ("a", "count", 2), ("b", "count", 1)],
    "message 1 of a after 1": [("b", "message", ["a", 1]), ("b", "message", ["a", 1])],
    "message 3 of a after 1": [("b", "message", ["a", 1]), ("b", "message", ["a", 3])],
}


def history(reports, stops=()) -> History:
    return History([Report(at, *report) for at, report in enumerate(reports, 1)], list(stops))


@pytest.mark.parametrize("fault", FAULTS)
def test_each_fault_is_found(fault) -> None:
    (violation,) = history(FAULTS[fault]).violations()
    assert fault in violation


def test_a_full_stop_empties_the_map_and_a_reported_gap_is_allowed() -> None:
    assert history(FAULTS["lost changes"], stops=[2.5]).violations() == []
    assert history([*FAULTS["message 3 of a after 1"], ("b", "lagged", 1)]).violations() == []


def test_each_manifest_is_applied_by_at_most_three_commands_of_the_manual() -> None:
    assert max(len(recipe.commands()) for recipe in RECIPES) <= 3
    typed = " ".join(command for recipe in RECIPES for command in recipe.commands())
    files = (TOP / "examples/deploy").glob("*.yaml")
    manifests = {file.name for file in files if "\nkind: " in file.read_text()}
    assert {name for name in manifests if f"/{name}" not in typed} == {"job.yaml"}
