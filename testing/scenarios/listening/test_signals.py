"""In each language, the idle threads of seafoam leave signals to those of the application."""

import signal
import sys
import uuid
from pathlib import Path

import pytest
from test_listening import LANGUAGES, command_of

from harness import Process, clean_environment, store_directory, until

ENDING = sum(1 << number - 1 for number in (signal.SIGINT, signal.SIGTERM))
OF_THE_JVM = {name[:15] for name in ("seafoam-callback", "seafoam-completions", "seafoam-logger")}
"""The JVM sets the masks of its threads, and passes a signal from any of them to its dispatcher."""


def threads_of(pid):
    """Return the name of each thread of seafoam, and whether it blocks the ending signals."""
    threads = []
    for task in Path(f"/proc/{pid}/task").iterdir():
        try:
            fields = dict(it.split(":", 1) for it in (task / "status").read_text().splitlines())
        except FileNotFoundError, ProcessLookupError:
            continue  # the thread has ended
        threads.append((fields["Name"].strip(), int(fields["SigBlk"], 16) & ENDING == ENDING))
    return [it for it in threads if it[0].startswith("seafoam") and it[0] not in OF_THE_JVM]


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
@pytest.mark.parametrize("language", LANGUAGES)
def test_no_idle_thread_takes_signals(language):
    env = clean_environment() | {
        "SEAFOAM_CLUSTER_NAME": uuid.uuid4().hex,
        "SEAFOAM_ARBITER": "none",
        "SEAFOAM_STORE_DIR": store_directory(),
        "SEAFOAM_LISTEN_IP": "127.0.0.1",
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_MULTICAST_ENABLED": "false",
    }
    with Process([*command_of(language), "callbacks"], env=env) as listener:
        listener.read_line("in ")  # a callback has run

        def all_block():
            return {blocks for _, blocks in threads_of(listener.pid)} == {True}

        until("all threads of seafoam block signals", all_block)
