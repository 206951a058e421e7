"""Tasks, locks and maps in clusters with two versions, and in what a release has stored."""

from __future__ import annotations

import base64
import json
import sys
import time
from itertools import permutations
from pathlib import Path

import pytest

from members import KEYS, SECONDS, Fleet, Member
from releases import CURRENT_PACKAGES, Packages, Release, current_command
from stores import POSTGRES, Postgres, call, convert_store

pytestmark = pytest.mark.with_claims

DAY_SECONDS = 86_400
# The lifetimes of the stored records, less a day. The task lasts longer than the lock.
STORED_CLAIM_DAYS = 364
STORED_LOCK_DAYS = 29


def start(fleet: Fleet, name: str, packages: Packages, **settings: str) -> Member:
    """Start `tasks.py`, and check that it has loaded the intended version."""
    command = [sys.executable, Path(__file__).with_name("tasks.py")]
    own = {"listen_ip": "127.0.0.1", "listen_port": str(fleet.ports[name]), **settings}
    member = fleet.spawn(name, command, {"PYTHONPATH": str(packages.python)}, own)
    line = fleet.wait(f"{name} starts", lambda: fleet.last(name, ("started",)))
    assert Path(line.words[0]).is_relative_to(packages.python), line
    return member


@pytest.mark.before_arbiter
def test_tasks_run_once_from_the_moment_when_most_voters_are_upgraded(
    program: Path, tmp_path: Path, released: Path, current: Path
) -> None:
    runs, scheduled = tmp_path / "runs", int(time.time())
    runs.touch()
    with Fleet(program, tmp_path, lighthouses="abc") as fleet:

        def once() -> int:
            words = ["once", "--task", "report", f"--at={scheduled}", "--grace=10m", "--"]
            command = [current_command(), *words, "sh", "-c", f"echo ran >> {runs}"]
            settings = {"listen_port": "0", "state_dir": str(tmp_path / "once")}
            return fleet.spawn("once", command, {}, settings).process.wait(SECONDS)

        for name in "abc":
            fleet.start(name, released)
        results = []
        for name in "abc":
            fleet.members[name].leave()
            fleet.start(name, current)
            fleet.settle()
            results.append((once(), runs.read_text()))
        assert results == [(124, ""), (0, "ran\n"), (0, "ran\n")]


@pytest.mark.with_arbiter
@pytest.mark.parametrize("store", ["voters", "granted", "kubernetes"])
@pytest.mark.usefixtures("compiled_packages")
def test_both_versions_share_tasks_and_locks(
    request: pytest.FixtureRequest, release: Release, store: str, defaults: dict[str, str]
) -> None:
    settings = {"keys": KEYS[0], "leader_lease_millis": "3000"}
    if store == "voters":
        settings["lighthouses"] = "ab"
    else:
        settings["arbiter"] = request.getfixturevalue(store).url()
    share_tasks_and_locks(release, settings, defaults)


@pytest.mark.with_rows
@pytest.mark.usefixtures("compiled_packages")
def test_both_versions_share_rows(
    release: Release, postgres: Postgres, defaults: dict[str, str]
) -> None:
    convert_store("rows", SEAFOAM_ARBITER=postgres.url(), SEAFOAM_CLUSTER_NAME="shop")
    settings = {"keys": KEYS[0], "leader_lease_millis": "3000", "cluster_name": "shop"}
    share_tasks_and_locks(release, {**settings, "arbiter": postgres.url()}, defaults)
    assert int(postgres.ask("SELECT count(*) FROM seafoam_names")) > 3


@pytest.mark.with_rows
@pytest.mark.parametrize("udp", ["true", "false"])
@pytest.mark.usefixtures("compiled_packages")
def test_a_map_keeps_its_entries_through_an_upgrade_and_a_rollback(
    release: Release, postgres: Postgres, udp: str
) -> None:
    settings = {"keys": KEYS[0], "arbiter": postgres.url(), "defaults": "0.3", "udp": udp}
    old, new, count = release.packages(), CURRENT_PACKAGES, 0
    with Fleet(Path(), Path(), **settings) as fleet:
        for name, packages in zip("abcdea", (old, old, new, new, old, old), strict=True):
            fleet.members[name] = start(fleet, name, packages)
            for member in fleet.members.values():
                count += 1
                assert member.ask("add", "visits") == str(count)
            if len(fleet.members) > 2:
                next(iter(fleet.members.values())).leave()


