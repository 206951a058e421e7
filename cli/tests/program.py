"""Starts the real program."""

import base64
import hashlib
import os
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path

from harness import LONG_S, Process, clean_environment

TOP = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("CARGO_TARGET_DIR", TOP / "target")) / "debug" / "seafoam"
_key_ids: set[bytes] = set()

# Under nohup or in a shell's background job, child processes would inherit that these are ignored.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGINT, signal.default_int_handler)


def environment(**more: str) -> dict[str, str]:
    """Return the environment without configuration of the machine.

    The tests can run in a container, where a node on loopback leads only if `arbiter` is set.
    """
    own = ("NO_COLOR", "COLUMNS", "LINES")
    kept = {name: text for name, text in clean_environment().items() if name not in own}
    return {**kept, "SEAFOAM_MULTICAST_ENABLED": "false", "SEAFOAM_ARBITER": "none", **more}


def without_arbiter(env: Mapping[str, str]) -> dict[str, str]:
    """Return an environment in which the variable of `arbiter` is not set."""
    return {name: text for name, text in env.items() if name != "SEAFOAM_ARBITER"}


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


def errors_of(result: tuple[int, str, str], code: int) -> str:
    """Return the errors of a run that must have ended with this exit code."""
    assert result[0] == code, result
    return result[2]


def running(*words: str, log: Path, env: Mapping[str, str] | None = None) -> Process:
    """Run the program during a block; what it writes goes to `log`."""
    env = env or environment()
    return Process(
        [PROGRAM, *words], log=log, stop_signal=signal.SIGTERM, stdin=subprocess.DEVNULL, env=env
    )


def new_key() -> str:
    """Generate a key with a new id. Ids have 16 bits, and a key list rejects two equal ones."""
    while True:
        key = run("keys", "generate")[1].strip()
        key_id = hashlib.sha256(base64.b64decode(key)).digest()[:2]
        if key_id not in _key_ids:
            _key_ids.add(key_id)
            return key
