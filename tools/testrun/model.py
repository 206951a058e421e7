"""What a step is, and what running it gave."""

import enum
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

import jdk

from testrun.counts import Counts, Reader, cargo

MINUTE = 60.0

# Values of `Step.part` that name no part.
EACH_PUSH = ""
ON_DEMAND = "-"
"""A step that runs only if a chosen step uses it, or `make check` chooses it."""
COMPUTING = ("simulations", "compilers")
"""The lanes of the parts that have no time limits. They use the time for which the others wait."""
QUIET = "quiet"
"""The lane that starts when all others have ended, apart from `COMPUTING`."""


class Tier(enum.Enum):
    """Which command runs a part."""

    RELEASE = "release"
    """`make release-check`, after the steps of `make test`. Its seeds are fixed."""
    NIGHTLY = "nightly"
    """`make nightly`, which explores and gates nothing."""
    WEEKLY = "weekly"
    """`make weekly`: the same for parts that take long and rarely find something."""


class Outcome(enum.Enum):
    """How a step ended."""

    PASSED = "pass"
    FAILED = "FAIL"
    SKIPPED = "skip"


@dataclass(frozen=True)
class Need:
    """Something a machine may lack without the project being at fault."""

    reason: str
    met: Callable[[Mapping[str, str]], bool]


ROOT = Need("needs root", lambda _env: os.geteuid() == 0)
LINUX = Need("needs Linux", lambda _env: sys.platform == "linux")


def tool(name: str) -> Need:
    """Need a program on the search path of the steps."""
    return Need(
        f"{name} is not installed",
        lambda env: shutil.which(name, path=env.get("PATH")) is not None,
    )


def go_since(minor: int) -> Need:
    """Need Go 1.`minor` or later: distributions carry ones that are older by years."""

    def met(env: Mapping[str, str]) -> bool:
        program = shutil.which("go", path=env.get("PATH"))
        if program is None:
            return False
        asked = [program, "env", "GOVERSION"]
        answer = subprocess.run(asked, capture_output=True, text=True, check=False, env=dict(env))
        found = re.match(r"go1\.(\d+)", answer.stdout)
        return found is not None and int(found[1]) >= minor

    return Need(f"go 1.{minor} is not installed", met)


def rust_target(triple: str) -> Need:
    """Need the standard library of Rust for another platform."""

    def met(env: Mapping[str, str]) -> bool:
        asked = ["rustc", "--print", "target-libdir", "--target", triple]
        answer = subprocess.run(asked, capture_output=True, text=True, check=False, env=dict(env))
        return answer.returncode == 0 and Path(answer.stdout.strip()).is_dir()

    return Need(f"`rustup target add {triple}` has not run", met)


def java() -> Need:
    """Need a JDK for the Java binding."""
    return Need(f"no JDK {jdk.OLDEST} or later is installed", lambda env: jdk.find(env) is not None)


@dataclass(frozen=True)
class Step:
    """One command of the test run, and how to judge it."""

    name: str
    room: str
    command: str
    """Words as a shell separates them. No shell runs them.

    In an exploration, `{seed}` here or in `env` stands for the seed of the run, and `{seeds:N}` for
    the range of N seeds that begins with it."""
    reads: Reader = None
    covers: tuple[str, ...] = ()
    """Patterns of the files that can change the result. `*` also matches a slash."""
    after: tuple[str, ...] = ()
    """Names of the earlier steps whose products this one uses."""
    lane: str = ""
    """The steps of a lane run in turn, and the lanes run side by side."""
    needs: tuple[Need, ...] = ()
    """What the machine may lack. The step is then skipped."""
    env: Mapping[str, str] = field(default_factory=dict)
    silence_s: float = 30 * MINUTE
    """The step fails after this time without output, which counts less on a busy machine."""
    part: str = EACH_PUSH
    """The part that runs the step, with SLOW_TESTS=1 and optimised bindings."""
    tier: Tier = Tier.NIGHTLY
    """The tier of that part."""
    ignores: tuple[str, ...] = ()
    """Patterns of the files that the step is known not to read. Any other file voids its pass."""

    @property
    def is_slow(self) -> bool:
        """Whether the step belongs to a part."""
        return self.part not in (EACH_PUSH, ON_DEMAND)

    def with_seed(self, seed: int) -> Step:
        """Return the step with numbers in the place of `{seed}` and `{seeds:N}`."""

        def filled(text: str) -> str:
            text = text.replace("{seed}", str(seed))
            return re.sub(r"\{seeds:(\d+)\}", lambda it: f"{seed}..{seed + int(it[1])}", text)

        env = {name: filled(value) for name, value in self.env.items()}
        return replace(self, command=filled(self.command), env=env)

    @property
    def niceness(self) -> int:
        """How far the step lowers its priority, to let tests with time limits go first."""
        if self.lane in COMPUTING:
            # The packages take longest, and often use only one core, so they must not come last.
            return 10 if self.lane == "compilers" else 15
        # At 5, a busy neighbour gets three times as much processor time, and does not starve it.
        return 5 if self.room == "lint" or (self.room == "unit" and self.reads is cargo) else 0

    @property
    def label(self) -> str:
        """Name that `--only` is matched against."""
        return f"{self.room}/{self.name}"

    @property
    def log_name(self) -> str:
        """File name of its log."""
        kept = "".join(c if c.isalnum() else "-" for c in self.label.lower())
        return f"{kept}.log"

    @property
    def notes_name(self) -> str:
        """File name of the notes that its tests write."""
        return f"{self.log_name.removesuffix('.log')}.notes"

    @property
    def first_log_name(self) -> str:
        """File name of the log of the first try, if flaky tests failed in it."""
        return f"first-{self.log_name}"


@dataclass(frozen=True)
class Result:
    """What came of one step."""

    step: Step
    outcome: Outcome
    counts: Counts
    seconds: float = 0.0
    reason: str = ""
    flaky: tuple[str, ...] = ()
    """The tests that failed in the first try and ran once more."""
    retries: tuple[str, ...] = ()
    """The retries that tests made themselves, each with the test and the reason."""
    skips: Mapping[str, int] = field(default_factory=dict)
    """The number of skipped tests for each reason."""
    processor_s: float = 0.0
    stalled: bool = False
