"""Tests of the bindings that `make packages TRY=suites` leaves out, with the reason for each.

Tests that find out by themselves that they cannot run are not here: they say why when they skip.
"""

import re
from dataclasses import dataclass
from typing import Literal

from builder.platforms import Platform, own

Where = Literal["emulated", "musl", "windows"]


@dataclass(frozen=True)
class LeftOut:
    """One test, or all of a file."""

    language: str
    tests: str
    """`FILE`, or one test: `FILE::NAME` for Python, `FILE: BEGINNING OF THE TITLE` for Node."""
    reason: str
    where: tuple[Where, ...] = ()
    """The kinds of platforms that cannot run them. Without any, no platform can."""

    @property
    def file(self) -> str:
        """The name of the file."""
        return self.tests.partition(":")[0]

    @property
    def test(self) -> str:
        """The name or the title of the test, or nothing for all of the file."""
        return self.tests.partition(":")[2].removeprefix(":").strip()


LEFT_OUT: tuple[LeftOut, ...] = (
    LeftOut("python", "test_wheel.py", "installs a wheel itself"),
    LeftOut("python", "test_examples.py", "starts services on Unix sockets", ("windows",)),
    LeftOut("python", "test_process.py", "needs fork and signals", ("windows",)),
    LeftOut("python", "test_uvloop.py", "uvloop does not exist for Windows", ("windows",)),
    LeftOut(
        "python",
        "test_lifecycle.py::test_cycles_leave_nothing_behind",
        "the memory of the emulator grows too",
        ("emulated",),
    ),
    LeftOut("node", "package.test.mjs", "packs packages of its own"),
    LeftOut(
        "node",
        "loader.test.mjs: the real addon beside newer JavaScript does not load",
        "needs the addon in the source tree",
    ),
    LeftOut(
        "node",
        "loader.test.mjs: a map adapter works with a cluster from another copy",
        "needs the addon in the source tree",
    ),
    LeftOut(
        "node",
        "lifecycle.test.mjs: 200 starts and closes",
        "reads /proc",
        ("windows",),
    ),
    LeftOut(
        "node",
        "lifecycle.test.mjs: 200 starts and closes",
        "the emulator and the allocator of musl take memory in larger steps",
        ("emulated", "musl"),
    ),
    LeftOut(
        "node",
        "loader.test.mjs: both ways to detect the C library agree",
        "reads the interpreter, which is started by a script there",
        ("emulated", "musl"),
    ),
    LeftOut("node", "loader.test.mjs: the loader names the package", "reads the source tree"),
    LeftOut("node", "socketio.test.mjs", "needs packages of Socket.IO"),
    LeftOut("node", "recipes.test.mjs", "needs the packages that the recipes use"),
    LeftOut("node", "docs.test.mjs", "needs the compiler of TypeScript"),
    LeftOut("node", "example.test.mjs", "needs packages of Socket.IO"),
)

# How a test of Node fails that publishes events without a network. Only addons for tests can do
# that, not those of packages.
NO_DOOR = re.compile(r"native\.(benchPublish|Flood|sampleEvents) is not a ")
WITHOUT_DOOR = "needs an addon that publishes events without a network, as packages have none"


def of(platform: Platform, language: str) -> list[LeftOut]:
    """Return what is left out for a platform."""
    kinds: dict[Where, bool] = {
        "emulated": platform.arm64 != own().arm64,
        "musl": platform.musl,
        "windows": platform.system == "windows",
    }
    # What the tests of Python leave out, those of free-threaded Python leave out too.
    listed = [each for each in LEFT_OUT if language.endswith(each.language)]
    return [each for each in listed if not each.where or any(kinds[kind] for kind in each.where)]
