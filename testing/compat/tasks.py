"""A node with tasks and locks, like `peer.py`. It runs with the released or the current package.

Commands: `members`, `claim NAME`, `task NAME SCHEDULED` (the attempt that ran here, or 0),
`hang NAME SCHEDULED` (reports `running`, and never returns), `lock NAME [AT_MOST]` (the token, or
`held by HOLDER`), `unlock NAME`, `holds NAME`, `await NAME` (the token), `lead [JOB]` (the term),
and for a map `add KEY` (the new count) and `set KEY` (the version).
"""

import functools
import shlex
import sys
import threading
from collections.abc import Callable

import seafoam.blocking

# Long enough that only its record can keep an occurrence from running.
GRACE_SECONDS = 30 * 86_400
# The tests of the samples expect a claim after one day, but not after 400.
REMEMBER_SECONDS = 35 * 86_400

cluster = seafoam.shared()
locks: dict[str, seafoam.blocking.Lock] = {}


def run_task(name: str, scheduled: str, *, hangs: bool) -> int:
    """Return the attempt that ran in this process, or 0."""
    attempts = [0]

    def work(run: seafoam.blocking.Run) -> None:
        attempts.append(run.attempt)
        if hangs:
            print("running", name, flush=True)
            threading.Event().wait()

    # With the default lease, the retry after a crash would wait for 88 s.
    cluster.run_task(name, float(scheduled), work, grace=GRACE_SECONDS, retries=1, lease=6)
    return attempts[-1]


def try_lock(name: str, at_most: str = "") -> object:
    """Return the token, or name the holder."""
    lock = cluster.try_lock(name, at_most=float(at_most) if at_most else None, timeout=20)
    if not lock:
        return f"held by {lock.holder}"
    locks[name] = lock
    return lock.token


def await_lock(name: str) -> int:
    """Wait for a lock, release it, and return its token."""
    with cluster.lock(name) as lock:
        return lock.token


def lead(job: str | None = None) -> int:
    """Wait for the lead of the cluster or of a job, and return its term."""
    with cluster.leadership(job=job) as tenure:
        return tenure.term


@functools.cache
def shared_map() -> seafoam.blocking.Map:
    """Open the map, and wait for its copy."""
    opened = cluster.map("shop")
    opened.ready()
    return opened


COMMANDS: dict[str, Callable[..., object]] = {
    "members": lambda: len(cluster.healthy_nodes()),
    "lead": lead,
    "claim": lambda name: cluster.claim(name, remember=REMEMBER_SECONDS, timeout=20),
    "task": lambda *words: run_task(*words, hangs=False),
    "hang": lambda *words: run_task(*words, hangs=True),
    "lock": try_lock,
    "unlock": lambda name: locks.pop(name).release(),
    "holds": lambda name: locks[name].held(),
    "await": await_lock,
    "add": lambda key: shared_map().add(key).value,
    "set": lambda key: shared_map().set(key, "value"),
}

print("started", seafoam.__file__, flush=True)
for line in sys.stdin:
    command, *arguments = shlex.split(line)
    try:
        print("done", command, COMMANDS[command](*arguments), flush=True)
    except seafoam.SeafoamError as error:
        print("failed", command, error.code, error, flush=True)
