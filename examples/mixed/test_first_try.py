"""Types the README and the guide on hosts that seafoam has never run on."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools"))
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "testing" / "lab"))

import reader  # the paths above make these importable
from harness import Process, hosts

README = (hosts.TREE / "README.md").read_text(encoding="utf-8")
# A block that is added to the README fails here, until a test types it.
MAKE, INSTALL, WATCH, JOB, FOR_CONTAINER = re.findall(r"```sh\n(.*?)```", README, re.DOTALL)

pytestmark = pytest.mark.skipif(bool(hosts.why_unavailable()), reason=str(hosts.why_unavailable()))


@pytest.fixture(scope="module")
def installation(tmp_path_factory: pytest.TempPathFactory) -> Path | None:
    """Type the installation into a clone, which takes minutes. Quick runs use the present build."""
    if os.environ.get("SLOW_TESTS") != "1":
        return None
    clone = tmp_path_factory.mktemp("clone")
    subprocess.run(["git", "clone", "--quiet", "--shared", hosts.TREE, clone], check=True)
    variables = {name: text for name, text in os.environ.items() if name != "PYTHONPATH"}
    subprocess.run(["bash", "-ec", INSTALL], cwd=clone, env=variables, check=True)
    return clone / "venv"


def test_the_first_commands_are_those_that_the_checks_run() -> None:
    """`make test` is running this test, and has `make demo` as a step."""
    assert [line.partition("#")[0].strip() for line in MAKE.splitlines()] == [
        "make demo",
        "make test",
    ]


@pytest.mark.parametrize("user", ["root", "app", "nobody"])
@pytest.mark.parametrize("kind", ["machine", "overlay"])
def test_the_programs_work(installation: Path | None, kind: hosts.Kind, user: str) -> None:
    """The members see each other and a crash, and the job moves."""
    with hosts.host(kind, *filter(None, [installation])) as host:

        def terminal(block: str, before: str = "") -> Process:
            activate = f"unset PYTHONPATH; . {installation}/bin/activate\n" if installation else ""
            return host.start(f"{activate}{before}exec {block}", user)

        first = terminal(WATCH)
        first.read_line("127.0.0.1:9999 alive")
        second = terminal(WATCH)
        first.read_line("127.0.0.1:10000 alive")
        second.read_line("127.0.0.1:9999 alive")
        second.kill()
        first.read_line("127.0.0.1:10000 dead")

        setting = FOR_CONTAINER if kind == "overlay" else ""
        if setting:
            terminal(JOB).read_line("SEAFOAM_ARBITER")
        first = terminal(JOB, setting)
        first.read_line("this process has the job")
        second = terminal(JOB, setting)
        second.read_line(" tick")
        first.kill()
        second.read_line("this process has the job")


def test_the_guide_needs_no_further_setting(tmp_path: Path) -> None:
    """No page leaves a record on the machine that stops another one, even at a second reading."""
    # The tutorial needs git and containers, and has its own test.
    pages = [page for page in reader.pages() if page[0] != "tutorial.md"]
    with (
        hosts.host("machine", tmp_path, hosts.TREE / "node") as host,
        reader.two_terminals(tmp_path, host) as terminals,
    ):
        for name, text in pages:
            reader.follow(terminals, name, text)
        for terminal in terminals:
            terminal.type(f"cd {hosts.TREE}")
            terminal.finish()
        reader.follow(terminals, *pages[0])
