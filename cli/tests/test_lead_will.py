"""The last will of `seafoam lead`: the next host waits for the command, but not for the lease."""

# Safety tests: never retried.

import re
import sys
from pathlib import Path

import pytest
from endpoint import get
from hosts import hosts

from harness import until


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has last wills")
def test_the_will_of_a_killed_member_waits_for_all_of_its_command(tmp_path: Path) -> None:
    # These processes ignore SIGTERM and outlive the member. `hosts` fails if two commands overlap.
    with hosts(tmp_path, "--stubborn", "--scatter") as made:
        first = made.after(0)
        until("the leader has a custodian", lambda: has_custodian(made.endpoint(first.holder)))
        made.processes[first.holder].kill()
        made.after(first.token)

        def logs() -> str:
            return "".join(log.read_text() for log in tmp_path.glob("*.log"))

        until(
            "a custodian reports it", lambda: f"the process of {first.holder} has ended" in logs()
        )


def has_custodian(endpoint: str) -> bool:
    """Return whether the member at a Unix socket has given its will to another one."""
    return bool(
        re.search(r"^seafoam_will_deposited\S* 1$", get(endpoint, "/metrics")[1], re.MULTILINE)
    )
