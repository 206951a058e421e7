"""The programs of the README and the guide print what the pages show; axum's replicas meet."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.request import urlopen

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "testing" / "lab"))

from bindings import LINTING, TESTED  # the path above makes these importable
from checks.projects import LANGUAGES, TREE

from harness import Process, clean_environment, free_port

Start = Callable[[str, list[str], Path], Process]
DEADLINE_S = 60


@pytest.fixture
def start() -> Iterator[Start]:
    """Return a function that starts a member."""
    variables = clean_environment()
    variables |= {"SEAFOAM_CLUSTER_NAME": uuid.uuid4().hex, "SEAFOAM_LISTEN_PORT": "0"}

    def start_member(name: str, command: list[str], directory: Path) -> Process:
        own = {**variables, "SEAFOAM_NAME": name}
        return stack.enter_context(Process(command, cwd=directory, env=own))

    with ExitStack() as stack:
        yield start_member


def _expect(process: Process, lines: set[str]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while lines:
        lines.discard(process.read_line(within_s=deadline - time.monotonic()))


@pytest.mark.skipif(sys.platform != "linux", reason="needs stdbuf")
def test_readme(start: Start, tmp_path: Path) -> None:
    """Each program reports all members, and then the death of one."""
    members = {}
    files = {"python": "python/watch.py", "js": "node/watch.mjs", "c": "c/watch.c"}
    for language, file in files.items():
        command = LANGUAGES[language].build((TREE / "examples" / file).read_text(), tmp_path)
        members[language] = start(language, ["stdbuf", "-oL", *command], tmp_path)
    for member in members.values():
        _expect(member, {f"{name} alive" for name in members})
    members.pop("js").kill()
    for member in members.values():
        _expect(member, {"js dead"})


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU env")
@pytest.mark.parametrize("page", ["members", "broadcasts", "leader", "messages", "work", "map"])
def test_guide(page: str) -> None:
    """Adjacent `console` blocks are terminals, and each prints its lines. `^C` interrupts one."""
    text = (TREE / "docs" / "guide" / f"{page}.md").read_text()
    scenes = re.findall(r"(?:```console\n[^`]*```\s*)+", text)
    assert scenes
    for scene in scenes:
        common = {**clean_environment(), "SEAFOAM_DEFAULTS": "0.3", "SEAFOAM_ARBITER": "none"}
        common["SEAFOAM_CLUSTER_NAME"] = uuid.uuid4().hex
        ports = {port: str(free_port()) for port in ("9999", "10000", "10001")}
        with ExitStack() as stack:
            terminals: dict[Process, list[str]] = {}
            for block in re.findall(r"console\n([^`]*)", scene):
                for port, free in ports.items():
                    block = re.sub(rf"\b{port}\b", free, block)
                own = {"SEAFOAM_LISTEN_PORT": "0" if terminals else ports["9999"]}
                own |= re.findall(r"(SEAFOAM_\w+)=(\S+)", block)
                (file,) = re.findall(r"python3 (\S+)", block)
                command = ["env", "--default-signal=INT", sys.executable, "-u", file]
                process = Process(command, cwd=TREE / "examples" / "python", env=common | own)
                stack.enter_context(process)
                lines = [line for line in block.splitlines() if not line.startswith("$")]
                terminals[process] = lines
                # The next terminal starts when this one has printed what it can print alone.
                for _ in range(2 if page in ("work", "map") and len(terminals) == 1 else 1):
                    lines.remove(process.read_line())
            for process in sorted(terminals, key=lambda it: "^C" not in terminals[it]):
                _expect(process, set(terminals[process]) - {"^C"})
                if "^C" in terminals[process]:
                    process.send_signal(signal.SIGINT)


def _visit(url: str) -> str:
    with urlopen(url, timeout=DEADLINE_S) as response:
        return str(response.read().decode())


def test_axum(start: Start) -> None:
    """A replica asks the other one for its count, and leaves at SIGTERM."""
    # With the features of the tests, which an example selects, cargo reuses their engine.
    build = f"cargo build --quiet --locked {TESTED} -F axum --bin axum_service --example guides"
    subprocess.run(build.split(), cwd=TREE, env=os.environ | LINTING, check=True)
    command = [str(TREE / os.environ.get("CARGO_TARGET_DIR", "target") / "debug" / "axum_service")]
    first = start("first", command, TREE)
    assert _visit(first.read_line()) == "here: 1\n"
    url = start("second", command, TREE).read_line()
    assert _visit(url) == "here: 1\nfirst: 1\n"
    first.send_signal(signal.SIGTERM)
    assert first.wait(DEADLINE_S) == 0
    assert _visit(url) == "here: 2\n"
