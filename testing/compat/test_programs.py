"""The programs that the last release has documented work with today's build.

The release's own runners start them, in a copy of its files in which the product is today's.
"""

import json
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from harness import clean_environment
from releases import CURRENT_BUILD, LAST, TREE

pytestmark = pytest.mark.timeout(900)

# What an application gets from today's tree, and the installed tools.
CURRENT = ("include", "go", "java", "py/python", "package.json", ".venv", ".tools")
LIBRARIES = ("libseafoam.so", "libseafoam.a", "seafoam", "crates.json", "deps")

# The commands of the release that run its programs, and fail unless these behave as documented.
RUNNERS = {
    "pages": "python3 tools/checks/programs.py $(find README.md docs/guide docs/reference"
    " py/README.md node/README.md -name '*.md')",
    "output of the guide": "pytest examples/mixed/test_pages.py -k 'not (axum or table)'",
    **{
        target: f"make -C examples {target}"
        for target in ("hello", "guides", "sharing", "sharded_cache")
    },
    **{
        f"three nodes in {language}": f"make -C examples three_nodes-{language}"
        for language in ("rust", "c", "cpp", "python", "node", "go", "java")
    },
    "event loops in c": "make -C examples/c loops",
    "examples in python": "pytest py/tests/test_examples.py",
    "recipes in python": "pytest py/frameworks/test_recipes.py",
    "tests in python": "pytest examples/python",
    "examples in node": "node --test node/test/example.test.mjs node/test/recipes.test.mjs",
    "tests in node": "node --test examples/node/replicas.test.mjs",
    "tests in go": "cd examples/go && go test -count=1 ./...",
}

# The upgrade steps that the programs need, as a replacement for each file.
UPGRADE: dict[str, tuple[str, str]] = {}


def run(tree: Path, line: str) -> None:
    """Run a line of shell at the top of the copy."""
    libraries = tree / "target" / CURRENT_BUILD.name
    env = clean_environment() | {
        "XDG_STATE_HOME": tempfile.mkdtemp(dir=tree.parent),
        "BUILT": "1",
        "SLOW_TESTS": "1",
        "PROFILE": CURRENT_BUILD.name,
        "CARGO_TARGET_DIR": str(tree / "target"),
        "PYTHONPATH": str(TREE / "py" / "python"),
        "LD_LIBRARY_PATH": str(libraries),
        "GOTOOLCHAIN": "local",
        "GOWORK": "off",
    }
    subprocess.run(["sh", "-ec", line], cwd=tree, env=env, check=True)


def link(source: Path, place: Path) -> None:
    """Replace a file or directory of the copy with a link."""
    if place.is_dir():
        shutil.rmtree(place)
    place.unlink(missing_ok=True)
    place.symlink_to(source)


@pytest.fixture(scope="module")
def tree(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the copy. It has no build of the release, so its programs can only use today's."""
    copy = tmp_path_factory.mktemp("programs")
    shutil.copytree(LAST.tree(), copy, symlinks=True, dirs_exist_ok=True)
    for name in CURRENT:
        link(TREE / name, copy / name)
    for entry in (TREE / "node").iterdir():
        if entry.name not in ("test", "README.md"):
            link(entry, copy / "node" / entry.name)
    for name, (old, new) in UPGRADE.items():
        text = (copy / name).read_text()
        assert old in text, name
        (copy / name).write_text(text.replace(old, new))
    libraries = copy / "target" / CURRENT_BUILD.name
    libraries.mkdir(parents=True)
    for name in LIBRARIES:
        link(CURRENT_BUILD / name, libraries / name)
    link(CURRENT_BUILD / "libseafoam.so", libraries / "libseafoam.so.0")
    run(copy, "git init --quiet")  # the guide asks git for the top directory
    run(copy, "make -C java jar")
    run(copy, "for module in examples/go testing/agents/go; do go -C $module mod tidy; done")
    compile_rust(copy / "examples" / "rust" / "src", libraries)
    return copy


def compile_rust(sources: Path, libraries: Path) -> None:
    """Compile the examples with today's crates. Cargo would compile the engine again."""
    built = json.loads((libraries / "crates.json").read_text())
    rustc = ["rustc", "--edition=2024", f"-Ldependency={libraries}/deps", f"--out-dir={libraries}"]
    rustc += [f"--extern={name}={built[name]}" for name in ("seafoam", "futures")]
    for name in ("hello", "three_nodes", "share_work", "greet_group"):
        subprocess.run([*rustc, sources / f"{name}.rs"], check=True)
    subprocess.run([*rustc, "--crate-type=lib", sources / "guides.rs"], check=True)


@pytest.mark.parametrize("name", RUNNERS)
def test_documented_programs_work(tree: Path, name: str) -> None:
    run(tree, RUNNERS[name])


def test_the_library_exports_each_function_of_the_released_header() -> None:
    """`ffi-c/abi/check.sh` compares only the headers."""
    header = (LAST.tree() / "include" / "seafoam.h").read_text()
    declared = set(re.findall(r"(?m)^\w[\w *]*\b(seafoam_\w+)\(", header))
    words = ["nm", "--dynamic", "--defined-only", CURRENT_BUILD / "libseafoam.so"]
    exported = set(subprocess.check_output(words, text=True).split())
    assert "seafoam_cluster_start" in declared
    assert declared - exported == set()
