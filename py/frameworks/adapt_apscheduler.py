"""A pytest plugin that makes the tests of APScheduler use seafoam's executors."""

from collections.abc import Iterator

import pytest
from apscheduler.executors import asyncio, pool
from seafoam import _shared
from seafoam.apscheduler import AsyncIOExecutor, ThreadPoolExecutor

asyncio.AsyncIOExecutor = AsyncIOExecutor
pool.ThreadPoolExecutor = ThreadPoolExecutor


@pytest.fixture(autouse=True)
def without_claims(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Give each test a new cluster, because several tests run the same job in the same second."""
    monkeypatch.setenv("SEAFOAM_HEARTBEAT_MILLIS", "20")  # a new node waits for two of them
    yield
    _shared.leave()
