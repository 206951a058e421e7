"""Members of two versions in one cluster, each in a process of its own."""

from pathlib import Path

import pytest

from members import KEYS, Fleet, Line, wrong_deaths, wrong_leaders


def test_versions_form_one_cluster(
    program: Path, released: Path, current: Path, tmp_path: Path, keys: str
) -> None:
    with Fleet(program, tmp_path, lighthouses="abc", keys=keys) as fleet:
        for name, library in zip("abcde", [released, current] * 3, strict=False):
            fleet.start(name, library)
        fleet.settle()
        first = fleet.leader()
        talk(fleet, "a", "b")
        if keys:
            rotate(fleet, by="b")
            talk(fleet, "d", "e")
        fleet.members[first.holder].kill()
        fleet.settle()
        second = fleet.leader(above=first.token)
        assert second.holder != first.holder
        assert wrong_leaders(fleet.history) == []
        assert wrong_deaths(fleet.history, killed=first.holder) == []
        # The control: without that exception, the death must be noticed.
        assert len(wrong_deaths(fleet.history)) >= len(fleet.members)


@pytest.mark.parametrize("without_udp", ["abcd", "ac", "bd"])
def test_versions_form_one_cluster_with_tcp_alone(
    *, program: Path, released: Path, current: Path, tmp_path: Path, keys: str, without_udp: str
) -> None:
    with Fleet(program, tmp_path, lighthouses="abc", keys=keys) as fleet:
        for name, library in zip("abcd", [released, current] * 2, strict=True):
            fleet.start(name, library, udp=str(name not in without_udp).lower())
        fleet.settle()
        first = fleet.leader()
        talk(fleet, "a", "b")
        fleet.members[first.holder].kill()
        fleet.settle()
        fleet.leader(above=first.token)
        assert wrong_leaders(fleet.history) == []
        assert fleet.unreadable() == {}


def talk(fleet: Fleet, one: str, other: str) -> None:
    """Let two members send a broadcast and a message each."""
    begin = len(fleet.history)
    wanted = set()
    for sender, receiver in ((one, other), (other, one)):
        fleet.members[sender].ask("broadcast", "hello")
        fleet.members[sender].ask("send", f"{receiver} hello")
        others = len(fleet.members) - 1
        assert fleet.members[sender].ask("receipt", "confirm") == f"{others} 0"
        for _ in range(3):  # a connection may be used again
            fleet.members[sender].ask("long", receiver)
        wanted |= {Line(name, "broadcast", (sender, "hello")) for name in fleet.members}
        wanted.remove(Line(sender, "broadcast", (sender, "hello")))
        wanted.add(Line(receiver, "message", (sender, "hello")))
        wanted.add(Line(receiver, "message", (sender, "65536")))
    fleet.wait("everything arrives", lambda: wanted <= set(fleet.history[begin:]))


def rotate(fleet: Fleet, by: str) -> None:
    """Give all members a second key, and seal with that one."""
    ids = {member.ask("install", KEYS[1]) for member in fleet.members.values()}
    assert len(ids) == 1
    fleet.members[by].ask("rotate", *ids)


def test_members_are_upgraded_one_by_one_and_back(
    program: Path, released: Path, current: Path, tmp_path: Path, keys: str
) -> None:
    with Fleet(program, tmp_path, lighthouses="abc", keys=keys) as fleet:
        for name in "abcde":
            fleet.start(name, released)
        fleet.settle()
        first = fleet.leader()
        # The leader is the last one.
        order = sorted("abcde", key=lambda name: name == first.holder)
        for library, names in ((current, order), (released, order[:1])):
            for name in names:
                fleet.members[name].leave()
                member = fleet.start(name, library)
                fleet.settle()
                member.until("missing", "", "")
        assert fleet.leader(above=first.token).token > first.token
        assert wrong_leaders(fleet.history) == []
        assert wrong_deaths(fleet.history) == []


@pytest.mark.parametrize("newcomer", ["released", "current"])
def test_one_of_two_members_with_one_name_stays(
    program: Path, released: Path, current: Path, tmp_path: Path, newcomer: str
) -> None:
    versions = {"released": released, "current": current}
    with Fleet(program, tmp_path, wait_for_name="false") as fleet:
        seed = f"127.0.0.1:{fleet.ports['b']}"
        fleet.start("b", released)
        fleet.start("c", current, initial_hosts=seed)
        older = versions["current" if newcomer == "released" else "released"]
        processes = [fleet.start("a", older, initial_hosts=seed).process]
        fleet.settle()
        own = {"listen_port": str(fleet.ports["e"]), "state_dir": str(tmp_path / "e")}
        second = fleet.launch("a", versions[newcomer], initial_hosts=seed, **own)
        processes.append(second.process)

        def running() -> int:
            return sum(process.poll() is None for process in processes)

        fleet.wait("one of them ends", lambda: running() < 2)
        # A node can close up to 5 s after it has met another node with its name.
        fleet.watch(seconds=7.0)
        assert running() == 1
        assert [fleet.table(by).get("a") for by in "bc"] == ["alive", "alive"]
