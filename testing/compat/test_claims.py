"""Claims in clusters with voters of the last release and of the current version."""

from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pytest

from members import Fleet, Member, complaints

COUNT = 100


@pytest.fixture
def fleet(request: pytest.FixtureRequest, program: Path, tmp_path: Path) -> Iterator[Fleet]:
    settings = {"state_dir": ""} if getattr(request, "param", "") == "without disks" else {}
    with Fleet(program, tmp_path, lighthouses="abc", **settings) as made:
        made.seed_with("abcde")
        yield made


def all_are_won(member: Member, prefix: str) -> None:
    """Claim new names."""
    assert member.ask("claim", f"{prefix} {COUNT}") == "1" * COUNT


def all_are_lost(member: Member, prefix: str) -> None:
    """Claim names that were won earlier."""
    assert member.ask("claim", f"{prefix} {COUNT}") == "0" * COUNT, (member.name, prefix)


@pytest.mark.parametrize("majority", ["released", "current"])
def test_each_name_has_one_winner(
    fleet: Fleet, released: Path, current: Path, majority: str
) -> None:
    versions = [released, current] if majority == "released" else [current, released]
    members = [fleet.start(name, versions[at % 2]) for at, name in enumerate("abcde")]
    fleet.settle()
    for member in members:
        all_are_won(member, f"only-{member.name}-")
    for member, other in pairwise(members):
        all_are_lost(member, f"only-{other.name}-")

    begin = len(fleet.history)
    for member in members:
        member.tell("claim", f"race {COUNT}")
    results = [member.result(since=begin).words[1] for member in members]
    assert ["".join(sorted(calls)) for calls in zip(*results, strict=True)] == ["00001"] * COUNT
    assert fleet.unreadable() == {}


@pytest.mark.parametrize("fleet", ["with disks", "without disks"], indirect=True)
def test_claims_survive_an_upgrade_and_a_rollback(
    fleet: Fleet, released: Path, current: Path
) -> None:
    for name in "abcde":
        fleet.start(name, released)
    fleet.settle()
    steps = [(name, library) for library in (current, released) for name in "abcde"]
    for step, (name, library) in enumerate(steps):
        all_are_won(fleet.members[name], f"step{step}-")
        fleet.members[name].leave()
        member = fleet.start(name, library)
        fleet.settle()
        # A member does not show when it has copied the claims. This call must not touch
        # the earlier names, because a lost claim repairs its copies.
        all_are_won(member, f"after{step}-")
        fleet.watch(seconds=4.0)
        if step == len(steps) // 2 - 1:
            all_are_lost(member, "after0-")
    for step in range(len(steps)):
        all_are_lost(fleet.members["abcde"[step % 5]], f"step{step}-")


def test_both_versions_read_the_claims_file_of_the_other(
    fleet: Fleet, released: Path, current: Path
) -> None:
    def restart(library: Path) -> Member:
        for member in list(fleet.members.values()):
            member.kill()
        members = [fleet.start(name, library) for name in "abc"]
        fleet.settle()
        return members[0]

    for turn, library in enumerate((released, current, released)):
        member = restart(library)
        for earlier in range(turn):
            all_are_lost(member, f"turn{earlier}-")
        all_are_won(member, f"turn{turn}-")
    assert [line for line in complaints(fleet.history) if str(fleet.folder) in line] == []

    # The control: nothing but the files has kept the claims.
    for name in "abc":
        fleet.members[name].kill()
        (fleet.folder / name / "claims").unlink()
    all_are_won(restart(released), "turn0-")
