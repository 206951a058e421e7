"""A WSGI application whose job takes SIGTERM, as it can when two signals arrive together."""

import os
import signal
import threading
from collections.abc import Callable
from pathlib import Path

import seafoam.blocking


def work(run: seafoam.blocking.Run) -> None:
    """Send the signal to this thread at the cue."""
    os.write(1, b"the job runs\n")
    while not run.wait_lost(0.01):
        if Path("cue").exists():
            Path("cue").unlink()
            signal.pthread_kill(threading.get_ident(), signal.SIGTERM)


worker = seafoam.shared().run_as_leader(work, job="signalled")


def application(_: dict[str, str], respond: Callable[..., object]) -> list[bytes]:
    """Respond with the process id."""
    respond("200 OK", [])
    return [str(os.getpid()).encode()]
