"""Every test begins with an empty store, and without configuration from the environment."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

import pytest
from seafoam import blocking
from support import own

from harness import store_directory
from harness.slow import pytest_collection_modifyitems, pytest_configure  # noqa: F401 - hooks

# For the nodes of fixtures that outlast a test, which start before `no_environment`.
os.environ["XDG_STATE_HOME"] = store_directory()

# These modules need fork, or a loop or a layout of interpreters that Windows does not have.
NOT_ON_WINDOWS = ("test_process.py", "test_uvloop.py")


class NotOnWindows(pytest.Module):
    """A module that is reported as skipped without being imported."""

    def collect(self) -> NoReturn:
        """Skip the module."""
        pytest.skip("does not run on Windows", allow_module_level=True)


def pytest_pycollect_makemodule(
    module_path: Path, parent: pytest.Collector
) -> pytest.Module | None:
    """Replace the modules that Windows cannot import."""
    if os.name == "nt" and module_path.name in NOT_ON_WINDOWS:
        return NotOnWindows.from_parent(parent, path=module_path)
    return None


@pytest.fixture(autouse=True)
def no_environment(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory):
    for name in [name for name in os.environ if name.startswith("SEAFOAM_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("SEAFOAM_STORE_DIR", str(tmp_path_factory.mktemp("store")))


@pytest.fixture
def cluster() -> Iterator[blocking.Cluster]:
    """Start a node that stays alone."""
    with blocking.Cluster(**own()) as started:
        yield started
