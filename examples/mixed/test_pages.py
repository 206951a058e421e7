"""The programs of the README and the guide print what the pages show; axum's replicas meet."""

import os
import re
import signal
import subprocess
import sys
import textwrap
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest
from seafoam.blocking import Cluster

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "testing" / "lab"))

from bindings import LINTING, TESTED  # the path above makes these importable
from checks.projects import LANGUAGES, TREE

import reader
from harness import Process, clean_environment, free_port

Start = Callable[[str, list[str], Path], Process]
DEADLINE_S = 60


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Return a function that starts a member."""
    variables = clean_environment()
    variables |= {"SEAFOAM_CLUSTER_NAME": uuid.uuid4().hex, "SEAFOAM_LISTEN_PORT": "0"}
    variables["SEAFOAM_ARBITER"] = str(tmp_path / "store")  # as the README does in a container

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


def test_readme_job(start: Start) -> None:
    """One process has the job and sends messages. After its crash, the other one has the job."""
    command = [sys.executable, "-u", "ticker.py"]
    first = start("first", command, TREE / "examples" / "python")
    _expect(first, {"this process has the job"})
    second = start("second", command, TREE / "examples" / "python")
    assert second.read_line() == "first tick"
    first.kill()
    _expect(second, {"this process has the job"})


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU env")
def test_guide(tmp_path: Path) -> None:
    """The whole guide works if a reader types it in order, into one pair of terminals."""
    with reader.two_terminals(tmp_path) as terminals:
        pages = dict(reader.pages())
        for name, text in pages.items():
            print(name)
            reader.follow(terminals, name, text)
    assert set(pages) == {path.name for path in reader.GUIDE.iterdir()}


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU env")
def test_guide_control(tmp_path: Path) -> None:
    """The reader notices a variable that an earlier page has left set."""
    pages = dict(reader.pages())
    with reader.two_terminals(tmp_path) as terminals:
        reader.follow(terminals, "jobs.md", pages["jobs.md"])
        reader.follow(terminals, "control", "```sh\nexport SEAFOAM_PEERS_ENABLED=false\n```")
        with pytest.raises(AssertionError, match="Traceback"):
            reader.follow(terminals, "messages.md", pages["messages.md"])


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU env")
def test_guide_handles_a_ctrl_c_that_interrupts_no_wait(tmp_path: Path) -> None:
    """A signal to another thread is like one that arrives just before the event loop waits."""
    program = """
        import asyncio, contextlib, signal, sys, threading

        def interrupt():
            has_begun.wait()
            signal.raise_signal(signal.SIGINT)

        async def main():
            has_begun.set()
            await asyncio.Event().wait()

        sys.setswitchinterval(1000)  # the thread continues only when the loop waits
        has_begun = threading.Event()
        threading.Thread(target=interrupt).start()
        with contextlib.suppress(KeyboardInterrupt):
            asyncio.run(main())
    """
    (tmp_path / "waits.py").write_text(textwrap.dedent(program))
    with reader.two_terminals(tmp_path) as (terminal, _):
        terminal.type(f"python3 {tmp_path}/waits.py")
        terminal.finish()


def test_guide_settings_have_the_defaults_of_the_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """The reference shows the values of a node with a name, a key and a seed."""
    for variable in os.environ.keys() - clean_environment().keys():
        monkeypatch.delenv(variable)
    given: dict[str, Any] = {
        "cluster_name": uuid.uuid4().hex,
        "name": "a",
        "keys": "ab" * 32,
        "listen_port": 0,
        "initial_hosts": [f"127.0.0.1:{free_port()}"],
    }
    page = (TREE / "docs" / "reference" / "configuration.md").read_text(encoding="utf-8")
    tables = "".join(re.findall(r"<!-- table: .*?<!-- end -->", page, re.DOTALL))
    shown = dict(re.findall(r"^\| `(\w+)`†? \| (`.*?) \|", tables, re.MULTILINE))
    assert "wait_for_name" in shown
    with Cluster(**given) as cluster:
        for name in shown.keys() - given.keys():
            value = cluster.get(name)
            assert not value or f"`{value}`" in shown[name], name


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
