"""The upgrade of a cluster with voters that runs the last release without `job_leases`."""

import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from enum import Enum
from itertools import groupby
from pathlib import Path

import pytest

from harness import clean_environment, free_port
from members import SECONDS, Fleet, Member
from releases import CURRENT_COMMAND, LAST

pytestmark = pytest.mark.usefixtures("released")

# A voter does not vote for one lease after its start.
SILENCE_SECONDS = 4


class Version(Enum):
    PLAIN = "the last release without job_leases"
    LEASED = "the last release with job_leases"
    CURRENT = "today's build"


class Site:
    """Runs `seafoam lead --job` on each node. The job writes its term into one file."""

    def __init__(self, fleet: Fleet, has_disks: bool) -> None:
        self.fleet = fleet
        self._has_disks = has_disks
        self._members: dict[str, Member] = {}
        self._admin_ports: dict[str, int] = {}
        self._book = fleet.folder / "book"
        self._book.touch()

    def start(self, name: str, version: Version, has_job: bool = True, **settings: str) -> None:
        """Start a node, after its last process has left."""
        if name in self._members:
            self._members[name].process.terminate()
            self._members[name].process.wait(SECONDS)
        self._log(name).write_text("")
        self._admin_ports[name] = free_port()
        own = {
            "listen_port": str(self.fleet.ports[name]),
            "admin_address": f"127.0.0.1:{self._admin_ports[name]}",
            "state_dir": str(self.fleet.folder / name) if self._has_disks else "",
            "job_leases": "true" if version == Version.LEASED else "",
            **settings,
        }
        script = f"while echo $SEAFOAM_TERM >>{shlex.quote(str(self._book))}; do sleep 0.01; done"
        command = CURRENT_COMMAND if version == Version.CURRENT else LAST.command()
        arguments = ["lead", "--job=mailer", "--", "sh", "-c", script] if has_job else ["agent"]
        logging = ["sh", "-c", f'exec "$@" 2>{shlex.quote(str(self._log(name)))}', "sh"]
        self._members[name] = self.fleet.spawn(name, [*logging, command, *arguments], {}, own)

    def kill(self, name: str) -> None:
        self._members.pop(name).kill()

    def _log(self, name: str) -> Path:
        return self.fleet.folder / f"{name}.log"

    def await_log(self, name: str, text: str) -> None:
        self.fleet.wait(f"{name} logs {text!r}", lambda: text in self._log(name).read_text())

    def status(self, name: str) -> str:
        admin = f"127.0.0.1:{self._admin_ports[name]}"
        command = [CURRENT_COMMAND, "status", "--json", "--admin", admin]
        env = clean_environment()
        return subprocess.run(command, env=env, capture_output=True, text=True, check=False).stdout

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
def site_of(directory: Path, voters: str, has_disks: bool) -> Iterator[Site]:
    with Fleet(Path(), directory, lighthouses=voters, last_will="false") as fleet:
        fleet.variables["XDG_STATE_HOME"] = str(directory / "state")
        yield Site(fleet, has_disks)


@pytest.mark.parametrize(
    "steps",
    [
        [("dabc", Version.LEASED), ("dabc", Version.CURRENT), ("dabc", Version.LEASED)],
        [("abcd", Version.CURRENT), ("abcd", Version.PLAIN)],
        [("dabc", Version.CURRENT), ("dabc", Version.PLAIN)],
    ],
    ids=["job_leases first", "voters first", "voters last"],
)
def test_a_job_has_one_holder_in_an_upgrade_and_a_rollback(
    tmp_path: Path, steps: list[tuple[str, Version]]
) -> None:
    with site_of(tmp_path, "abc", has_disks=True) as site:
        for name in "abcd":
            site.start(name, Version.PLAIN)
        site.await_work()
        for names, version in steps:
            site.roll(names, version)
        site.check(least_tenures=len(steps) + 1)


def test_voters_without_a_state_dir_are_upgraded_one_at_a_time(tmp_path: Path) -> None:
    with site_of(tmp_path, "abc", has_disks=False) as site:
        for name in "abcd":
            site.start(name, Version.PLAIN)
        site.await_work()
        site.roll("dabc", Version.CURRENT)
        site.check(least_tenures=2)


def test_a_node_that_gets_no_job_because_of_the_other_version_is_reported(tmp_path: Path) -> None:
    with site_of(tmp_path, "a", has_disks=True) as site:
        site.start("a", Version.PLAIN, has_job=False)
        site.start("d", Version.CURRENT)
        advice = "the leader a runs version 0.6.0 without job_leases: upgrade the voters"
        site.await_log("d", advice)
        site.fleet.watch(12)  # longer than a new leader waits for earlier permits
        assert advice in site.status("d")
        assert site.terms() == []

        site.start("a", Version.CURRENT, has_job=False)
        site.await_work()
        assert advice not in site.status("d")

        site.start("d", Version.PLAIN)
        site.await_log("a", "d gets no jobs, because it runs version 0.6.0 without job_leases")
        before = site.terms()
        site.fleet.watch(3)
        assert site.terms() == before


@pytest.mark.parametrize("has_disks", [True, False], ids=["disks", "no disks"])
def test_an_upgraded_voter_waits_for_a_holder_that_it_never_meets(
    tmp_path: Path, has_disks: bool
) -> None:
    with site_of(tmp_path, "a", has_disks) as site:
        # An earlier attempt leaves a term, which the last release updates only in a `state_dir`.
        site.start("a", Version.CURRENT)
        site.await_work()
        site.start("a", Version.PLAIN, has_job=False)
        site.start("d", Version.PLAIN)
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
