"""`seafoam once` of the last release and of today, in one cluster with a voter."""

import shlex
from pathlib import Path

import pytest

from members import run_alone
from releases import CURRENT_COMMAND, LAST


@pytest.mark.parametrize("voter", ["old", "new"])
@pytest.mark.parametrize("order", [("old", "new"), ("new", "old")], ids="-".join)
@pytest.mark.parametrize("way", ["--admin-address=unix:absent", "--admin=unix:socket"])
@pytest.mark.usefixtures("released")
def test_each_version_runs_only_what_the_other_has_not_begun(
    tmp_path: Path, voter: str, order: tuple[str, str], way: str
) -> None:
    programs = {"old": shlex.quote(str(LAST.command())), "new": shlex.quote(str(CURRENT_COMMAND))}
    way = way.replace("unix:", f"unix:{tmp_path}/")
    one, other = (f"{programs[version]} once {way}" for version in order)
    lines = [
        f"cd {tmp_path}",
        f"{programs[voter]} agent --admin-address=unix:{tmp_path}/socket 2> log > log &",
        "agent=$!; trap 'kill $agent' EXIT",
        "until test -e socket; do sleep 0.05; done",
        f"{one} first -- echo first",
        f"{other} first -- echo again",
        f"{one} second -- sh -c 'touch begun; sleep 1; exit 3' &",
        "until test -e begun; do sleep 0.05; done",
        f"{other} second -- echo beside || echo exit $?",
        "wait $! || echo exit $?",
        f"{other} second --release",
        f"{one} second -- echo second",
        f"{other} second -- echo again",
    ]
    variables = {
        "XDG_STATE_HOME": str(tmp_path),
        "SEAFOAM_CLUSTER_NAME": "shop",
        "SEAFOAM_NAME": "a",
        "SEAFOAM_LIGHTHOUSES": "a=127.0.0.1:9999",
        "SEAFOAM_LISTEN_PORT": "9999",
        "SEAFOAM_STATE_DIR": str(tmp_path / "state"),
    }
    expected = ["first", "exit 123", "exit 3", "released", "second"]
    assert run_alone(lines, variables) == expected
