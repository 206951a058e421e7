"""Turns a pasted program into a reader's project: one file in an empty folder, beside the package.

The packages are those that `make build` has built. Each function returns the command that runs the
program in its folder.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import bindings
import jdk

TREE = Path(__file__).resolve().parents[2]
LIBRARIES = bindings.directory()
_JAVA = str((jdk.find(os.environ) or jdk.OWN) / "bin" / "java")


class BuildError(Exception):
    """A program cannot be built; the text is the output of the tool."""


def _run(folder: Path, *command: str, **variables: str) -> str:
    done = subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, **variables},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        raise BuildError(f"`{' '.join(command)}` failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def has_tests(code: str) -> bool:
    """Return whether a Python program is one for pytest."""
    return re.search(r"^(async )?def test_", code, re.MULTILINE) is not None


def _python(code: str, folder: Path) -> list[str]:
    (folder / "main.py").write_text(code)
    return [sys.executable, "-u", *(("-m", "pytest", "-q") if has_tests(code) else ()), "main.py"]


def _node(code: str, folder: Path) -> list[str]:
    modules = folder / "node_modules"
    modules.mkdir()
    (modules / "seafoam").symlink_to(TREE / "node")
    for package in (TREE / "node" / "node_modules").glob("[!.]*"):  # such as socket.io
        (modules / package.name).symlink_to(package)
    name = "main.mjs" if re.search(r"^import ", code, re.MULTILINE) else "main.cjs"
    (folder / name).write_text(code)
    return ["node", name]


def _go(code: str, folder: Path) -> list[str]:
    (folder / "main.go").write_text(code)
    replace = f"seafoam.internal/seafoam={TREE / 'go'}"
    for words in (
        ("mod", "init", "program"),
        ("mod", "edit", "-require", "seafoam.internal/seafoam@v0.0.0", "-replace", replace),
        ("mod", "tidy"),
        ("build",),
    ):
        _run(folder, "go", *words, GOTOOLCHAIN="local", GOWORK="off")
    return ["env", f"SEAFOAM_LIBRARY={LIBRARIES / 'libseafoam.so'}", "./program"]


def _java(code: str, folder: Path) -> list[str]:
    (folder / "Main.java").write_text(code)
    options = ("--enable-native-access=ALL-UNNAMED", f"-Duser.home={folder}")
    return [_JAVA, *options, "-cp", str(LIBRARIES.with_name("java") / "seafoam.jar"), "Main.java"]


def _compiled(name: str, *compiler: str) -> Callable[[str, Path], list[str]]:
    def build(code: str, folder: Path) -> list[str]:
        (folder / name).write_text(code)
        prefix, install = folder / "prefix", str(TREE / "tools" / "packaging" / "install.py")
        _run(folder, sys.executable, install, PREFIX=str(prefix), LIBRARY_DIR=str(LIBRARIES))
        ask = ("pkg-config", "--cflags", "--libs", "seafoam")
        flags = _run(folder, *ask, PKG_CONFIG_PATH=str(prefix / "lib" / "pkgconfig")).split()
        strict = ("-Wall", "-Wextra", "-pedantic", "-Werror")
        _run(folder, *compiler, *strict, name, "-o", "program", *flags, f"-Wl,-rpath,{prefix}/lib")
        return ["./program"]

    return build


def _rust(code: str, folder: Path) -> list[str]:
    # A project of cargo would compile all dependencies again, so rustc gets those of the examples.
    built = json.loads((LIBRARIES / bindings.CRATES_FILE).read_text())
    crates = [f"--extern={name}={built[name]}" for name in ("seafoam", "futures")]
    (folder / "main.rs").write_text(code)
    dependencies = f"dependency={LIBRARIES / bindings.DEPENDENCIES}"
    _run(folder, "rustc", "--edition=2024", "-Dwarnings", "-L", dependencies, *crates, "main.rs")
    return ["./main"]


@dataclass(frozen=True)
class Language:
    """How programs of one language are built."""

    build: Callable[[str, Path], list[str]]
    tools: tuple[str, ...] = ()
    """Its programs are skipped on a machine that lacks one of these."""


# By the word after the fence of a block.
LANGUAGES = {
    "python": Language(_python),
    "js": Language(_node),
    "go": Language(_go, ("go",)),
    "java": Language(_java, (_JAVA,)),
    "c": Language(_compiled("main.c", "cc", "-std=c23"), ("pkg-config",)),
    "cpp": Language(_compiled("main.cpp", "c++", "-std=c++23"), ("c++", "pkg-config")),
    "rust": Language(_rust),
}
