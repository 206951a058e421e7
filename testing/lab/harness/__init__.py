"""Starts the processes of tests and benchmarks, finds ports for them, and waits for them.

The tests of installed packages import it too, so it needs no other package and works on Windows.
"""

from harness.ports import free_port
from harness.process import Lines, Process, clean_environment, is_running, process_state
from harness.store import store_directory
from harness.waiting import LONG_S, StuckError, until

__all__ = [
    "LONG_S",
    "Lines",
    "Process",
    "StuckError",
    "clean_environment",
    "free_port",
    "is_running",
    "process_state",
    "store_directory",
    "until",
]
