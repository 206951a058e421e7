"""Jobs and locks beside nodes of the last release, while their holders and leaders fail."""

import signal
from collections.abc import Callable
from pathlib import Path

import pytest

from members import HOLDS, KEYS, SECONDS, Fleet, Member, tenures, wrong_holders
from releases import CURRENT_PACKAGES, Packages

LEASE_SECONDS = 2
OLD, NEW = "ab", "cd"


class Mix:
    """Runs `load.py`: `a` and `b` with the last release, the others with today's build."""

    def __init__(self, fleet: Fleet, released: Packages) -> None:
        self.fleet = fleet
        self._released = released
        fleet.variables["LOAD"] = "holds"

    def start(self, name: str, **settings: str) -> None:
        own = {"state_dir": str(self.fleet.folder / name), **settings}
        packages = self._released if name in OLD else CURRENT_PACKAGES
        self.fleet.start_python(name, "load.py", packages, **own)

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


@pytest.mark.parametrize("store", ["postgres", "granted", "kubernetes", "voters", "machine"])
def test_holders_fail_under_leaders_of_either_version(
    request: pytest.FixtureRequest, released_packages: Packages, tmp_path: Path, store: str
) -> None:
    if store == "voters":
        settings = {"lighthouses": "abc"}
    elif store == "machine":
        settings = {"multicast_enabled": "true"}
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


@pytest.mark.parametrize("store", ["postgres", "kubernetes"])
@pytest.mark.parametrize(("member", "outsider"), ["ac", "ca"], ids=["released", "current"])
def test_a_node_without_peers_shares_jobs_with_a_leader_of_the_other_version(
    request: pytest.FixtureRequest,
    *,
    released_packages: Packages,
    tmp_path: Path,
    store: str,
    member: str,
    outsider: str,
) -> None:
    """Only the arbiter's records connect the two."""
    with mixed_fleet(tmp_path, arbiter=request.getfixturevalue(store).url()) as fleet:
        mix = Mix(fleet, released_packages)
        mix.start(member)
        assert mix.await_work() == member
        mix.start(outsider, peers_enabled="false", leader_eligible="false")
        fleet.wait("it has a job", lambda: fleet.last(outsider, ("moving",)), 2 * SECONDS)
        fleet.members[outsider].kill()
        assert mix.await_work(without=outsider) == member
        mix.check()
