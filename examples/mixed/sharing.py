#!/usr/bin/env python3
"""Run the workers of docs/reference/work.md, one in each language, as one cluster.

Each feed must be polled by its owner, and by nobody else.
"""

import os
import sys
import time
from contextlib import ExitStack

from seafoam import blocking

from harness import Lines, Process, StuckError
from languages import TREE, Language, environment, languages

DEADLINE_S = 30.0
FEEDS = [f"feed-{number}" for number in range(24)]
TAGS = {"role": "worker"}

Polls = set[tuple[str, str]]


def workers() -> list[Language]:
    """Return the program of each language."""
    target = TREE / os.environ.get("CARGO_TARGET_DIR", "target")
    cpp = Language("cpp", (str(target / "examples-cpp" / "share_work"),))
    return [*languages("share_work"), cpp]


def round_of(wanted: Polls, lines: Lines) -> Polls:
    """Return what is polled until all that is wanted has been polled."""
    seen: Polls = set()
    deadline = time.monotonic() + DEADLINE_S
    while not wanted <= seen:
        try:
            name, _, feed = lines.next(within_s=deadline - time.monotonic())[1].split()
        except StuckError, ValueError:
            sys.exit(f"sharing: nobody polled {sorted(wanted - seen)}")
        seen.add((name, feed))
    return seen


def main() -> int:
    """Start a member without the tag, then the workers; return the exit code."""
    variables = environment(f"sharing-{os.getpid()}")
    group = variables["SEAFOAM_CLUSTER_NAME"]
    with (
        blocking.Cluster(cluster_name=group, listen_port=0, multicast_enabled=False) as observer,
        ExitStack() as stack,
    ):
        variables["SEAFOAM_INITIAL_HOSTS"] = observer.local_node().address
        running = [
            stack.enter_context(Process(each.command, env=variables | {"SEAFOAM_NAME": each.name}))
            for each in workers()
        ]
        lines = Lines(running)
        observer.ready(len(running) + 1, timeout=DEADLINE_S)
        owners = {feed: observer.owner(feed, TAGS) for feed in FEEDS}
        wanted = {(owner.name, feed) for feed, owner in owners.items() if owner is not None}
        round_of(wanted, lines)  # the workers may have met later than the observer
        wrong = round_of(wanted, lines) - wanted
    names = {name for name, _ in wanted}
    print(f"{len(wanted)} feeds, {len(names)} of {len(running)} workers have some")
    for name, feed in sorted(wrong):
        print(f"{name} polls {feed}, which it does not own")
    return 1 if wrong or len(wanted) != len(FEEDS) or len(names) < 2 else 0


if __name__ == "__main__":
    sys.exit(main())
