"""The suites pass with other versions of PostgreSQL, Python and Node than those of the machine.

The programs come from conda-forge. The newest versions are not pinned, so that a new one is tested
as soon as it is there.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from harness import clean_environment

TOP = Path(__file__).resolve().parents[2]
OLDEST_POSTGRES = 12
POSTGRES_TESTS = [
    f"cli/tests/test_postgres{it}.py" for it in ("", "_rows", "_neighbours", "_hosted")
]
PYTHON_TOOLS = ["pytest", "pytest-asyncio", "pytest-timeout", "pytest-xdist", "jsonschema"]
PYTHON_LIBRARIES = [
    "anyio",
    "fastapi",
    "gevent",
    "httpx",
    "trio",
    "uvicorn",
    "uvloop",
]


@pytest.fixture
def install():
    """Return a function that installs a package, and returns the directory with its programs."""
    installer = shutil.which("micromamba") or shutil.which("conda")
    if installer is None:
        pytest.skip("micromamba or conda is not installed")
    with tempfile.TemporaryDirectory(prefix="versions-") as name:
        Path(name).chmod(0o755)  # PostgreSQL runs as another user
        prefix = Path(name) / "prefix"

        def create(*packages):
            options = ["--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
            subprocess.run(
                [installer, "create", "--prefix", prefix, *options, *packages], check=True
            )
            return prefix / "bin"

        yield create


def passes(program, *command, **variables):
    """Run a suite, and name the version of the program in a failure."""
    version = subprocess.check_output([program, "--version"], text=True).strip()
    print(version)
    env = clean_environment() | {"BUILT": "1", "SLOW_TESTS": "0"} | variables
    assert subprocess.run(command, cwd=TOP, env=env, check=False).returncode == 0, version


@pytest.mark.parametrize(
    "package", [f"postgresql={OLDEST_POSTGRES}", "postgresql"], ids=["oldest", "newest"]
)
def test_postgres(install, package):
    programs = install(package)
    suite = [sys.executable, "-m", "pytest", "-n", "4", "--dist", "loadgroup", *POSTGRES_TESTS]
    passes(programs / "postgres", *suite, POSTGRES_BIN=str(programs))


def test_the_newest_python(install):
    python = install("python", "pip") / "python"
    pins = ["--constraint", TOP / "tools" / "requirements-dev.txt"]
    pip = [python, "-m", "pip", "install", "--quiet", *pins, *PYTHON_TOOLS, *PYTHON_LIBRARIES]
    subprocess.run(pip, check=True)
    suite = [python, "-m", "pytest", "-n", "4", "--dist", "loadfile", "py/tests"]
    passes(python, *suite, PYTHONPATH=str(TOP / "py" / "python"))


def test_the_newest_node(install):
    programs = install("nodejs")
    path = f"{programs}{os.pathsep}{os.environ['PATH']}"
    passes(programs / "node", programs / "npm", "--prefix", "node", "test", PATH=path)
