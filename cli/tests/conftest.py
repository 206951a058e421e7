"""Fixtures of several test files."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import Agents

from harness import store_directory
from harness.slow import pytest_collection_modifyitems, pytest_configure  # noqa: F401 - hooks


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
