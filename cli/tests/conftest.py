"""Fixtures of several test files."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import Agents


def pytest_configure(config: pytest.Config) -> None:
    """Deselect the slow tests, unless SLOW_TESTS=1 or the option -m chooses."""
    config.addinivalue_line("markers", "slow: runs only with SLOW_TESTS=1")
    if os.environ.get("SLOW_TESTS") != "1":
        config.option.markexpr = config.option.markexpr or "not slow"


@pytest.fixture
def made(tmp_path: Path) -> Iterator[Agents]:
    with contextlib.ExitStack() as stack:
        yield Agents(tmp_path, stack)
    for socket in Path("/tmp").glob(f"seafoam-agents-{os.getpid()}-*"):
        socket.unlink()  # of a killed agent
