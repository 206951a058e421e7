"""The scenarios that every language runs, here with both kinds of cluster."""

# Safety tests: never retried.

import json
import os
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from itertools import product

import jsonschema
import pytest
from scenario import CONTROLS, FORMAT, LIST, SCENARIOS, Asyncio, Blocking, Driver, Run, normalised
from support import TREE

DRIVERS: dict[str, Callable[[], Driver]] = {
    "asyncio": Asyncio,
    "blocking": Blocking,
}
if sys.platform != "win32" and os.environ.get("SLOW_TESTS") == "1":
    import uvloop

    DRIVERS["uvloop"] = lambda: Asyncio(uvloop.new_event_loop)
NO_UVLOOP = pytest.mark.skipif(
    "uvloop" not in DRIVERS, reason="slow; runs with SLOW_TESTS=1 on Unix"
)
KINDS = ["asyncio", "blocking", pytest.param("uvloop", marks=NO_UVLOOP)]
# Most of a scenario is waiting, but all of them share one thread of a debug engine.
# Under wine, their system calls also pass one server.
AT_ONCE = 4 if sys.platform == "win32" else 16
ALL = {**SCENARIOS, **CONTROLS}

Verdicts = dict[tuple[str, str], "Future[None]"]


def play(name: str, kind: str) -> None:
    driver = DRIVERS[kind]()
    try:
        Run(ALL[name], driver).all()
    finally:
        driver.end()


@pytest.fixture(scope="module")
def verdicts() -> Iterator[Verdicts]:
    leased = [name for name in ALL if "leader_lease_millis" in ALL[name].get("config", {})]
    with ThreadPoolExecutor(AT_ONCE) as pool:

        def submit(names: list[str]) -> Verdicts:
            return {each: pool.submit(play, *each) for each in product(names, DRIVERS)}

        # The floods and long messages of the other stories would delay the renewals of a lease.
        first = submit(leased)
        wait(first.values())
        yield first | submit([name for name in ALL if name not in leased])


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario(verdicts: Verdicts, name: str, kind: str) -> None:
    verdicts[name, kind].result()


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("name", CONTROLS)
def test_a_control_fails(verdicts: Verdicts, name: str, kind: str) -> None:
    with pytest.raises(AssertionError) as caught:
        verdicts[name, kind].result()
    assert "did not come" not in str(caught.value), "it failed by waiting in vain"


@pytest.mark.parametrize("case", LIST["normalisation"], ids=lambda case: case["what"][:40])
def test_normalisation(case: dict[str, list[str]]) -> None:
    assert normalised(case["lines"]) == case["gives"]


def test_the_list_has_its_format() -> None:
    assert LIST["format"] == FORMAT
    assert len(ALL) == len(LIST["scenarios"]) + len(LIST["controls"]), "a name twice"


def test_no_field_is_misspelled() -> None:
    # The players ignore unknown fields: without `error` a step would only have to succeed.
    schema = json.loads((TREE / "testing" / "scenarios" / "schema.json").read_text("utf-8"))
    step = jsonschema.Draft202012Validator(schema)
    step.check_schema(schema)
    for scenario in ALL.values():
        assert scenario.keys() <= {"name", "what", "config", "nodes", "steps", "expect", "same"}
        for each in scenario["steps"]:
            step.validate(each)
    assert step.is_valid({"do": "leave", "node": "a", "error": "closed"})
    assert not step.is_valid({"do": "leave", "node": "a", "eror": "closed"})


def test_every_name_in_a_scenario_is_declared() -> None:
    for scenario in ALL.values():
        streams = set(scenario["nodes"])
        for step in scenario["steps"]:
            assert {step.get("node"), *step.get("join", [])} <= {None, *scenario["nodes"]}, step
            streams |= {step["as"]} if "as" in step else set()
            assert {step.get("on"), step.get("above")} <= {None, *streams}, step
            assert step.get("if_version") in {None, "absent", *streams}, step
        assert set(scenario["expect"]) <= streams, scenario["name"]
        assert {name for names in scenario.get("same", []) for name in names} <= streams
