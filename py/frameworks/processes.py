"""Child processes of tests."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from support import SECONDS

APPS = Path(__file__).resolve().parent / "apps"


@contextmanager
def started(
    *arguments: str, folder: Path = APPS, pipes: bool = False, **variables: str
) -> Iterator[subprocess.Popen[str]]:
    """Run Python with these arguments. Kill the process and its children at the end."""
    pipe = subprocess.PIPE if pipes else None
    with subprocess.Popen(
        [sys.executable, *arguments],
        cwd=folder,
        env={**os.environ, "DJANGO_SETTINGS_MODULE": "chat_settings", **variables},
        stdin=pipe or subprocess.DEVNULL,
        stdout=pipe,
        text=True,
        start_new_session=True,
    ) as process:
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


class Peer:
    """A channel layer in another process, whose channels have a capacity of 3."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        """Wrap a process that runs `layer_peer.py`."""
        self.process = process

    def begin(self, method: str, *arguments: object) -> None:
        """Start a call."""
        print(json.dumps([method, *arguments]), file=self.process.stdin, flush=True)

    def result(self) -> Any:  # noqa: ANN401 - depends on the call
        """Wait for the result of the oldest call."""
        assert self.process.stdout is not None
        deadline = threading.Timer(SECONDS, self.process.kill)
        deadline.start()
        line = self.process.stdout.readline()
        deadline.cancel()
        assert line, f"the process has ended, or did not answer within {SECONDS} s"
        return json.loads(line)

    def call(self, method: str, *arguments: object) -> Any:  # noqa: ANN401 - depends on the call
        """Make a call and return its result."""
        self.begin(method, *arguments)
        return self.result()

    def end(self) -> None:
        """Let the process end in an orderly way, and wait for that."""
        self.process.communicate(timeout=SECONDS)
        assert self.process.returncode == 0


@contextmanager
def peer() -> Iterator[Peer]:
    """Start a process with a channel layer."""
    with started("layer_peer.py", pipes=True) as process:
        yield Peer(process)
