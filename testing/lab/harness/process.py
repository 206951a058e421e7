"""Child processes that do not outlive their test, and their output."""

import contextlib
import os
import queue
import signal
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from functools import cached_property, partial
from pathlib import Path
from subprocess import PIPE
from typing import Any

from harness.store import store_directory
from harness.waiting import LONG_S, StuckError, until

STOP_S = 15.0
SHOWN_LINES = 30


def clean_environment() -> dict[str, str]:
    """Return the environment of this process without settings for seafoam.

    The user's directory for state is a temporary one. That can be in memory, so claims and tasks
    also need `SEAFOAM_STORE_DIR`. The record of deciders is there too, instead of the machine's.
    """
    kept = {name: text for name, text in os.environ.items() if not name.startswith("SEAFOAM_")}
    return kept | {"XDG_STATE_HOME": store_directory(), "TEST_SEAFOAM_OWN_MACHINE": "1"}


def process_state(pid: int) -> str:
    """Return the state as in proc_pid_stat(5), which is "X" if the process does not exist."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
    except FileNotFoundError, ProcessLookupError:
        return "X"


def is_running(pid: int) -> bool:
    """Return false for a zombie too, which stays one in a container without an init process."""
    return process_state(pid) not in "ZX"


def _is_stopped(pid: int) -> bool:
    """Return whether no thread of a process can run. Without /proc, that is assumed."""
    try:
        threads = [int(path.name) for path in Path(f"/proc/{pid}/task").iterdir()]
    except FileNotFoundError, ProcessLookupError:
        return True
    return all(process_state(thread) in "TtZX" for thread in threads)


class Process(subprocess.Popen[str]):
    """A child that is stopped after its `with` block, and shows its output if the block fails."""

    def __init__(
        self,
        command: Sequence[str | Path],
        *,
        log: Path | None = None,
        own_group: bool = False,
        stop_signal: signal.Signals | None = None,
        **options: Any,  # noqa: ANN401 - those of Popen
    ) -> None:
        """Start it with pipes for input and output, or append output and errors to `log`.

        With `own_group`, it gets no signals of the terminal, and `close` kills its children too.
        With `stop_signal`, `close` lets it shut down for `STOP_S` before the kill.
        """
        self._log = log
        self._stop_signal = stop_signal
        self._last_lines = deque[str](maxlen=SHOWN_LINES)
        self._reader: threading.Thread | None = None
        self._killer: subprocess.Popen[bytes] | None = None
        with log.open("ab") if log else contextlib.nullcontext() as file:
            options = {"stdin": PIPE, "stdout": file or PIPE, "stderr": file, **options}
            super().__init__(command, errors="replace", start_new_session=own_group, **options)
        if own_group:
            # The test runner kills only the test's group. This input also ends if the test crashes.
            script = f"read _; kill -s KILL -- -{self.pid} 2>/dev/null"
            self._killer = subprocess.Popen(
                ["sh", "-c", script], stdin=PIPE, start_new_session=True
            )

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        """Stop the process."""
        with contextlib.closing(self):
            if failure:
                print(self.describe(), file=sys.stderr)

    def close(self) -> None:
        """Stop the process if it still runs, and wait until `follow` has delivered all lines."""
        if self._stop_signal:
            self.send_signal(signal.SIGCONT)
            self.send_signal(self._stop_signal)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.wait(STOP_S)
        self.kill()
        if self._killer and self._killer.returncode is None:
            self._killer.communicate(b"\n")
        self.wait()
        for pipe in filter(None, (self.stdin, self.stderr, None if self._reader else self.stdout)):
            with contextlib.suppress(BrokenPipeError):
                pipe.close()
        if self._reader:
            self._reader.join(LONG_S)

    def send_signal(self, sig: int) -> None:
        """Send a signal. After SIGSTOP, wait until the process has stopped.

        On a busy machine, its other threads keep responding until one has received that signal.
        """
        super().send_signal(sig)
        if sys.platform != "win32" and sig == signal.SIGSTOP and self.returncode is None:
            until(f"process {self.pid} stops", lambda: _is_stopped(self.pid))

    def output(self) -> str:
        """Return the whole log, or without a log the last lines that were read."""
        return self._log.read_text(errors="replace") if self._log else "".join(self._last_lines)

    def describe(self) -> str:
        """Return the command, its exit code and the end of its output."""
        title = f"--- {self.args!r:.300}, exit code {self.poll()}"
        return "\n".join([title, *self.output().splitlines()[-SHOWN_LINES:]])

    def write_line(self, line: str) -> None:
        """Send a line to the input."""
        assert self.stdin
        self.stdin.write(f"{line}\n")
        self.stdin.flush()

    def read_line(self, containing: str = "", within_s: float = LONG_S) -> str:
        """Return the next line of the output that contains a text."""
        return self._lines.next(containing, within_s)[1]

    @cached_property
    def _lines(self) -> Lines:
        return Lines([self])

    def follow(
        self, on_line: Callable[[str], object], on_end: Callable[[], object] = lambda: None
    ) -> None:
        """Deliver each line of the output on another thread, without its line end."""

        def read() -> None:
            assert self.stdout
            with self.stdout as lines:
                for line in lines:
                    self._last_lines.append(line)
                    if line.endswith("\n"):  # a kill can cut the last line short
                        on_line(line[:-1])
            on_end()

        assert not self._reader, "the output has a reader already"
        self._reader = threading.Thread(target=read, daemon=True)
        self._reader.start()


class Lines:
    """The output of several processes, in the order of its arrival."""

    def __init__(self, processes: Sequence[Process]) -> None:
        """Become the only reader of these processes."""
        self.processes = processes
        self._open = set(processes)
        self._queue = queue.Queue[tuple[Process, str | None]]()
        for process in processes:
            process.follow(partial(self._put, process), partial(self._put, process, None))

    def _put(self, process: Process, line: str | None) -> None:
        self._queue.put((process, line))

    def next(self, containing: str = "", within_s: float = LONG_S) -> tuple[Process, str]:
        """Return the next line that contains a text, with its process. Drop the lines before it."""
        deadline = time.monotonic() + within_s
        with contextlib.suppress(queue.Empty):
            while self._open and (remaining_s := deadline - time.monotonic()) > 0:
                process, line = self._queue.get(timeout=remaining_s)
                if line is None:
                    self._open.remove(process)
                elif containing in line:
                    return process, line
        when = f"within {within_s:.0f} s" if self._open else "before the end of the output"
        outputs = "\n".join(process.describe() for process in self.processes)
        raise StuckError(f"not {when}: a line with {containing!r}\n{outputs}")
