"""Today's nodes reject those of versions before the last release, and name the upgrade step."""

import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import clean_environment
from members import KEYS, Fleet, Line, Member, compile_member, complaints, wrong_leaders
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, REJECTED, UNSUPPORTED
from stores import Postgres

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


def status(member: Member) -> str:
    """Return a member's status as JSON. The plain output has only the worst finding in detail."""
    command = [CURRENT_COMMAND, "status", "--json", "--admin", member.ask("get", "admin_address")]
    env = {**clean_environment(), "SEAFOAM_KEYS": KEYS[0]}
    return subprocess.run(command, env=env, capture_output=True, text=True, check=False).stdout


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
    assert f"c {ADVICE}" in status(witness)

    # On one machine, nothing keeps the older node from deciding alone.
    has_decider = members[1].ask("get", "lighthouses") + members[1].ask("get", "arbiter")
    if has_decider:
        assert old.ask("claim", "order 1") != "1"
    assert [set(fleet.table(name)) for name in "ab"] == [{"a", "b"}] * 2
    assert members[1].ask("claim", "order 2") == "01"
    assert wrong_leaders(line for line in fleet.history if has_decider or line.member != "c") == []


@pytest.fixture(scope="module")
def unsupported() -> Path:
    return UNSUPPORTED.library()


@pytest.fixture(scope="module")
def unsupported_program(unsupported: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_member(UNSUPPORTED.tree(), unsupported, tmp_path_factory.mktemp("member"))


def names_upgrade(text: str) -> bool:
    return "upgrade" in text and "0.7.0" in text


def test_no_job_starts_under_a_leader_that_runs_jobs_without_their_locks(
    unsupported_program: Path, unsupported: Path, current: Path, postgres: Postgres
) -> None:
    """Without `defaults`, a leader of 0.6.0 does that, and its record lacks the field `jobs`."""
    settings = {"keys": KEYS[0], "listen_ip": "127.0.0.1", "state_dir": ""}
    with Fleet(unsupported_program, Path(), arbiter=postgres.url(), **settings) as fleet:
        old = fleet.start("a", unsupported)
        old.ask("lead")
        fleet.leader()
        record = postgres.ask("SELECT value FROM seafoam_records WHERE name = 'leader'")
        assert record
        assert " jobs=" not in record

        new = fleet.start("b", current, admin_address="127.0.0.1:0")
        new.ask("lead", "mailer")
        fleet.wait("the status names the upgrade", lambda: names_upgrade(status(new)))
        fleet.watch(seconds=10)  # more than three leases
        assert fleet.last("b", ("leads",)) is None
        assert any(names_upgrade(line) for line in complaints(fleet.history))

        # The control: only that leader has kept the job from starting.
        old.leave()
        fleet.wait("b has the job", lambda: fleet.last("b", ("leads",)))
        fleet.wait("the problem is gone", lambda: not names_upgrade(status(new)))


@pytest.mark.parametrize("use", [("lead", ""), ("claim", "order 1")], ids=lambda use: use[0])
def test_the_store_of_the_machine_is_not_used_beside_a_node_that_decides_without_it(
    unsupported_program: Path, unsupported: Path, use: tuple[str, str]
) -> None:
    with Fleet(unsupported_program, Path(), multicast_enabled="true", state_dir="") as fleet:
        old = fleet.start("a", unsupported)
        old.ask(*use)
        if use[0] == "lead":
            fleet.leader()
        new = fleet.start_python("b", "tasks.py", CURRENT_PACKAGES, multicast_enabled="false")
        assert names_upgrade(new.fails("claim", "other"))
        old.kill()
        assert new.ask("claim", "other") == "True"
