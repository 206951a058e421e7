"""Fixtures of several test files."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import Agents

from harness import store_directory


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker of slow tests."""
    config.addinivalue_line("markers", "slow: runs only with SLOW_TESTS=1")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Skip the slow tests, unless SLOW_TESTS=1 or the option -m chooses."""
    if os.environ.get("SLOW_TESTS") != "1" and not config.option.markexpr:
        for item in items:
            if item.get_closest_marker("slow"):
                item.add_marker(pytest.mark.skip(reason="slow; runs with SLOW_TESTS=1"))


@pytest.fixture(autouse=True)
def own_state(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give each test its own store of the machine, and its own directories for voters."""
    store_directory.cache_clear()
    monkeypatch.setenv("XDG_STATE_HOME", store_directory())


@pytest.fixture
def made(tmp_path: Path) -> Iterator[Agents]:
    with contextlib.ExitStack() as stack:
        yield Agents(tmp_path, stack)
    for socket in Path("/tmp").glob(f"seafoam-agents-{os.getpid()}-*"):
        socket.unlink()  # of a killed agent
