"""The rolling upgrade from the last release and the rollback, under load, as the manual says."""

import subprocess
from collections import Counter, defaultdict
from collections.abc import Sequence
from pathlib import Path

import pytest

from harness import clean_environment, free_port
from members import HOLDS, KEYS, SECONDS, Fleet, Line, wrong_holders
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, Packages

NAMES = "abcd"
VOTERS = "abc"


@pytest.mark.parametrize("store", ["postgres", "granted", "kubernetes", "voters", "machine"])
def test_an_upgrade_and_a_rollback_lose_nothing(
    request: pytest.FixtureRequest, released_packages: Packages, tmp_path: Path, store: str
) -> None:
    has_voters = store == "voters"
    if has_voters:
        settings = {"lighthouses": VOTERS}
    elif store == "machine":
        settings = {"multicast_enabled": "true"}
    else:
        # An empty value selects the default lease.
        settings = {"arbiter": request.getfixturevalue(store).url(), "leader_lease_millis": ""}
    admins = {name: f"127.0.0.1:{free_port()}" for name in NAMES}

    with Fleet(Path(), tmp_path, keys=KEYS[0], **settings) as fleet:
        fleet.variables["LOAD"] = "all"

        def start(name: str, packages: Packages) -> None:
            own = {"state_dir": str(tmp_path / name) if has_voters else ""}
            fleet.start_python(name, "load.py", packages, admin_address=admins[name], **own)

        for name in NAMES:
            start(name, released_packages)
        await_work(fleet)
        for packages in (CURRENT_PACKAGES, released_packages):
            leader = fleet.members["a"].ask("leader")
            # Ordinary members first, then the voters, and the leader last.
            for name in sorted(NAMES, key=lambda name: (name == leader, name in VOTERS)):
                fleet.members[name].leave()
                start(name, packages)
                await_status(fleet, admins[name])
                await_work(fleet)

        history, last = list(fleet.history), fleet.members["a"]
        keys = set(last.ask("keys").split())
        assert wrong_results(history, keys) == []
        assert {last.ask("claim", name) for name in reported(history, "won")} == {"False"}
    check_controls(history, keys)


def await_status(fleet: Fleet, admin: str) -> None:
    """Wait until `seafoam status` reports that all is well."""
    command = [CURRENT_COMMAND, "status", "--admin", admin]
    env = {**clean_environment(), "SEAFOAM_KEYS": KEYS[0]}

    def is_ok() -> bool:
        fleet.watch(seconds=1.0)
        return subprocess.run(command, env=env, check=False).returncode == 0

    fleet.wait("the status is ok", is_ok, 2 * SECONDS)


def await_work(fleet: Fleet) -> None:
    """Wait until each kind of work has advanced, and each member has heard each other one."""
    begin = len(fleet.history)
    pids = {str(member.process.pid) for member in fleet.members.values()}
    wanted: set[object] = {*HOLDS, "ran", "won"}
    wanted |= {(name, kind) for name in fleet.members for kind in ("locked", "counted")}
    wanted |= {(receiver, sender) for receiver in pids for sender in pids - {receiver}}

    def has_advanced() -> bool:
        for line in fleet.history[begin:]:
            wanted.difference_update((line.kind, (line.member, line.kind), line.words[:2]))
        return not wanted

    try:
        fleet.wait("all work advances", has_advanced, 2 * SECONDS)
    except AssertionError as error:
        pytest.fail(f"missing: {wanted}\n{error}")


def reported(history: Sequence[Line], kind: str) -> list[str]:
    """Return the first word of each event of a kind."""
    return [line.words[0] for line in history if line.kind == kind]


def wrong_results(history: Sequence[Line], keys: set[str]) -> list[str]:
    """Return each broken promise in the events of `load.py`, given the map's keys at the end."""
    wrong = wrong_holders(history)
    wrong += [str(line) for line in history if line.kind in ("error", "lagged")]
    for kind in ("ran", "won", "counted"):
        counts = Counter(reported(history, kind))
        wrong += [f"{kind} {word} {count} times" for word, count in counts.items() if count > 1]
    wrong += [f"the map has lost {key}" for key in reported(history, "stored") if key not in keys]
    received = defaultdict(list)
    for line in history:
        if line.kind == "received":
            received[line.words[:2]].append(int(line.words[2]))
    for (receiver, sender), numbers in received.items():
        if numbers != list(range(numbers[0], numbers[-1] + 1)):
            wrong.append(f"process {receiver} has received from {sender}: {numbers}")
    return wrong


def check_controls(history: list[Line], keys: set[str]) -> None:
    """Check that a repeated event of each kind, and a lost entry, would have been noticed."""
    for kind in (*HOLDS, "ran", "won", "counted", "received"):
        line = next(line for line in history if line.kind == kind)
        assert wrong_results([*history, Line("e", kind, line.words)], keys), kind
    assert wrong_results(history, keys - {reported(history, "stored")[0]})
