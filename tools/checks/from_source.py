#!/usr/bin/env python3
"""Install seafoam from a git URL with pip, npm and cargo, as people try a project first.

Each one installs into an empty folder from a clone with the uncommitted changes of this tree, and
runs nodes that meet. This has a command of its own, `make from-source`, because every installer
copies the sources to a new place, so that nothing compiled can be used again: it takes minutes.

usage: from_source.py [pip] [npm] [clone] [cargo]

The last line is `N passed, N failed`.
"""

import os
import re
import shlex
import subprocess
import sys
import tempfile
import urllib.parse
from collections.abc import Mapping, Sequence
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
EXAMPLES = TREE / "examples"
# How fast the code is does not matter here. Dependencies are compiled once for pip and npm.
QUICK = {
    "CARGO_PROFILE_RELEASE_OPT_LEVEL": "0",
    "CARGO_TARGET_DIR": str(TREE / "target" / "from-source"),
    "SEAFOAM_MULTICAST_ENABLED": "false",
}


def clone(folder: Path) -> str:
    """Return the URL of a repository with the files of this tree, committed or not."""
    repository = folder / "repository"
    commit = _git("stash", "create") or "HEAD"
    _git("clone", "--quiet", "--shared", "--no-checkout", str(TREE), str(repository))
    _git("-C", str(repository), "checkout", "--quiet", "-B", "main", commit)
    return repository.as_uri()


def python(url: str, folder: Path) -> None:
    """Install with pip, and run the package's own check and the command."""
    _run(folder, sys.executable, "-m", "venv", "venv")
    own = str(folder / "venv" / "bin" / "python")
    quiet = ("--quiet", "--disable-pip-version-check")
    _run(folder, own, "-m", "pip", "install", *quiet, f"git+{url}#subdirectory=py")
    _run(folder, own, "-m", "seafoam")
    _run(folder, "venv/bin/seafoam", "--version")


def node(url: str, folder: Path) -> None:
    """Install with npm, and run an example and the command."""
    # What the manual has `npm config set` write, which npm before 11.10 would refuse to do.
    (folder / ".npmrc").write_text("allow-git=root\n")
    _run(folder, "npm", "install", "--no-audit", "--no-fund", f"git+{url}")
    _try_node(folder)


def node_from_clone(url: str, folder: Path) -> None:
    """Install with the manual's command, which later commands of npm must not undo."""
    (folder / "package.json").write_text("{}")
    page = (TREE / "docs/reference/install.md").read_text(encoding="utf-8")
    (command,) = re.findall(r".*npm pack .*", page)
    path = shlex.quote(urllib.parse.unquote(url.removeprefix("file://")))
    _run(folder, "sh", "-c", f"{command.replace('/path/to/clone', path)} && npm ci")
    _try_node(folder)


def _try_node(folder: Path) -> None:
    example = (EXAMPLES / "node" / "three_nodes.mjs").read_text(encoding="utf-8")
    (folder / "main.mjs").write_text(example)
    _run(folder, "node", "main.mjs")
    _run(folder, "node_modules/.bin/seafoam", "--version")


def rust(url: str, folder: Path) -> None:
    """Install with cargo, and run an example."""
    _run(folder, "cargo", "init", "--quiet", "--name", "trial", "--vcs", "none")
    _run(folder, "cargo", "add", "--quiet", "seafoam", "--git", url)
    example = (EXAMPLES / "rust" / "src" / "three_nodes.rs").read_text(encoding="utf-8")
    (folder / "src" / "main.rs").write_text(example)
    _run(folder, "cargo", "run", "--quiet")


def _run(folder: Path, *command: str) -> None:
    # The search path of a user has nothing of this tree.
    path = [each for each in os.get_exec_path() if not Path(each).is_relative_to(TREE)]
    environment: Mapping[str, str] = {**os.environ, **QUICK, "PATH": os.pathsep.join(path)}
    subprocess.run(command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, check=True)


def _git(*words: str) -> str:
    done = subprocess.run(["git", *words], cwd=TREE, stdout=subprocess.PIPE, text=True, check=True)
    return done.stdout.strip()


def main(chosen: Sequence[str]) -> int:
    """Try the installers with these names, or all, and count."""
    failed = []
    installers = {"pip": python, "npm": node, "clone": node_from_clone, "cargo": rust}
    installers = {name: installers[name] for name in chosen or installers}
    with tempfile.TemporaryDirectory(prefix="seafoam-from-source-") as top:
        url = clone(Path(top))
        for name, install in installers.items():
            print(f"{name}: installing", flush=True)
            folder = Path(top) / name
            folder.mkdir()
            try:
                install(url, folder)
            except subprocess.CalledProcessError as error:
                print(f"FAILED {name}: {error}")
                failed.append(name)
    print(f"{len(installers) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
