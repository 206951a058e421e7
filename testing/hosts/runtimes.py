"""Installs the hosts in build/hosts, and returns the command that runs a program in each."""

import fcntl
import functools
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness import free_port

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]
PROGRAMS = HERE / "programs"
INSTALLED = TOP / "build" / "hosts"
DESCRIPTORS = 10_000

Command = list[str | Path]


@functools.cache
def installed(manifest: str, *command: str) -> Path:
    """Return a directory in which a command has installed the packages of a file."""
    if not shutil.which(command[0]):
        pytest.skip(f"{command[0]} is not installed")
    directory, wanted = INSTALLED / manifest.replace("/", "-"), (HERE / manifest).read_text()
    INSTALLED.mkdir(parents=True, exist_ok=True)
    with (INSTALLED / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # against the other processes of pytest-xdist
        stamp = directory / "installed"
        if not stamp.exists() or stamp.read_text() != wanted:
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            (directory / Path(manifest).name).write_text(wanted)
            done = subprocess.run(command, cwd=directory, capture_output=True, check=False)
            if done.returncode != 0:
                pytest.fail(f"cannot install testing/hosts/{manifest}: {done.stderr[-300:]!r}")
            stamp.write_text(wanted)
    return directory


def python_packages(manifest: str) -> Path:
    """Return the directory with the packages of a `requirements.txt`."""
    pip = (sys.executable, "-m", "pip", "install", "--target=.", "-r", "requirements.txt")
    return installed(manifest, *pip)


def node_modules(manifest: str) -> Path:
    """Return the directory with the packages of a `package.json`."""
    options = ("--ignore-scripts", "--no-audit", "--no-fund")
    return installed(manifest, "npm", "install", *options) / "node_modules"


def _from_npm(pattern: str) -> Path:
    """Return an executable from the package for this platform, which needs no install script."""
    modules = node_modules("package.json")
    return min(modules.glob(pattern), default=None) or pytest.skip(f"npm has no {pattern} here")


def bun(*words: str | Path) -> Command:
    """Return a command line of Bun."""
    return [_from_npm("@oven/bun-*/bin/bun"), "--no-install", *words]


def deno(subcommand: str, *words: str | Path) -> Command:
    """Return a command line of Deno, with the permissions that the manual lists."""
    permissions = ["--allow-ffi", "--allow-read", "--allow-env"]
    return [_from_npm("@deno/*/deno"), subcommand, "--cached-only", *permissions, *words]


def uwsgi(*options: str | Path, port: int | None = None) -> Command:
    """Return a command line of uWSGI, in the form that needs no libpython."""
    directory = python_packages("requirements.txt")
    path = os.pathsep.join([str(directory), os.environ.get("PYTHONPATH", "")])
    return [
        *("env", f"PYTHONPATH={path}", sys.executable, directory / "bin" / "pyuwsgi"),
        *("--http-socket", f"127.0.0.1:{port or free_port()}", "--need-app", "--die-on-term"),
        *("--pythonpath", TOP / "py" / "python", *options),
    ]


def _in_uwsgi(*options: str) -> Callable[[Path], Command]:
    launcher: Command = ["--master", "--wsgi-file", PROGRAMS / "in_uwsgi.py"]
    return lambda program: uwsgi(*launcher, *options, "--pyargv", program)


def _in_gevent(program: Path) -> Command:
    import resource

    if 0 <= resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 2 * DESCRIPTORS:
        pytest.skip(f"a process may not open {2 * DESCRIPTORS} files")
    return [sys.executable, PROGRAMS / "in_gevent.py", program, str(DESCRIPTORS)]


THREADS: dict[str, Callable[[Path], Command]] = {
    "gevent": _in_gevent,
    "uwsgi": _in_uwsgi(),
    "uwsgi-lazy-apps": _in_uwsgi("--lazy-apps"),
    "uwsgi-fork-hooks": _in_uwsgi("--py-call-uwsgi-fork-hooks"),
}
ANYIO: dict[str, Callable[[Path], Command]] = {
    "anyio": lambda program: [sys.executable, PROGRAMS / "in_anyio.py", program]
}
JAVASCRIPT: dict[str, Callable[[Path], Command]] = {
    "bun": bun,
    "deno": functools.partial(deno, "run"),
}
HOSTS = THREADS | ANYIO | JAVASCRIPT
"""For each host, the function that returns the command for a program."""


def program_for(host: str, name: str) -> Path:
    """Return the version of a program that fits a host."""
    ending = ".mjs" if host in JAVASCRIPT else "_asyncio.py" if host in ANYIO else "_blocking.py"
    return PROGRAMS / f"{name}{ending}"
