"""Starts the real program, and waits for what it does."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import TypeVar

TOP = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("CARGO_TARGET_DIR", TOP / "target")) / "debug" / "seafoam"
# Even a loaded machine is faster.
LONG_S = 60.0

T = TypeVar("T")

# Under nohup or in a shell's background job, child processes would inherit that these are ignored.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGINT, signal.default_int_handler)


def environment(**more: str) -> dict[str, str]:
    """Return the environment without configuration of the machine."""
    own = ("SEAFOAM_", "NO_COLOR", "COLUMNS", "LINES")
    kept = {name: text for name, text in os.environ.items() if not name.startswith(own)}
    return {**kept, "SEAFOAM_MULTICAST_ENABLED": "false", **more}


def until(what: str, holds: Callable[[], T], within_s: float = LONG_S) -> T:
    """Wait until a function returns something true, and return that."""
    deadline = time.monotonic() + within_s
    while not (result := holds()):
        assert time.monotonic() < deadline, f"not within {within_s} s: {what}"
        time.sleep(0.005)
    return result


def is_running(pid: int) -> bool:
    """Return whether a process exists and is no zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def run(*words: str, stdin: str = "", env: Mapping[str, str] | None = None) -> tuple[int, str, str]:
    """Run the program to its end; return exit code, output and errors."""
    done = subprocess.run(
        [PROGRAM, *words],
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=LONG_S,
        env=env or environment(),
    )
    return done.returncode, done.stdout, done.stderr


@contextlib.contextmanager
def running(
    *words: str, log: Path, env: Mapping[str, str] | None = None
) -> Iterator[subprocess.Popen[bytes]]:
    """Run the program during a block; what it writes goes to `log`."""
    with log.open("ab") as out:
        process = subprocess.Popen(
            [PROGRAM, *words],
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=subprocess.STDOUT,
            env=env or environment(),
        )
    try:
        yield process
    except AssertionError as error:
        last_lines = "\n".join(log.read_text(errors="replace").splitlines()[-3:])
        raise AssertionError(f"{error}\n{log.name}, exit {process.poll()}: {last_lines}") from error
    finally:
        process.terminate()
        try:
            process.wait(15)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
