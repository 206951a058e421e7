"""`make names`, on a copy of the tree."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from sources import Tree

TREE = Path(__file__).resolve().parents[2]
SCRIPT = Path("tools", "packaging", "apply_names.py")
CHOSEN = """\
[names]
repository = https://example.org/team/foam
developer = Example & Söhne
python = Example.Foam
npm = @example/foam
npm_scope = "@example"  # quotes and comments are accepted
crate = example-foam
maven_group = org.example
go = example.org/team/foam
"""


def run(tree: Path, names: str | bytes, *options: str) -> tuple[int, str]:
    (tree / "distribution.ini").write_bytes(names.encode() if isinstance(names, str) else names)
    words = [sys.executable, "-B", str(tree / SCRIPT), *options]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def contents(tree: Path) -> dict[str, bytes]:
    files = (path for path in tree.rglob("*") if path.is_file() and path.suffix != ".ini")
    return {path.relative_to(tree).as_posix(): path.read_bytes() for path in files}


@pytest.fixture(scope="module")
def copy(tmp_path_factory: pytest.TempPathFactory) -> Path:
    top = tmp_path_factory.mktemp("tree")
    for path in Tree(TREE).files:
        (top / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(TREE / path, top / path)
    return top


@pytest.fixture
def tree(copy: Path) -> Path:
    """The copy, with placeholders for all names."""
    assert run(copy, "[names]\n")[0] == 0
    return copy


def test_the_sources_agree_with_the_file() -> None:
    words = [sys.executable, str(TREE / SCRIPT), "--check-release"]
    said = subprocess.run(words, capture_output=True, text=True, check=False).stderr
    assert not said or said.startswith("names: not chosen yet"), said


def test_names_are_applied_everywhere_and_can_change_again(tree: Path) -> None:
    before = contents(tree)
    assert run(tree, CHOSEN, "--check-release")[1].endswith("Run `make names`.\n")
    assert run(tree, CHOSEN)[0] == 0
    assert run(tree, CHOSEN, "--check-release") == (0, "")
    after = contents(tree)
    old = [b"seafoam.internal/", b"repository.invalid", b"git+URL"]
    old += [b"@seafoam/linux", b"@seafoam/$", b"@seafoam\\", b"'@seafoam'"]
    left = {name for name, content in after.items() if any(each in content for each in old)}
    assert {name for name in left if not name.startswith("testing/compat/")} <= {
        "CHANGELOG.md",
        "tools/packaging/README.md",
        "tools/packaging/builder/names.py",
        "tools/tests/test_distribution.py",
    }
    assert b"\nmodule example.org/team/foam\n" in after["go/go.mod"]
    assert b'\nname = "Example.Foam"\n' in after["py/pyproject.toml"]
    assert b"require('@example/win32-x64')" in after["node/native.js"]
    assert b"`org.example:seafoam:VERSION`" in after["docs/reference/java.md"]
    manual = b"".join(after[name] for name in after if name.startswith(("docs/", "examples/")))
    assert set(re.findall(rb"--find-links \S+ (\S+)", manual)) == {b"Example.Foam"}
    # Import names stay.
    assert b'module-name = "seafoam._native"' in after["py/pyproject.toml"]
    assert json.loads(after["package.json"])["name"] == "seafoam"
    assert after["core/Cargo.toml"] == before["core/Cargo.toml"]

    # The Go path is a part of the repository's URL, which must not change with it.
    assert run(tree, CHOSEN.replace("go = example.org/team", "go = example.org/other"))[0] == 0
    assert (tree / "Cargo.toml").read_bytes() == after["Cargo.toml"]
    assert run(tree, "[names]\n")[0] == 0
    assert contents(tree) == before


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_release_needs_every_name(tree: Path, encoding: str) -> None:
    partly = "[names]\r\ndeveloper = Söhne\r\nnpm = seafoam\r\ngo =\r\n".encode(encoding)
    lacking = "repository, python, npm_scope, crate, maven_group, go"
    said = f"names: not chosen yet in distribution.ini: {lacking}\n"
    assert run(tree, partly, "--check-release") == (1, said)


def test_wrong_values_change_nothing(tree: Path) -> None:
    before = contents(tree)
    for right, wrong, message in (
        ("Example.Foam", "Seafoam", "python is 'Seafoam'. Accepted is letters"),
        ("https://example.org/team/foam", "https://example.org/foam.git", "without a final"),
        ('"@example"', "example", "npm_scope is 'example'"),
        ("org.example", "seafoam", "a reversed domain name"),
        ("go = example.org/team/foam", "go = foam", "go is 'foam'"),
        ("crate =", "crates =", "no key crates. Accepted are: repository,"),
        ("[names]", "[name]", "Accepted is: [names]"),
        ("crate =", "go =", "already exists"),
    ):
        status, said = run(tree, CHOSEN.replace(right, wrong))
        assert (status, message in said) == (1, True), said
    assert contents(tree) == before
