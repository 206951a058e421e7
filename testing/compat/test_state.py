"""Directories of `state_dir` that the last release has just written, opened by today's version."""

from pathlib import Path

from members import Fleet, complaints, wrong_leaders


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
        fleet.members[first.holder].until("lighthouses", wanted, "")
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
        assert fleet.leader(above=first.token).token > first.token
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


def about(fleet: Fleet) -> list[str]:
    """Return the complaints about files."""
    return [line for line in complaints(fleet.history) if str(fleet.folder) in line]