def share_tasks_and_locks(
    release: Release, settings: dict[str, str], defaults: dict[str, str]
) -> None:
    """Let two nodes of each version take turns, and take over after a crash of the other."""
    now = int(time.time())
    with Fleet(Path(), Path(), **settings) as fleet:
        old, doomed_old = (start(fleet, name, release.packages()) for name in "ac")
        admin = f"127.0.0.1:{fleet.ports['e']}"
        new = start(fleet, "b", CURRENT_PACKAGES, admin_address=admin, **defaults)
        doomed_new = start(fleet, "d", CURRENT_PACKAGES, **defaults)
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


@pytest.mark.with_arbiter
@pytest.mark.before_rows
@pytest.mark.usefixtures("compiled_packages")
def test_a_released_node_gets_no_row_and_finds_everything_after_the_way_back(
    release: Release, postgres: Postgres
) -> None:
    variables = {"SEAFOAM_ARBITER": postgres.url(), "SEAFOAM_CLUSTER_NAME": "shop"}
    occurrence = f"report {int(time.time())}"
    settings = {"keys": KEYS[0], "cluster_name": "shop", "leader_lease_millis": "5000"}
    with Fleet(Path(), Path(), arbiter=postgres.url(), **settings) as fleet:
        old, new = start(fleet, "a", release.packages()), start(fleet, "b", CURRENT_PACKAGES)
        old.ask("lock", "before 3600")
        convert_store("rows", "--force", **variables)
        assert new.ask("lock", "before") == "held by a"
        assert (new.ask("claim", "order"), new.ask("task", occurrence)) == ("True", "1")
        token = int(new.ask("lock", "migrate"))
        assert old.ask("error", "lock migrate") == old.ask("error", "claim order") == "timeout"
        convert_store("records", **variables)
        assert (old.ask("claim", "order"), old.ask("task", occurrence)) == ("False", "0")
        assert old.ask("lock", "migrate") == "held by b"
        new.ask("unlock", "migrate")
        assert int(old.ask("lock", "migrate")) > token


def take_lock_away(holder: Member, waiter: Member, admin: str) -> None:
    """Release a lock as an operator. Its holder must have lost it when the waiter gets it."""
    token = int(holder.ask("lock", "stuck"))
    command = [current_command(), "locks", "--release", "stuck"]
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


@pytest.mark.with_arbiter
def test_stored_records_are_read(
    release: Release, postgres: Postgres, defaults: dict[str, str]
) -> None:
    """Restore a dump of the cluster `shop`. Each record is checked until it expires."""
    dump = release.stored("postgres.sql")
    stored = json.loads(dump.with_suffix(".json").read_text())
    age_days = (time.time() - stored["scheduled"]) / DAY_SECONDS
    call(f"{POSTGRES}/psql", "-Xq", "-vON_ERROR_STOP=1", "-f", dump, postgres.url())
    key = base64.b64encode(bytes(range(32))).decode()
    with Fleet(Path(), Path(), arbiter=postgres.url(), cluster_name="shop", keys=key) as fleet:
        member = start(fleet, "a", CURRENT_PACKAGES, **defaults)
        assert int(member.ask("lead")) > stored["term"]
        if age_days < STORED_CLAIM_DAYS:
            count = stored["claims_won"]
            won = [member.ask("claim", f"'stored {number}'") for number in range(count + 1)]
            assert won == ["False"] * count + ["True"]
        if age_days < STORED_LOCK_DAYS:
            assert member.ask("lock", "migrate") == "held by 127.0.0.1:9999"
            assert member.ask("task", f"report {stored['scheduled']}") == "0"
        assert member.ask("task", f"report {time.time()}") == "1"
