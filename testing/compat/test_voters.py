"""A job of `seafoam lead` while the voters are upgraded and rolled back, in each order."""

import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum
from itertools import groupby
from pathlib import Path

import pytest

from harness import free_port
from members import SECONDS, Fleet, Member
from releases import CURRENT_COMMAND, LAST

pytestmark = pytest.mark.usefixtures("released")

# A voter does not vote for one lease after its start.
SILENCE_SECONDS = 4


class Version(Enum):
    RELEASED = "the last release"
    CURRENT = "today's build"


class Site:
    """Runs `seafoam lead --job` on each node. The job writes its term into one file."""

    def __init__(self, fleet: Fleet, has_state_dir: bool) -> None:
        self.fleet = fleet
        self._has_state_dir = has_state_dir
        self._members: dict[str, Member] = {}
        self._book = fleet.folder / "book"
        self._book.touch()

    def start(self, name: str, version: Version, has_job: bool = True, **settings: str) -> None:
        """Start a node, after its last process has left."""
        if name in self._members:
            self._members[name].process.terminate()
            self._members[name].process.wait(SECONDS)
        own = {
            "listen_port": str(self.fleet.ports[name]),
            "state_dir": str(self.fleet.folder / name) if self._has_state_dir else "",
            **settings,
        }
        script = f"while echo $SEAFOAM_TERM >>{shlex.quote(str(self._book))}; do sleep 0.01; done"
        command = CURRENT_COMMAND if version == Version.CURRENT else LAST.command()
        arguments = ["lead", "--job=mailer", "--", "sh", "-c", script] if has_job else ["agent"]
        self._members[name] = self.fleet.spawn(name, [command, *arguments], {}, own)

    def kill(self, name: str) -> None:
        self._members.pop(name).kill()

    def terms(self) -> list[int]:
        return [int(line) for line in self._book.read_text().split("\n")[:-1]]

    def await_work(self) -> None:
        self.fleet.watch(SILENCE_SECONDS)
        before = len(self.terms())
        self.fleet.wait("the job runs", lambda: len(self.terms()) > before + 20)

    def roll(self, names: str, version: Version) -> None:
        """Restart nodes one at a time, and wait for the job after each."""
        for name in names:
            self.start(name, version)
            self.await_work()

    def check(self, least_tenures: int) -> None:
        tenures = [term for term, _ in groupby(self.terms())]
        assert tenures == sorted(set(tenures)), "the lines of two tenures alternate, or a term fell"
        assert len(tenures) >= least_tenures


@contextmanager
def site_of(directory: Path, voters: str, has_state_dir: bool) -> Iterator[Site]:
    with Fleet(Path(), directory, lighthouses=voters, last_will="false") as fleet:
        fleet.variables["XDG_STATE_HOME"] = str(directory / "state")
        yield Site(fleet, has_state_dir)


each_directory = pytest.mark.parametrize(
    "has_state_dir", [True, False], ids=["state_dir", "default directory"]
)


@each_directory
@pytest.mark.parametrize("order", ["abcd", "dabc"], ids=["voters first", "voters last"])
def test_a_job_has_one_holder_in_an_upgrade_and_a_rollback(
    tmp_path: Path, order: str, has_state_dir: bool
) -> None:
    with site_of(tmp_path, "abc", has_state_dir) as site:
        for name in "abcd":
            site.start(name, Version.RELEASED)
        site.await_work()
        site.roll(order, Version.CURRENT)
        site.roll(order, Version.RELEASED)
        site.check(least_tenures=3)


@each_directory
def test_an_upgraded_voter_waits_for_a_holder_that_it_never_meets(
    tmp_path: Path, has_state_dir: bool
) -> None:
    with site_of(tmp_path, "a", has_state_dir) as site:
        # An earlier attempt leaves a term, which the last release must raise.
        site.start("a", Version.CURRENT)
        site.await_work()
        site.start("a", Version.RELEASED, has_job=False)
        site.start("d", Version.RELEASED)
        site.await_work()
        old_term = site.terms()[-1]
        site.kill("a")
        # With another address, and no record of its peers, the voter is cut off from the holder.
        site.fleet.ports["a"] = free_port()
        (tmp_path / "a" / "peers").unlink(missing_ok=True)
        site.start("a", Version.CURRENT, lighthouses=site.fleet.listed("a"))
        site.fleet.wait("the job moves", lambda: site.terms()[-1] != old_term)
        site.await_work()
        site.check(least_tenures=2)
