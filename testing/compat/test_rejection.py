"""Today's nodes reject those of a version before the last release, and name the upgrade step."""

import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import clean_environment
from members import KEYS, Fleet, Line, compile_member, wrong_leaders
from releases import CURRENT_COMMAND, REJECTED

ADVICE = "runs a version before 0.6.0: upgrade all nodes to 0.6.0 first"


@pytest.fixture(scope="module")
def rejected() -> Path:
    return REJECTED.library()


@pytest.fixture(scope="module")
def old_program(rejected: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_member(REJECTED.tree(), rejected, tmp_path_factory.mktemp("member"))


@pytest.fixture(params=["voters", "arbiter", "seeds", "multicast"])
def fleet(request: pytest.FixtureRequest, old_program: Path, tmp_path: Path) -> Iterator[Fleet]:
    # Version 0.5.0 accepts no higher value of `defaults`.
    settings = {"keys": KEYS[0], "defaults": "0.5", "listen_ip": "127.0.0.1"}
    if request.param == "voters":
        settings["lighthouses"] = "abc"
    elif request.param == "arbiter":
        settings["arbiter"] = request.getfixturevalue("postgres").url()
    elif request.param == "multicast":
        settings["multicast_enabled"] = "true"
    with Fleet(old_program, tmp_path, **settings) as made:
        if request.param == "seeds":
            made.seed_with("a")
        yield made


def advice_of(fleet: Fleet, name: str, kind: str) -> list[Line]:
    """Return the events of a member that name the upgrade step."""
    lines = [line for line in fleet.history if (line.member, line.kind) == (name, kind)]
    return [line for line in lines if ADVICE in " ".join(line.words)]


def run_until_c_has_left(fleet: Fleet, library: Path, **settings: str) -> None:
    """Start three members, let them elect a leader and decide a claim, and stop `c`."""
    for name in "abc":
        fleet.start(name, library, **settings).ask("lead")
    fleet.settle()
    fleet.leader()
    assert fleet.members["a"].ask("claim", "order 1") == "1"
    fleet.members["c"].leave()
    fleet.settle()


def test_a_node_that_joins_older_members_closes(
    fleet: Fleet, rejected: Path, current: Path
) -> None:
    run_until_c_has_left(fleet, rejected)
    begin = len(fleet.history)
    fleet.launch("c", current, defaults="")
    ended = fleet.wait("c exits", lambda: fleet.last("c", ("ended",), since=begin))
    assert ended.words != ("0",)
    assert advice_of(fleet, "c", "failed"), fleet.tail()
    assert fleet.members["b"].ask("claim", "order 2") == "01"
    assert wrong_leaders(fleet.history) == []


def test_members_keep_an_older_node_out(fleet: Fleet, rejected: Path, current: Path) -> None:
    run_until_c_has_left(fleet, current, defaults="", admin_address="127.0.0.1:0")
    members = list(fleet.members.values())
    time.sleep(3)  # until then, the members are new, and would close
    old = fleet.start("c", rejected)
    old.ask("lead")
    witness = fleet.wait(
        "a member logs the advice",
        lambda: next((it for it in members if advice_of(fleet, it.name, "log")), None),
    )
    # The plain output has the details only of the worst finding.
    command = [CURRENT_COMMAND, "status", "--json", "--admin", witness.ask("get", "admin_address")]
    env = {**clean_environment(), "SEAFOAM_KEYS": KEYS[0]}
    status = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    assert f"c {ADVICE}" in status.stdout

    # The older node must not conclude that it is the first member, and decide alone.
    assert old.ask("claim", "order 1") != "1"
    assert [set(fleet.table(name)) for name in "ab"] == [{"a", "b"}] * 2
    if not members[1].ask("get", "lighthouses") + members[1].ask("get", "arbiter"):
        old.kill()  # on one machine, the members stop deciding while it waits for the lead
    assert members[1].ask("claim", "order 2") == "01"
    assert wrong_leaders(fleet.history) == []
