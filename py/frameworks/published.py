"""Runs the tests in the published source package of a framework against an integration.

pip fetches the package in the installed version, which `tools/requirements-dev.txt` pins. Only its
tests are unpacked, into `build/`. A pytest plugin of ours replaces the class that they test.

This module is a plugin of that run too: it removes the tests that are left out.
"""

import json
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from importlib import metadata
from pathlib import Path, PurePosixPath
from uuid import uuid4
from xml.etree import ElementTree

import pytest

HERE = Path(__file__).resolve().parent
CACHE = HERE.parents[1] / "build" / "published-tests"
_LEFT_OUT = "PUBLISHED_TESTS_LEFT_OUT"


@dataclass(frozen=True)
class Suite:
    """Tests of a framework, and how they are adapted."""

    package: str
    paths: Sequence[str]
    """Files or test ids, relative to the root of the source package."""
    plugin: str
    """A module in this folder that puts the integration in place when pytest imports it."""
    left_out: Mapping[str, str] = field(default_factory=dict)
    """The reason for each test that does not run, by its id without parameters."""
    arguments: Sequence[str] = ()
    """Further arguments for pytest."""


def run(suite: Suite) -> int:
    """Run a suite and return the number of tests that passed. Fails if one of them fails."""
    root = fetch(suite.package)
    environment = {
        **os.environ,
        "PYTHONPATH": os.pathsep.join(filter(None, [str(HERE), os.environ.get("PYTHONPATH")])),
        _LEFT_OUT: json.dumps(list(suite.left_out)),
    }
    with tempfile.TemporaryDirectory() as folder:
        report = Path(folder, "report.xml")
        environment["SEAFOAM_STORE_DIR"] = str(Path(folder, "store"))
        command = [
            *(sys.executable, "-m", "pytest", "-q", "-c", os.devnull, f"--rootdir={root}"),
            *("-p", "no:cacheprovider", "-p", __name__, "-p", suite.plugin),
            *("-o", "asyncio_mode=auto", "-o", "asyncio_default_fixture_loop_scope=function"),
            *("--timeout=60", f"--junitxml={report}"),
            *suite.arguments,
            *suite.paths,
        ]
        done = subprocess.run(
            command, cwd=root, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        cases = ElementTree.parse(report).iter("testcase")
        return sum(case.find("skipped") is None for case in cases)


def fetch(package: str) -> Path:
    """Return a folder that contains the folder `tests` of a package."""
    version = metadata.version(package)
    root = CACHE / f"{package}-{version}"
    if root.exists():
        return root
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as folder:
        options = ("--quiet", "--disable-pip-version-check", "--no-deps", "--no-binary", package)
        command = (sys.executable, "-m", "pip", "download", *options, "--dest", folder)
        subprocess.run([*command, f"{package}=={version}"], check=True)
        (archive,) = Path(folder).glob("*.tar.gz")
        _unpack_tests(archive, Path(folder, "root"))
        try:
            Path(folder, "root").rename(root)
        except OSError:
            if not root.exists():  # otherwise another test has fetched it meanwhile
                raise
    return root


def _unpack_tests(archive: Path, root: Path) -> None:
    with tarfile.open(archive) as source:
        for member in source:
            parts = PurePosixPath(member.name).parts[1:]
            is_test = member.isfile() and parts[:1] == ("tests",) and ".." not in parts
            if is_test and (content := source.extractfile(member)) is not None:
                path = root.joinpath(*parts)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content.read())
    assert root.exists(), f"{archive.name} contains no tests"


def pytest_configure() -> None:
    """Give each process of the run a shared cluster that meets no other."""
    os.environ["SEAFOAM_CLUSTER_NAME"] = f"suite-{uuid4()}"
    os.environ.pop("SEAFOAM_INITIAL_HOSTS", None)  # claims wait for a seed of another cluster
    os.environ["SEAFOAM_ARBITER"] = "none"  # the tests can run in a container
    os.environ["SEAFOAM_LISTEN_PORT"] = "0"
    os.environ["SEAFOAM_MULTICAST_ENABLED"] = "false"


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Remove the tests that are left out. Fails if the list names a test that does not exist."""
    left_out = set(json.loads(os.environ[_LEFT_OUT]))
    names = {item: item.nodeid.partition("[")[0] for item in items}
    if unknown := left_out - set(names.values()):
        raise pytest.UsageError(f"left out, but not in the suite: {sorted(unknown)}")
    items[:] = [item for item in items if names[item] not in left_out]
