"""Running other programs, with their output in a log file."""

import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from builder.problem import ProblemError
from builder.tree import BUILT

# Lines of a failed program's output that are shown.
_TAIL_LINES = 25


def log_file(name: str) -> Path:
    """Return the place for the output of a step."""
    path = BUILT / "logs" / f"{name}.log"
    path.parent.mkdir(parents=True, exist_ok=True)
    return path


def failure(command: Sequence[str], log: Path) -> ProblemError:
    """Return an error that shows the end of the output."""
    lines = log.read_text(errors="replace").splitlines()[-_TAIL_LINES:]
    shown = "\n".join(f"    {line}" for line in lines)
    return ProblemError(f"`{' '.join(command[:6])}` failed:\n{shown}\nAll of its output: {log}")


def run(
    command: Sequence[str],
    *,
    log: Path,
    cwd: Path | None = None,
    environment: Mapping[str, str] | None = None,
    timeout_s: float | None = None,
) -> None:
    """Run a program to its end, and raise `ProblemError` if it fails."""
    with log.open("a") as output:
        print(f"$ {' '.join(command)}", file=output, flush=True)
        try:
            done = subprocess.run(
                command,
                cwd=cwd,
                env={**os.environ, **(environment or {})},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                timeout=timeout_s,
                check=False,
            )
        except subprocess.TimeoutExpired:
            print(f"ended after {timeout_s} s", file=output, flush=True)
            raise failure(command, log) from None
    if done.returncode != 0:
        raise failure(command, log)


def output(command: Sequence[str], *, cwd: Path | None = None) -> str:
    """Return what a program prints, and raise `ProblemError` if it fails."""
    done = subprocess.run(
        command, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        raise ProblemError(f"`{' '.join(command[:6])}` failed:\n{done.stderr.strip()}")
    return done.stdout


def replace_folder(new: Path, folder: Path) -> None:
    """Put a complete new folder in the place of the old one."""
    shutil.rmtree(folder, ignore_errors=True)
    new.rename(folder)
