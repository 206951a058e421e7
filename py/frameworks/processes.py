"""The process of a test, and its children."""

import asyncio
import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import seafoam
from support import SECONDS

from harness import Process

APPS = Path(__file__).resolve().parent / "apps"


def started(*arguments: str, folder: Path = APPS, pipes: bool = False, **variables: str) -> Process:
    """Run Python with these arguments. Kill the process and its children at the end."""
    env = {**os.environ, "DJANGO_SETTINGS_MODULE": "chat_settings", **variables}
    stdout = subprocess.PIPE if pipes else None
    return Process([sys.executable, *arguments], own_group=True, cwd=folder, env=env, stdout=stdout)


def stat(name: str) -> int:
    """Return a statistic of the shared cluster of this process."""
    return seafoam.shared().stats()[name]


class Peer:
    """A channel layer in another process, whose channels have a capacity of 3."""

    def __init__(self, process: Process) -> None:
        """Wrap a process that runs `layer_peer.py`."""
        self.process = process

    def begin(self, method: str, *arguments: object) -> None:
        """Start a call."""
        self.process.write_line(json.dumps([method, *arguments]))

    def result(self) -> Any:  # noqa: ANN401 - depends on the call
        """Wait for the result of the oldest call."""
        return json.loads(self.process.read_line(within_s=SECONDS))

    def call(self, method: str, *arguments: object) -> Any:  # noqa: ANN401 - depends on the call
        """Make a call and return its result."""
        self.begin(method, *arguments)
        return self.result()

    async def pause(self) -> None:
        """Stop the process, and wait until all of its threads have stopped."""
        self.process.send_signal(signal.SIGSTOP)
        await asyncio.to_thread(os.waitpid, self.process.pid, os.WUNTRACED)

    def resume(self) -> None:
        """Let a stopped process continue."""
        self.process.send_signal(signal.SIGCONT)

    def end(self) -> None:
        """Let the process end in an orderly way, and wait for that."""
        assert self.process.stdin
        self.process.stdin.close()
        assert self.process.wait(SECONDS) == 0


@contextmanager
def peer() -> Iterator[Peer]:
    """Start a process with a channel layer."""
    with started("layer_peer.py", pipes=True) as process:
        yield Peer(process)
