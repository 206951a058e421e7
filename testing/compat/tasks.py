"""A node with tasks and locks, like `peer.py`. It runs with the released or the current package.

Commands: `members`, `claim NAME`, `task NAME SCHEDULED` (the attempt that ran here, or 0),
`hang NAME SCHEDULED` (reports `running`, and never returns), `lock NAME [AT_MOST]` (the token, or
`held by HOLDER`), `unlock NAME`, `lead` (the term), `holds NAME`, `error COMMAND...` (the
code with which that fails), and from version 0.3.0 `await NAME` (the token) and `add KEY` (the new
count in a map).
"""

from __future__ import annotations

import functools
import shlex
import sys
import threading
from collections.abc import Callable
from typing import Any

import seafoam.blocking

# Long enough that only its record can keep an occurrence from running.
GRACE_SECONDS = 30 * 86_400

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

    # With the new defaults, the retry after a crash would wait for 88 s.
    options: dict[str, Any] = {} if seafoam.__version__ == "0.2.0" else {"lease": 6}
    cluster.run_task(name, float(scheduled), work, grace=GRACE_SECONDS, retries=1, **options)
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


def lead() -> int:
    """Wait for the lead, and return its term."""
    with cluster.leadership() as tenure:
        return tenure.term


@functools.cache
def shared_map() -> seafoam.blocking.Map:
    """Open the map, and wait for its copy."""
    opened = cluster.map("shop")
    opened.ready()
    return opened


def error_of(command: str, *arguments: str) -> object:
    """Return the code of a command's error, or else its result."""
    try:
        return COMMANDS[command](*arguments)
    except seafoam.SeafoamError as error:
        return error.code


COMMANDS: dict[str, Callable[..., object]] = {
    "members": lambda: len(cluster.healthy_nodes()),
    "lead": lead,
    "error": error_of,
    "claim": lambda name: cluster.claim(name, timeout=20),
    "task": lambda *words: run_task(*words, hangs=False),
    "hang": lambda *words: run_task(*words, hangs=True),
    "lock": try_lock,
    "unlock": lambda name: locks.pop(name).release(),
    "holds": lambda name: locks[name].held(),
    "await": await_lock,
    "add": lambda key: shared_map().add(key).value,
}

print("started", seafoam.__file__, flush=True)
for line in sys.stdin:
    command, *arguments = shlex.split(line)
    print("done", command, COMMANDS[command](*arguments), flush=True)
