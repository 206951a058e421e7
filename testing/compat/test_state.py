"""Folders of `state_dir` that a release wrote, opened by today's version."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from members import Fleet, complaints, wrong_leaders
from releases import WITH_CLAIMS, Release


def files(fleet: Fleet, name: str) -> set[str]:
    """Return the names of what a member keeps."""
    return {path.name for path in (fleet.folder / name).iterdir()}


def leave(fleet: Fleet) -> None:
    """End all members in order."""
    for member in list(fleet.members.values()):
        member.leave()


def test_terms_go_on_and_a_changed_list_counts(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path, lighthouses="abc") as fleet:
        for name in "abcd":
            fleet.start(name, released)
        fleet.settle()
        first = fleet.leader()
        wanted = fleet.listed("abcd")
        fleet.members[first.member].until("lighthouses", wanted, "")
        for member in fleet.members.values():
            member.until("get", "lighthouses", wanted)
        # On a busy machine, a released node can leave before it has written all of them.
        fleet.wait(
            "the voters have written their files",
            lambda: all(files(fleet, name) >= {"term", "list", "peers"} for name in "abc"),
        )
        leave(fleet)

        for name in "abcd":
            member = fleet.start(name, current)
            assert member.ask("get", "lighthouses") == wanted
        fleet.settle()
        assert fleet.leader(above=first.term).term > first.term
        assert wrong_leaders(fleet.history) == []
        assert about(fleet) == []


def test_peers_and_learned_lighthouses_are_remembered(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path) as fleet:
        seed = f"127.0.0.1:{fleet.ports['a']}"
        for name in "abcd":
            flag = "false" if name == "d" else "true"
            fleet.start(name, released, initial_hosts=seed, is_lighthouse=flag)
        fleet.settle()
        fleet.wait("d writes its lighthouses", lambda: "lighthouses" in files(fleet, "d"))
        for name in "abc":
            fleet.members[name].kill()  # if they left, they would not count any more
        fleet.members["d"].leave()
        assert "peers" in files(fleet, "d")

        # Nobody has a seed now.
        fleet.start("d", current)
        fleet.start("b", current, is_lighthouse="true")
        fleet.settle()
        fleet.members["d"].until("missing", "", "a c")
        assert about(fleet) == []

        # The control: a damaged file must be noticed.
        (fleet.folder / "e").mkdir()
        text = (fleet.folder / "d" / "peers").read_text()
        (fleet.folder / "e" / "peers").write_text(text.replace("127", "128", 1))
        fleet.start("e", current, initial_hosts=f"127.0.0.1:{fleet.ports['b']}")
        fleet.settle()
        assert len(about(fleet)) == 1


@pytest.mark.whole
def test_stored_state_is_read(
    release: Release, current_program: Path, current: Path, tmp_path: Path
) -> None:
    """Read the folders of five members that a release stored earlier."""
    stored = release.stored("state")
    hosts = {name: f"127.0.5.{number}" for number, name in enumerate("abcde", start=1)}
    addresses = [f"{name}={host}:21001" for name, host in hosts.items()]
    own = {
        "cluster_name": "seafoam",
        "leader_lease_millis": "3000",
        "lighthouses": ",".join(addresses[:3]),
        "listen_port": "21001",
    }
    shutil.copytree(stored, tmp_path, dirs_exist_ok=True)
    term = int(re.findall(r"^term (\d+)$", (stored / "a" / "term").read_text(), re.MULTILINE)[0])
    with Fleet(current_program, tmp_path) as fleet:
        for name, host in hosts.items():
            member = fleet.start(name, current, listen_ip=host, **own)
            assert member.ask("get", "lighthouses") == ",".join(addresses[:4])
        fleet.settle()
        assert fleet.leader().term > term
        assert about(fleet) == []
        leave(fleet)
    for name in "abcd":
        assert claimed(stored / name) <= claimed(tmp_path / name)
        assert bool(claimed(stored / name)) == (release in WITH_CLAIMS)


def claimed(folder: Path) -> set[str]:
    """Return the digests of the names in the claims file of a `state_dir`."""
    text = (folder / "claims").read_text() if (folder / "claims").exists() else ""
    return set(re.findall(r"^[0-9a-f]{32}\b", text, re.MULTILINE))


def about(fleet: Fleet) -> list[str]:
    """Return the complaints about files."""
    return [line for line in complaints(fleet.history) if str(fleet.folder) in line]
