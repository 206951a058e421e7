"""`seafoam once` of the last release and of today, in one cluster with a voter."""

import shlex
from pathlib import Path

import pytest

from members import run_alone
from releases import CURRENT_COMMAND, LAST


@pytest.mark.parametrize("voter", ["old", "new"])
@pytest.mark.parametrize("way", ["--admin-address=unix:absent", "--admin=unix:socket"])
@pytest.mark.usefixtures("released")
def test_each_version_runs_only_what_the_other_has_not_begun(
    tmp_path: Path, voter: str, way: str
) -> None:
    programs = {"old": shlex.quote(str(LAST.command())), "new": shlex.quote(str(CURRENT_COMMAND))}
    way = way.replace("unix:", f"unix:{tmp_path}/")
    # The endpoint of today requires `remember`.
    old, new = f"{programs['old']} once {way} --remember=1h", f"{programs['new']} once {way}"
    lines = [
        f"cd {tmp_path}",
        f"{programs[voter]} agent --admin-address=unix:{tmp_path}/socket 2> log > log &",
        "agent=$!; trap 'kill $agent' EXIT",
        "until test -e socket; do sleep 0.05; done",
        f"{old} first -- echo first old",
        f"{new} first -- echo first new",
        f"{new} second -- sh -c 'touch begun; until test -e end; do sleep 0.05; done; exit 3' &",
        "until test -e begun; do sleep 0.05; done",
        f"{old} second -- echo second old",
        "touch end; wait $! || echo exit $?",
        f"{old} second -- echo second old",
        f"{new} second -- echo second new || echo exit $?",
        f"{new} second --release",
        f"{old} second -- echo released old",
        f"{new} second -- echo released new",
    ]
    variables = {
        "XDG_STATE_HOME": str(tmp_path),
        "SEAFOAM_CLUSTER_NAME": "shop",
        "SEAFOAM_NAME": "a",
        "SEAFOAM_LIGHTHOUSES": "a=127.0.0.1:9999",
        "SEAFOAM_LISTEN_PORT": "9999",
        "SEAFOAM_STATE_DIR": str(tmp_path / "state"),
    }
    expected = ["first old", "exit 3", "exit 123", "released", "released old"]
    assert run_alone(lines, variables) == expected
