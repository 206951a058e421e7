"""Tries the store of one machine: `unshare --net python3 takeover.py python3 -u mailer.py`.

Three copies of the guide's program run. The one that works is killed until none is left.
"""

import os
import sys
import tempfile
import time

from pair import turn_loopback_on
from terminals import Terminal

_DEADLINE_S = 120
# How long a second copy gets to start its work wrongly.
_WATCH_S = 2


def _printing(terminals: list[Terminal], text: str, count: int) -> list[Terminal]:
    """Wait until `count` copies have printed the text, and return all that have."""
    deadline = time.monotonic() + _DEADLINE_S
    while len(found := [each for each in terminals if text in each.output]) < count:
        if time.monotonic() > deadline or any(each.process.poll() for each in terminals):
            sys.exit(f"{len(found)} of {count} copies printed {text!r}")
        time.sleep(0.01)
    return found


def main(command: list[str]) -> None:
    """Exit with a message unless exactly one copy works at a time."""
    turn_loopback_on()
    terminals = [Terminal(command) for _ in range(3)]
    try:
        running = _printing(terminals, "waits for the job", len(terminals))
        while running:
            began = time.monotonic()
            _printing(running, "sends mail", 1)
            print(f"a copy works after {time.monotonic() - began:.1f} s")
            time.sleep(_WATCH_S)
            worker, *others = _printing(running, "sends mail", 1)
            if others:
                sys.exit("two copies work at the same time")
            worker.process.kill()
            running.remove(worker)
    finally:
        for each in terminals:
            each.process.kill()
            print(each.output)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as state:
        os.environ["SEAFOAM_CLUSTER_NAME"] = f"takeover-{os.getpid()}"
        os.environ["SEAFOAM_ARBITER"] = "none"  # required if the trial runs in a container
        os.environ["XDG_STATE_HOME"] = state
        main(sys.argv[1:])
