"""Several schedulers with the same jobs run each of them once."""

from __future__ import annotations

import asyncio
import queue
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
import seafoam
from apscheduler.events import EVENT_JOB_MISSED
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from apscheduler.schedulers.background import BackgroundScheduler
from published import Suite, run
from seafoam import blocking
from seafoam.apscheduler import AsyncIOExecutor, ThreadPoolExecutor
from support import SECONDS

pytestmark = pytest.mark.usefixtures("seed")

_TESTS = "tests/test_executors.py::"
SUITE = Suite(
    "APScheduler",
    ("tests/test_executors.py",),
    "adapt_apscheduler",
    left_out={f"{_TESTS}test_max_instances": "expects the same run of a job to happen twice"},
    arguments=("-k", "not processpool and not tornado and not broken_pool", "-p", "no:asyncio"),
)


@pytest.mark.slow
def test_suite() -> None:
    assert run(SUITE) == 13


@pytest.fixture
def schedulers() -> Iterator[list[Any]]:
    """Start two paused schedulers, which stand for two processes."""
    both = [BackgroundScheduler(executors={"default": ThreadPoolExecutor()}) for _ in range(2)]
    for scheduler in both:
        scheduler.start(paused=True)
    yield both
    for scheduler in both:
        scheduler.shutdown()


def submit(scheduler: Any, job: Any, *times: datetime) -> None:  # noqa: ANN401 - untyped
    scheduler._lookup_executor("default").submit_job(job, list(times))


def finish(schedulers: list[Any]) -> None:
    for scheduler in schedulers:
        scheduler._lookup_executor("default").shutdown()


def test_intervals_that_began_at_different_times_run_once(schedulers: list[Any]) -> None:
    runs: list[str] = []
    hour = datetime.now(timezone.utc).replace(minute=0) + timedelta(hours=1)
    for place, scheduler in enumerate(schedulers):
        for word in ("a", "b"):
            job = scheduler.add_job(runs.append, "interval", hours=1, args=[word])
            first = hour + timedelta(minutes=20 * place)
            submit(scheduler, job, first, first + timedelta(hours=1))
    finish(schedulers)
    assert sorted(runs) == ["a", "a", "b", "b"]


def test_a_late_process_leaves_the_run_to_the_others(schedulers: list[Any]) -> None:
    runs: list[int] = []
    missed: list[object] = []
    time = datetime.now(timezone.utc) - timedelta(seconds=30)
    schedulers[0].add_listener(missed.append, EVENT_JOB_MISSED)
    for place, (scheduler, grace) in enumerate(zip(schedulers, (1, 3600), strict=True)):
        job = scheduler.add_job(runs.append, "cron", args=[place], id="late", hour=1)
        submit(scheduler, job.modify(misfire_grace_time=grace), time)
        finish([scheduler])
    assert (runs, len(missed)) == ([1], 1)


def test_a_won_run_happens_although_its_claim_was_slow(monkeypatch: pytest.MonkeyPatch) -> None:
    scheduler = BackgroundScheduler(executors={"default": ThreadPoolExecutor()})
    scheduler.start(paused=True)
    runs: list[int] = []
    job = scheduler.add_job(runs.append, "cron", args=[1], id="slow", hour=1, misfire_grace_time=60)

    def claim(*_: object, **__: object) -> bool:
        job.misfire_grace_time = 1
        return True

    monkeypatch.setattr(blocking.Cluster, "claim", claim)
    submit(scheduler, job, datetime.now(timezone.utc) - timedelta(seconds=5))
    scheduler.shutdown()
    assert runs == [1]


def test_jobs_that_other_processes_cannot_recognise_are_refused(schedulers: list[Any]) -> None:
    scheduler, now = schedulers[0], datetime.now(timezone.utc)
    with pytest.raises(ValueError, match="jitter of 5 s"):
        submit(scheduler, scheduler.add_job(id, "cron", args=[1], hour=1, jitter=5), now)
    one, other = (scheduler.add_job(id, "cron", args=[object()], hour=1) for _ in range(2))
    submit(scheduler, one, now)
    with pytest.raises(ValueError, match="give each an id"):
        submit(scheduler, other, now)
    one.remove()
    submit(scheduler, other, now)


def test_a_wrong_key_is_refused_at_once() -> None:
    with pytest.raises((TypeError, seafoam.SeafoamError), match="initial_host"):
        AsyncIOExecutor(initial_host=["a"])


async def test_coroutines_and_functions_run_once() -> None:
    runs = queue.Queue[str]()

    async def coroutine() -> None:
        runs.put("coroutine")

    now, tasks = datetime.now(timezone.utc), []
    for _ in range(2):
        executor = AsyncIOExecutor()
        scheduler = AsyncIOScheduler(executors={"default": executor})
        scheduler.start(paused=True)
        for job in (coroutine, lambda: runs.put("function")):
            submit(scheduler, scheduler.add_job(job, "cron", hour=1, misfire_grace_time=60), now)
        tasks += executor._pending_futures
    await asyncio.wait(tasks, timeout=SECONDS)
    assert sorted(runs.queue) == ["coroutine", "function"]
