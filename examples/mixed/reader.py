"""Types the guide into two shells, as a reader does.

A block `sh` is typed into both. Adjacent blocks `console` are the first and the second terminal:
lines with `$` are typed, `^C` interrupts, and all other lines must be printed.
"""

import os
import re
import shlex
import signal
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from subprocess import STDOUT

from checks.projects import LIBRARIES, TREE

from harness import Process, clean_environment, free_port
from harness.hosts import Host

GUIDE = TREE / "docs" / "guide"
DEADLINE_S = 60
_PROMPT = "exit code of the command: "
# Programs that must print two lines before the second terminal starts, instead of one.
_TWO_LINES_ALONE = ("mailer.py", "migrate.py", "rate_limit.py")
_BLOCKS = re.compile(r"```sh\n(?P<sh>[^`]*)```|(?P<scene>(?:```console\n[^`]*```\s*)+)")
_SITE_CUSTOMIZE = """
import asyncio, signal, sys, threading

# As at a terminal, Python writes whole lines. With -u, the log could interrupt one.
sys.stdout.reconfigure(line_buffering=True, write_through=False)

# `asyncio.run` sets no wakeup descriptor, so it misses a SIGINT that arrives between Python's last
# check and the wait for events. Unlike a person, these tests press Ctrl-C within microseconds
# of an output. A handler for any signal makes the loop set that descriptor for all signals.
def new_event_loop(create=asyncio.events.new_event_loop):
    loop = create()
    if threading.current_thread() is threading.main_thread():
        loop.add_signal_handler(signal.SIGWINCH, lambda: None)
    return loop

asyncio.events.new_event_loop = new_event_loop
"""


@cache
def _port(_of_guide: str) -> str:
    """Return the port that stands in for one of the guide, so that parallel tests do not meet."""
    return str(free_port())


class Terminal:
    """A shell, with the lines of a block that it has not typed or printed yet."""

    def __init__(self, shell: Process) -> None:
        """Prepare a shell that reads its commands from a pipe."""
        self.shell = shell
        self.script: list[str] = []
        self.command = ""
        self.printed: list[str] = []
        shell.write_line("trap : INT")  # like an interactive shell, it survives Ctrl-C

    def type(self, command: str) -> None:
        """Start a command, with ports and a cluster name that no parallel test has."""
        self.command, self.printed = command, []
        command = re.sub(r"\b(9999|1000[01]|7373-7404)\b", lambda it: _port(it[0]), command)
        command = re.sub(r"(?<=SEAFOAM_CLUSTER_NAME=)\w+", rf"\g<0>-{os.getpid()}", command)
        self.shell.write_line(f'{command}\necho "{_PROMPT}$?"')

    def _read_until(self, pattern: str) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while not any(re.fullmatch(pattern, line) for line in self.printed):
            assert not any(line.startswith(_PROMPT) for line in self.printed), self._report(pattern)
            self.printed.append(self.shell.read_line(within_s=deadline - time.monotonic()))

    def _report(self, wanted: str) -> str:
        return "\n".join([f"$ {self.command}", *self.printed, f"expected: {wanted}"])

    def finish(self) -> None:
        """Wait until the command has succeeded."""
        if self.command:
            self._read_until(f"{_PROMPT}0")
            assert "Traceback" not in "".join(self.printed), self._report("no traceback")
            self.command = ""

    def step(self) -> None:
        """Follow the next line of the block."""
        line = self.script.pop(0)
        if line.startswith("$ "):
            self.finish()
            self.type(line.removeprefix("$ "))
        elif line == "^C":
            os.killpg(self.shell.pid, signal.SIGINT)
            self.finish()
        else:
            # Long numbers come from the clock.
            self._read_until(re.sub(r"\d{6,}", r"\\d+", re.escape(line)))

    def start(self) -> None:
        """Type the commands before the first output."""
        while self.script and self.script[0].startswith("$ "):
            self.step()

    def complete(self) -> None:
        """Follow the rest of the block."""
        while self.script:
            self.step()
        self.finish()


@contextmanager
def two_terminals(directory: Path, host: Host | None = None) -> Iterator[list[Terminal]]:
    """Open two shells at the top of the clone. Their commands are placed in `directory`.

    On a `host`, they have no variable of seafoam.
    """
    python = directory / "python3"
    (directory / "sitecustomize.py").write_text(_SITE_CUSTOMIZE)
    path = f'PYTHONPATH={shlex.quote(str(directory))}"${{PYTHONPATH:+:$PYTHONPATH}}"'
    python.write_text(f'#!/bin/sh\n{path} exec {shlex.quote(sys.executable)} "$@"\n')
    python.chmod(0o755)
    (directory / "seafoam").symlink_to(LIBRARIES / "seafoam")
    variables = clean_environment() | {
        "PATH": f"{directory}{os.pathsep}{os.environ['PATH']}",
        "SEAFOAM_ARBITER": str(directory / "store"),  # the guide asks for it inside a container
        "SEAFOAM_LISTEN_PORT": "0",
    }
    command = ["env", "--default-signal=INT", "bash"]
    if host:
        only_path = {"PATH": variables["PATH"], "PYTHONUNBUFFERED": ""}
        command = host.command(f"exec {shlex.join(command)}", "root", only_path)
    with ExitStack() as stack:
        shells = (
            Process(command, own_group=True, cwd=TREE, env=variables, stderr=STDOUT)
            for _ in range(2)
        )
        yield [Terminal(stack.enter_context(shell)) for shell in shells]


def pages() -> Iterator[tuple[str, str]]:
    """Return the name and the text of each page, in the order of their links "Next"."""
    names = ["jobs.md"]
    while names:
        text = (GUIDE / names[0]).read_text(encoding="utf-8")
        yield names[0], text
        names = re.findall(r"^Next: \[.*?\]\(([\w-]+\.md)\)", text, re.MULTILINE)


def _play(terminals: Sequence[Terminal], scene: str, introduction: str) -> None:
    first, second = terminals
    for terminal, block in zip(terminals, re.findall(r"console\n([^`]*)", scene), strict=False):
        terminal.script = block.splitlines()
    first.start()
    for _ in range(2 if first.command.endswith(_TWO_LINES_ALONE) else 1):
        first.step()
    second.start()
    if "Ctrl-C in the first terminal" in introduction:
        while len(second.script) > 2:  # all but the last output and `^C`
            second.step()
        first.complete()
    second.complete()
    first.complete()


def follow(terminals: Sequence[Terminal], name: str, text: str) -> None:
    """Type the blocks of a page."""
    for found in _BLOCKS.finditer(text):
        if found["scene"]:
            introduction = text[: found.start()].rstrip().rpartition("\n\n")[2]
            _play(terminals, found["scene"], introduction)
            continue
        lines, typing = found["sh"].splitlines(), terminals
        if name == "tutorial.md":
            # cli/tests/test_tutorial.py follows the commands that build and run containers.
            lines = [line for line in lines if line.split()[0] in ("cd", "export", "unset")]
            typing = terminals[:1]
        for terminal in typing:
            terminal.script = [f"$ {line}" for line in lines]
            terminal.complete()
