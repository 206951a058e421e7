"""Runs a program on a thread of a worker. Without --lazy-apps, the master has a node before."""

import sys
import threading
from pathlib import Path

import seafoam

uwsgi = sys.modules["uwsgi"]


def start() -> None:
    """Start the program."""
    code = Path(sys.argv[1]).read_text()
    threading.Thread(target=exec, args=(code, {"__name__": "__main__"}), daemon=True).start()


def application() -> None:
    """Do nothing: uWSGI needs an application, but no request comes."""


if uwsgi.worker_id() == 0:
    vars(uwsgi)["post_fork_hook"] = start
    seafoam.shared().ready()
else:
    start()
