"""Jobs beside nodes of the last release that lack a setting of the promised upgrade.

Such nodes cannot be told from the others, so the mix must be safe: one holder, and rising tokens.
"""

import signal
from collections.abc import Callable
from pathlib import Path

import pytest

from members import HOLDS, KEYS, SECONDS, Fleet, Member, tenures, wrong_holders
from releases import CURRENT_PACKAGES, Packages
from stores import Kubernetes, Postgres

LEASE_SECONDS = 2
OLD, NEW = "ab", "cd"


class Mix:
    """Runs `load.py`: `a` and `b` with the last release without `defaults`, the others current."""

    def __init__(self, fleet: Fleet, released: Packages) -> None:
        self.fleet = fleet
        self._released = released
        fleet.variables["LOAD"] = "holds"

    def start(self, name: str, **settings: str) -> None:
        own = {"state_dir": str(self.fleet.folder / name), **settings}
        if name in OLD:
            self.fleet.start_python(name, "load.py", self._released, defaults="", **own)
        else:
            self.fleet.start_python(name, "load.py", CURRENT_PACKAGES, **own)

    def await_work(self, without: str = "") -> str:
        """Wait until both jobs and the lock have a holder. Return that of the steady job."""
        begin = len(self.fleet.history)

        def holder() -> str | None:
            lines = [line for line in self.fleet.history[begin:] if line.member != without]
            holders = {line.kind: line.member for line in lines}
            return holders["steady"] if holders.keys() >= {*HOLDS} else None

        return self.fleet.wait("the jobs and the lock have holders", holder, 2 * SECONDS)

    def make_leader(self, name: str) -> None:
        def leads() -> bool:
            leader = self.fleet.members[name].ask("leader")
            if leader != name and leader in self.fleet.members:
                self.fleet.members[leader].ask("transfer", name)
            self.fleet.watch(seconds=0.5)
            return leader == name

        self.fleet.wait(f"{name} leads", leads, 2 * SECONDS)
        self.await_work()

    def pause_holder(self) -> None:
        """Pause the holder of the steady job until others work."""
        name = self.await_work()
        process = self.fleet.members[name].process
        process.send_signal(signal.SIGSTOP)
        self.await_work(without=name)
        process.send_signal(signal.SIGCONT)

    def replace(self, name: str, end: Callable[[Member], None]) -> None:
        end(self.fleet.members[name])
        self.await_work(without=name)
        self.start(name)

    def check(self) -> None:
        assert wrong_holders(self.fleet.history) == []
        holders = {it.holder for it in tenures(self.fleet.history, "steady")}
        holders |= {it.holder for it in tenures(self.fleet.history, "moving")}
        assert holders & {*OLD}
        assert holders - {*OLD}


def mixed_fleet(tmp_path: Path, **settings: str) -> Fleet:
    lease = str(LEASE_SECONDS * 1000)
    return Fleet(Path(), tmp_path, keys=KEYS[0], leader_lease_millis=lease, **settings)


@pytest.mark.parametrize("store", ["postgres", "granted", "kubernetes", "voters"])
def test_holders_fail_under_leaders_of_either_version(
    request: pytest.FixtureRequest, released_packages: Packages, tmp_path: Path, store: str
) -> None:
    if store == "voters":
        settings = {"lighthouses": "abc", "job_leases": "true"}
    else:
        settings = {"arbiter": request.getfixturevalue(store).url()}
    with mixed_fleet(tmp_path, **settings) as fleet:
        mix = Mix(fleet, released_packages)
        for name in OLD + NEW:
            mix.start(name)
        for leader in "acbd":
            mix.make_leader(leader)
            mix.pause_holder()
            mix.make_leader(leader)
            mix.replace(mix.await_work(), Member.kill)
            mix.make_leader(leader)
            mix.replace(leader, Member.leave if leader in "ac" else Member.kill)
        mix.await_work()
        mix.check()


@pytest.fixture(params=["postgres", "kubernetes"])
def arbiter(request: pytest.FixtureRequest) -> Postgres | Kubernetes:
    return request.getfixturevalue(request.param)


def locks_decide(arbiter: Postgres | Kubernetes, cluster: str) -> bool:
    """Return whether the record `leader` has the field `jobs`, which rules out plain permits."""
    if isinstance(arbiter, Postgres):
        return " jobs=" in arbiter.ask("SELECT value FROM seafoam_records WHERE name = 'leader'")
    return " jobs=" in arbiter.kubectl("get", "lease", f"seafoam.{cluster}.leader", "-ojson")


def return_to_permits(mix: Mix, arbiter: Postgres | Kubernetes, cluster: str) -> None:
    """Pass the lead between the released nodes, until one of them has removed the field `jobs`."""

    def has_returned() -> bool:
        mix.make_leader("a")
        # A leader keeps the field for five leases after it has inherited it.
        mix.fleet.watch(6 * LEASE_SECONDS)
        mix.make_leader("b")
        return not locks_decide(arbiter, cluster)

    mix.fleet.wait("plain permits decide", has_returned, 2 * SECONDS)
    mix.fleet.watch(2 * LEASE_SECONDS)
    mix.await_work()


def test_released_leaders_return_to_plain_permits_while_a_current_node_holds_the_lock(
    arbiter: Postgres | Kubernetes, released_packages: Packages, tmp_path: Path
) -> None:
    with mixed_fleet(tmp_path, arbiter=arbiter.url(), cluster_name="member") as fleet:
        mix = Mix(fleet, released_packages)
        mix.start("c")
        assert mix.await_work() == "c"
        assert locks_decide(arbiter, "member")
        for name in OLD:
            mix.start(name)
        return_to_permits(mix, arbiter, "member")
        mix.pause_holder()
        mix.make_leader("c")
        fleet.wait("locks decide", lambda: locks_decide(arbiter, "member"))
        mix.pause_holder()
        mix.check()


def test_a_current_node_without_peers_ends_the_plain_permits_for_a_while(
    arbiter: Postgres | Kubernetes, released_packages: Packages, tmp_path: Path
) -> None:
    with mixed_fleet(tmp_path, arbiter=arbiter.url(), cluster_name="visitor") as fleet:
        mix = Mix(fleet, released_packages)
        for name in OLD:
            mix.start(name)
        mix.await_work()
        assert not locks_decide(arbiter, "visitor")
        mix.start("c", peers_enabled="false", leader_eligible="false")
        fleet.wait("c has a job", lambda: fleet.last("c", ("steady", "moving")), 2 * SECONDS)
        assert locks_decide(arbiter, "visitor")
        mix.pause_holder()
        fleet.members["c"].kill()
        return_to_permits(mix, arbiter, "visitor")
        mix.check()
