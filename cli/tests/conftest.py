"""Fixtures of several test files."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import Agents


@pytest.fixture
def made(tmp_path: Path) -> Iterator[Agents]:
    with contextlib.ExitStack() as stack:
        yield Agents(tmp_path, stack)
    for socket in Path("/tmp").glob(f"seafoam-agents-{os.getpid()}-*"):
        socket.unlink()  # of a killed agent
