"""Tasks, locks and maps in clusters with the last release and the current version."""

import time
from itertools import permutations
from pathlib import Path

import pytest

from members import KEYS, SECONDS, Fleet, Member
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, Packages
from stores import Postgres


def start(fleet: Fleet, name: str, packages: Packages, **settings: str) -> Member:
    """Start `tasks.py`."""
    return fleet.start_python(name, "tasks.py", packages, **settings)


@pytest.mark.parametrize("udp", ["true", "false"])
def test_a_map_keeps_its_entries_through_an_upgrade_and_a_rollback(
    released_packages: Packages, postgres: Postgres, udp: str
) -> None:
    old, new, count = released_packages, CURRENT_PACKAGES, 0
    with Fleet(Path(), Path(), keys=KEYS[0], arbiter=postgres.url(), udp=udp) as fleet:
        for name, packages in zip("abcdea", (old, old, new, new, old, old), strict=True):
            start(fleet, name, packages)
            for member in fleet.members.values():
                count += 1
                assert member.ask("add", "visits") == str(count)
            if len(fleet.members) > 2:
                next(iter(fleet.members.values())).leave()


@pytest.mark.parametrize("store", ["voters", "postgres", "granted", "kubernetes"])
def test_both_versions_share_tasks_and_locks(
    request: pytest.FixtureRequest, released_packages: Packages, store: str
) -> None:
    """Two nodes of each version take turns, and take over after a crash of the other version."""
    settings = {"keys": KEYS[0]}
    if store == "voters":
        settings["lighthouses"] = "ab"
    else:
        settings["arbiter"] = request.getfixturevalue(store).url()
    now = int(time.time())
    with Fleet(Path(), Path(), **settings) as fleet:
        old, doomed_old = (start(fleet, name, released_packages) for name in "ac")
        admin = f"127.0.0.1:{fleet.ports['e']}"
        new = start(fleet, "b", CURRENT_PACKAGES, admin_address=admin)
        doomed_new = start(fleet, "d", CURRENT_PACKAGES)
        for member in (old, new):
            member.until("members", "", "4")

        tokens = []
        for turn, (one, other) in enumerate([*permutations((old, new))] * 2):
            occurrence = f"report {now - 10 + turn}"
            assert (one.ask("task", occurrence), other.ask("task", occurrence)) == ("1", "0")
            tokens.append(int(one.ask("lock", "migrate")))
            assert other.ask("lock", "migrate") == f"held by {one.name}"
            one.ask("unlock", "migrate")
        assert tokens == sorted(set(tokens))

        take_lock_away(old, waiter=new, admin=admin)
        crash_with_work(doomed_old, heir=new)
        crash_with_work(doomed_new, heir=old)


def take_lock_away(holder: Member, waiter: Member, admin: str) -> None:
    """Release a lock as an operator. Its holder must have lost it when the waiter gets it."""
    token = int(holder.ask("lock", "stuck"))
    command = [CURRENT_COMMAND, "locks", "--release", "stuck"]
    operator = holder.fleet.spawn("operator", command, {}, {"admin_address": admin})
    assert operator.process.wait(SECONDS) == 0
    assert int(waiter.ask("await", "stuck")) > token
    assert holder.ask("holds", "stuck") == "False"


def crash_with_work(member: Member, heir: Member) -> None:
    """Kill a member. Its task and its leased lock must move, and its timed lock must stay."""
    fleet, name = member.fleet, member.name
    occurrence = f"task-{name} {int(time.time())}"
    token = int(member.ask("lock", f"leased-{name}"))
    member.ask("lock", f"timed-{name} 3600")
    member.tell("hang", occurrence)
    fleet.wait("the task runs", lambda: fleet.last(name, ("running",)))
    member.kill()
    assert heir.ask("task", occurrence) == "2"

    def next_token() -> int | None:
        result = heir.ask("lock", f"leased-{name}")
        return int(result) if result.isdigit() else None

    assert fleet.wait("the lease expires", next_token) > token
    assert heir.ask("lock", f"timed-{name}") == f"held by {name}"
