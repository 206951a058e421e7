"""The check for banned texts finds them and nothing else."""

from collections.abc import Callable
from pathlib import Path

import pytest
import tidy

Repository = Callable[[dict[str, str]], Path]

# Written apart, or this file would fail the check that it tests.
HOME = "/" + "home/somebody/seafoam"
HOST = "pypi" + ".org"


@pytest.mark.parametrize(
    ("name", "text", "lines"),
    [
        ("a.md", f"x\nsee {HOME}", [2]),
        ("a.py", "C:" + "\\Users\\me", [1]),
        ("a.md", "https://a.example/" + "home/x and lib/" + "work/y", []),
        ("node/package-lock.json", f"https://{HOST}/x", [1]),
        ("Cargo.lock", "crates" + ".io-index", []),
        ("a.md", "the registry of Python", []),
        ("a.py", "def _free" + "_ports(count):", [1]),
        ("a.mjs", "async function unused" + "Port() {", [1]),
        ("a.py", "with socket() as s:\n  port = s.getsockname()[1]\nuse(port)\n", [1]),
        ("a.py", "with socket() as s:\n  port = s.getsockname()[1]\n  use(port)\n", []),
        ("cli/tests/a.py", "subprocess.Popen(words)", [1]),
    ],
)
def test_banned_texts_are_found(name: str, text: str, lines: list[int]) -> None:
    found = tidy.findings(Path(name), text)
    assert [int(each.split(":")[1]) for each in found] == lines


def test_the_command_skips_ignored_files(
    repository: Repository, capsys: pytest.CaptureFixture[str]
) -> None:
    files = {".gitignore": "/junk/\n", "junk/a.md": HOME, "a.md": "fine"}
    assert tidy.main(repository(files)) == 0
    assert tidy.main(repository({"b.md": HOME})) == 1
    assert capsys.readouterr().out.startswith("b.md:1: path of one machine: /")


def test_the_command_fails_if_there_is_no_file(repository: Repository) -> None:
    assert tidy.main(repository({})) == 1
