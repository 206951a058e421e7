"""One machine without voters or an arbiter, where both versions share the store."""

import shlex
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from members import KEYS, Fleet, Member, run_alone
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, LAST, Packages

# The commands of `tasks.py` that need a decision.
USES = [("lead", ""), ("lead", "mailer"), ("claim", "order"), ("lock", "migrate"), ("set", "price")]

each_order = pytest.mark.parametrize("order", [("old", "new"), ("new", "old")], ids="-".join)


@pytest.fixture(params=["sockets", "files", "key"])
def fleet(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Fleet]:
    """Yield a cluster with the kernel names of Linux, those of other systems, or a key."""
    own = {"files": {"test_lock_dir": str(tmp_path)}, "key": {"keys": KEYS[0]}}
    with Fleet(Path(), tmp_path, multicast_enabled="true", **own.get(request.param, {})) as made:
        yield made


@pytest.fixture
def versions(released_packages: Packages) -> dict[str, Packages]:
    return {"old": released_packages, "new": CURRENT_PACKAGES}


def start(fleet: Fleet, name: str, packages: Packages, **settings: str) -> Member:
    """Start `tasks.py`."""
    return fleet.start_python(name, "tasks.py", packages, **settings)


@each_order
def test_running_nodes_share_their_decisions(
    fleet: Fleet, versions: dict[str, Packages], order: tuple[str, str]
) -> None:
    first = start(fleet, "a", versions[order[0]])
    assert first.ask("claim", "earlier") == "True"
    second = start(fleet, "b", versions[order[1]])
    second.until("members", "", "2")
    assert second.ask("claim", "earlier") == "False"
    now = int(time.time())
    for turn, (one, other) in enumerate(((first, second), (second, first))):
        assert [it.ask("claim", one.name) for it in (one, other)] == ["True", "False"]
        assert [it.ask("task", f"report {now - 10 + turn}") for it in (one, other)] == ["1", "0"]
        token = int(one.ask("lock", "migrate"))
        assert other.ask("lock", "migrate") == f"held by {one.name}"
        one.ask("unlock", "migrate")
        assert int(other.ask("await", "migrate")) > token
        assert one.ask("add", "visits") == str(turn + 1)


@each_order
def test_a_node_with_another_store_fails_until_the_first_has_exited(
    fleet: Fleet, versions: dict[str, Packages], order: tuple[str, str], tmp_path: Path
) -> None:
    # Without multicast, only the names of the kernel reveal the other node.
    first, second = (
        start(fleet, name, versions[it], store_dir=str(tmp_path / it), multicast_enabled="false")
        for name, it in zip("ab", order, strict=True)
    )
    assert first.ask("claim", "order") == "True"
    advice = f"process {first.process.pid} of this machine uses another store"
    assert [use for use in USES if advice not in second.fails(*use)] == []
    first.kill()
    assert second.ask("claim", "other") == "True"


@pytest.mark.parametrize(
    ("name", "keys"),
    [("shop", ""), ("shop", KEYS[0]), ("", KEYS[0])],
    ids=["name", "name and key", "key"],
)
def test_an_upgrade_and_a_rollback_keep_what_was_stored(
    versions: dict[str, Packages], tmp_path: Path, name: str, keys: str
) -> None:
    now = int(time.time())
    tokens: list[list[int]] = []
    with Fleet(Path(), tmp_path, keys=keys) as fleet:
        for turn, version in enumerate(("old", "new", "old", "new")):
            # The upgrade step gives a cluster without a name the default one.
            own = name or ("seafoam" if version == "new" else "")
            node = start(fleet, "a", versions[version], cluster_name=own)
            for earlier in range(turn):
                assert node.ask("claim", f"order-{earlier}") == "False"
                assert node.ask("task", f"report {now - 10 + earlier}") == "0"
            assert node.ask("claim", f"order-{turn}") == "True"
            assert node.ask("task", f"report {now - 10 + turn}") == "1"
            uses = (("lead", ""), ("lead", "mailer"), ("await", "migrate"), ("set", "price"))
            tokens.append([int(node.ask(*use)) for use in uses])
            node.leave()
    for each in zip(*tokens, strict=True):
        assert list(each) == sorted(set(each)), tokens


def command(version: str) -> str:
    """Return the start of a line of shell. Today's command needs a name, as the upgrade says."""
    if version == "old":
        return shlex.quote(str(LAST.command()))
    return f"env SEAFOAM_CLUSTER_NAME=seafoam {shlex.quote(str(CURRENT_COMMAND))}"


@pytest.mark.parametrize(
    "options", ["", "--cluster-name shop", "--state-dir own", "--cluster-name shop --state-dir own"]
)
@pytest.mark.usefixtures("released")
def test_once_knows_the_claims_of_the_other_version(tmp_path: Path, options: str) -> None:
    calls = [("old", "first"), ("new", "first"), ("new", "second")]
    calls += [("old", name) for name in ("first", "second", "third")]
    calls += [("new", name) for name in ("first", "second", "third")]
    lines = [f"{command(by)} once {name} {options} -- echo {name} {by}" for by, name in calls]
    runs = run_alone([f"cd {tmp_path}", *lines], {"XDG_STATE_HOME": str(tmp_path)})
    assert runs == ["first old", "second new", "third old"]


@each_order
@pytest.mark.parametrize("words", ["once --task report --at=now", "lead"])
@pytest.mark.usefixtures("released")
def test_commands_of_both_versions_do_not_overlap(
    tmp_path: Path, order: tuple[str, str], words: str
) -> None:
    first, second = map(command, order)
    lines = [
        f"cd {tmp_path}",
        f"{first} {words} -- sh -c 'touch begun; sleep 2; echo first' &",
        "until test -e begun; do sleep 0.05; done",
        f"{second} once unrelated -- echo unrelated",
        f"{second} {words} -- echo second",
        "wait",
    ]
    assert run_alone(lines, {"XDG_STATE_HOME": str(tmp_path)}) == ["unrelated", "first", "second"]
