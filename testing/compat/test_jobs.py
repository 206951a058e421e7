"""A job through an upgrade of released voters that also switches `job_leases` on, and back."""

from __future__ import annotations

import shlex
from itertools import groupby
from pathlib import Path

import pytest

from members import SECONDS, Fleet, Member
from releases import Release, current_command

pytestmark = pytest.mark.with_claims


@pytest.mark.parametrize("has_disks", [True, False], ids=["disks", "no disks"])
@pytest.mark.usefixtures("compiled_packages")
def test_a_job_has_one_holder_while_job_leases_are_rolled_out_and_back(
    program: Path, tmp_path: Path, release: Release, has_disks: bool
) -> None:
    book = tmp_path / "book"
    book.touch()
    script = f"while echo $SEAFOAM_TERM >>{shlex.quote(str(book))}; do sleep 0.01; done"

    def terms() -> list[int]:
        return [int(line) for line in book.read_text().split("\n")[:-1]]

    with Fleet(program, tmp_path, lighthouses="abc", last_will="false") as fleet:

        def start(name: str, is_current: bool) -> Member:
            command = current_command() if is_current else release.command()
            settings = {
                "listen_port": str(fleet.ports[name]),
                "state_dir": str(tmp_path / name) if has_disks else "",
                **({"job_leases": "true"} if is_current else {}),
            }
            words = [command, "lead", "--job=mailer", "--", "sh", "-c", script]
            return fleet.spawn(name, words, {}, settings)

        def await_work() -> None:
            fleet.watch(4)  # a voter is silent for a lease after its start
            before = len(terms())
            fleet.wait("the job runs", lambda: len(terms()) > before + 20)

        members = {name: start(name, is_current=False) for name in "abc"}
        await_work()
        for is_current in (True, False):
            for name in "abc":
                members[name].process.terminate()
                members[name].process.wait(SECONDS)
                members[name] = start(name, is_current)
                await_work()
    tenures = [term for term, _ in groupby(terms())]
    assert len(tenures) > 2
    assert tenures == sorted(set(tenures)), "the lines of two tenures alternate, or a term fell"
