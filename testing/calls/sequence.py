"""Starts the program of one seeded sequence, and passes its output to the judge."""

import os
import random
import signal
import subprocess
import sys
import time
import uuid
from dataclasses import dataclass
from pathlib import Path

from judge import Judge

from harness import Process, clean_environment, free_port, store_directory

TOP = Path(__file__).resolve().parents[2]
PROGRAMS = Path(__file__).resolve().parent / "tests"

FORMS = ("asyncio", "threads", "node", "c")
DECIDERS = ("machine", "voter", "in-process")
ENDINGS = ("close", "return", "close", "sigint")


@dataclass(frozen=True)
class Sequence:
    """What one process does. The seed fixes the choices of each caller, but not the timing."""

    form: str
    seed: int
    decider: str
    """One of `DECIDERS`, or the URL of a database."""
    ending: str
    """With `close`, everything is closed and counted. Otherwise the process exits amid calls."""
    steps: int = 150
    """Number of calls of each of the four callers."""
    cycles: int = 0
    """Number of nodes that are started, used and closed, one after another."""
    skip: str = ""
    """Names of calls to leave out, separated by commas."""
    is_control: bool = False
    """Whether the program leaks a lock and a descriptor, and delays a `close`."""

    @classmethod
    def of_seed(cls, form: str, seed: int) -> Sequence:
        """Choose the settings. Any 12 consecutive seeds have all combinations."""
        return cls(form, seed, DECIDERS[seed % 3], ENDINGS[seed % 4])

    def environment(self) -> dict[str, str]:
        """Return the settings of all nodes, and the options of the program."""
        observer_port = free_port()
        observer = f"127.0.0.1:{observer_port}"
        # Without multicast and with a name of its own, a cluster needs no network namespace.
        settings = {
            "CLUSTER_NAME": f"calls-{uuid.uuid4().hex[:12]}",
            "LISTEN_IP": "127.0.0.1",
            "MULTICAST_ENABLED": "false",
            "STORE_DIR": store_directory(),
            "WORK_TIMEOUT_MILLIS": "2000",
        }
        if self.decider == "machine":
            settings |= {"ARBITER": "none", "INITIAL_HOSTS": observer}
        elif self.decider == "voter":
            settings["LIGHTHOUSES"] = f"observer={observer}"
        else:
            settings["ARBITER"] = self.decider
        options = {
            "FORM": self.form,
            "SEED": self.seed,
            "STEPS": self.steps,
            "CYCLES": self.cycles,
            "SKIP": self.skip,
            "ENDING": self.ending,
            "EXIT_AFTER_MILLIS": int(random.Random(self.seed).uniform(10, 50) * self.steps),
            "CONTROL": int(self.is_control),
            # Time for a lock or a descriptor to be released. A control waits for all of it.
            "PATIENCE_MILLIS": 500 if self.is_control else 25_000,
            "OBSERVER_PORT": observer_port,
        }
        return {
            **clean_environment(),
            **{f"SEAFOAM_{name}": value for name, value in settings.items()},
            **{f"CALLS_{name}": str(value) for name, value in options.items()},
        }


def command_for(form: str, directory: Path, *, sanitize: bool = False) -> list[str]:
    """Return the command of a form's program. The one in C is compiled into `directory`."""
    if form == "node":
        return ["node", "--expose-gc", str(PROGRAMS / "node/main.mjs")]
    if form != "c":
        return [sys.executable, "-B", str(PROGRAMS / "python/main.py")]
    program = directory / ("calls-sanitized" if sanitize else "calls")
    make = ["make", "-s", "-C", str(PROGRAMS / "c"), f"OUT={directory}", str(program)]
    subprocess.run(make, check=True, env={"PROFILE": "debug", **os.environ})
    return [str(program)]


def play(sequence: Sequence, command: list[str], log: Path) -> Judge:
    """Run the program until it exits or hangs. Its output replaces `log`."""
    log.write_text("")
    judge = Judge(time.monotonic())
    with (
        Process(command, log=log, env=sequence.environment()) as program,
        log.open(errors="replace") as output,
    ):
        incomplete = ""
        while True:
            code = program.poll()
            *lines, incomplete = (incomplete + output.read()).split("\n")
            for line in lines:
                judge.read(line, time.monotonic())
            if code is not None:
                judge.exited(code)
                return judge
            if overdue := judge.overdue(time.monotonic()):
                judge.violations.append(f"hang: {overdue}")
                if sequence.form in ("asyncio", "threads"):
                    program.send_signal(signal.SIGUSR1)  # prints the stacks
                    time.sleep(1)
                return judge
            time.sleep(0.1)
