"""Several schedulers with the same jobs run each of them once."""

# Safety tests: never retried.

import asyncio
import os
import queue
import subprocess
import sys
import threading
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest import mock

import pytest
import seafoam
from apscheduler.events import EVENT_JOB_ERROR, EVENT_JOB_EXECUTED, EVENT_JOB_MISSED
from apscheduler.executors.base import MaxInstancesReachedError
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from apscheduler.schedulers.background import BackgroundScheduler
from apscheduler.triggers.combining import OrTrigger
from apscheduler.triggers.interval import IntervalTrigger
from published import Suite, run
from seafoam import blocking
from seafoam._native import NativeRunner
from seafoam.apscheduler import AsyncIOExecutor, ThreadPoolExecutor
from support import SECONDS, until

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


def utc_now() -> datetime:
    return datetime.now(UTC)


def submit(scheduler: Any, job: Any, *times: datetime) -> None:  # noqa: ANN401 - untyped
    scheduler._lookup_executor("default").submit_job(job, list(times))


def nightly(scheduler: Any, function: object, **options: object) -> Any:  # noqa: ANN401 - untyped
    """Add a cron job that may start a minute late."""
    return scheduler.add_job(function, "cron", hour=1, misfire_grace_time=60, **options)


def finish(schedulers: list[Any]) -> None:
    for scheduler in schedulers:
        scheduler._lookup_executor("default").shutdown()


def test_intervals_that_began_at_different_times_run_once(schedulers: list[Any]) -> None:
    runs: list[str] = []
    hour = utc_now().replace(minute=0) + timedelta(hours=1)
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
    time = utc_now() - timedelta(seconds=30)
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
    job = nightly(scheduler, runs.append, args=[1], id="slow")

    def claim(*_: object, **__: object) -> bool:
        job.misfire_grace_time = 1
        return True

    monkeypatch.setattr(blocking.Cluster, "claim", claim)
    submit(scheduler, job, utc_now() - timedelta(seconds=5))
    scheduler.shutdown()
    assert runs == [1]


def test_jobs_that_other_processes_cannot_recognise_are_refused(schedulers: list[Any]) -> None:
    scheduler, now = schedulers[0], utc_now()
    with pytest.raises(ValueError, match="jitter of 5 s"):
        submit(scheduler, scheduler.add_job(id, "cron", args=[1], hour=1, jitter=5), now)
    one, other = (scheduler.add_job(id, "cron", args=[object()], hour=1) for _ in range(2))
    submit(scheduler, one, now)
    with pytest.raises(ValueError, match="give each an id"):
        submit(scheduler, other, now)
    one.remove()
    submit(scheduler, other, now)


def test_jobs_that_would_be_dropped_or_multiplied_report_an_error(schedulers: list[Any]) -> None:
    scheduler, now = schedulers[0], utc_now()
    errors: list[str] = []
    scheduler.add_listener(lambda event: errors.append(str(event.exception)), EVENT_JOB_ERROR)
    trigger = OrTrigger([IntervalTrigger(hours=1, start_date=now.replace(microsecond=1))])
    submit(scheduler, scheduler.add_job(id, trigger, args=[1], misfire_grace_time=60), now)
    for due in (None, now + timedelta(hours=1)):
        job = scheduler.add_job(id, "date", run_date=due, args=[object()], misfire_grace_time=60)
        submit(scheduler, job, now)
        job.remove()
    finish([scheduler])
    assert sorted(error.split(": ")[-1][:10] for error in errors) == ["give it an", "remove its"]


@pytest.mark.parametrize("instances", [1, 2])
def test_max_instances_counts_across_processes(schedulers: list[Any], instances: int) -> None:
    started, may_end = threading.Semaphore(0), threading.Event()

    def work() -> None:
        started.release()
        may_end.wait(SECONDS)

    options = {"id": f"slow {instances}", "max_instances": instances}
    one, other = (nightly(it, work, **options) for it in schedulers)
    now = utc_now()
    for number in range(instances):
        submit(schedulers[0], one, now - timedelta(seconds=9 - number))
        assert started.acquire(timeout=SECONDS)
    with pytest.raises(MaxInstancesReachedError):
        submit(schedulers[0], one, now)
    submit(schedulers[1], other, now)
    finish(schedulers[1:])
    may_end.set()
    assert not started.acquire(blocking=False)


@pytest.mark.parametrize(
    ("coalesce", "executed", "missed"), [(False, [9, 8, 7], [99]), (True, [9, 7], [])]
)
def test_an_undecided_run_defers_later_ones(
    schedulers: list[Any],
    monkeypatch: pytest.MonkeyPatch,
    coalesce: bool,
    executed: list[int],
    missed: list[int],
) -> None:
    scheduler, now, events = schedulers[0], utc_now(), list[Any]()
    is_claiming, may_win = threading.Event(), threading.Event()

    def claim(*_: object, **__: object) -> bool:
        is_claiming.set()
        return may_win.wait(SECONDS)

    def ages(code: int) -> list[int]:
        return [(now - it.scheduled_run_time).seconds for it in events if it.code == code]

    monkeypatch.setattr(blocking.Cluster, "claim", claim)
    scheduler.add_listener(events.append)
    options = {"id": f"undecided {coalesce}", "coalesce": coalesce}
    job = nightly(scheduler, int, **options)
    for age in (9, 99, 8, 7):
        submit(scheduler, job, now - timedelta(seconds=age))
        assert is_claiming.wait(SECONDS)
    with pytest.raises(MaxInstancesReachedError):
        submit(scheduler, job, *[now] * 100)
    may_win.set()
    finish(schedulers)
    assert (ages(EVENT_JOB_EXECUTED), ages(EVENT_JOB_MISSED)) == (executed, missed)


async def test_an_undecided_run_defers_a_later_one_with_asyncio() -> None:
    scheduler = AsyncIOScheduler(executors={"default": AsyncIOExecutor()})
    scheduler.start(paused=True)
    now, events = utc_now(), asyncio.Queue[Any]()
    scheduler.add_listener(events.put_nowait, EVENT_JOB_EXECUTED)
    job = nightly(scheduler, int, id="undecided")
    may_win = asyncio.Event()
    times = [now - timedelta(seconds=1), now]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(seafoam.Cluster, "claim", lambda *_, **__: may_win.wait())
        for time in times:
            submit(scheduler, job, time)
            await asyncio.sleep(0)
        may_win.set()
        for time in times:
            assert (await asyncio.wait_for(events.get(), SECONDS)).scheduled_run_time == time
    scheduler.shutdown()


def test_each_run_on_demand_happens(schedulers: list[Any]) -> None:
    scheduler, ended = schedulers[0], queue.Queue[object]()
    scheduler.add_listener(ended.put, EVENT_JOB_EXECUTED)
    job = scheduler.add_job(id, "interval", args=[1], days=7, id="sync", misfire_grace_time=60)
    scheduler.resume()
    for _ in range(3):
        later = utc_now() + timedelta(days=1)
        assert until(lambda: scheduler.get_job("sync").next_run_time > later)  # noqa: B023
        job.modify(next_run_time=utc_now())
        ended.get(timeout=SECONDS)


@pytest.mark.parametrize(("trigger", "field"), [("interval", "days"), ("cron", "day")])
@pytest.mark.parametrize("is_starting", [True, False])
def test_only_the_moves_at_startup_are_merged(
    schedulers: list[Any],
    trigger: str,
    field: str,
    is_starting: bool,
    caplog: pytest.LogCaptureFixture,
) -> None:
    runs: list[int] = []
    options = {field: 1, "id": f"{trigger} {is_starting}", "misfire_grace_time": 60}
    for place, scheduler in enumerate(schedulers):
        scheduler._lookup_executor("default")._startup_ends = float("inf") if is_starting else 0
        job = scheduler.add_job(runs.append, trigger, args=[place], **options)
        time = utc_now() - timedelta(seconds=10 - 5 * place)
        job.modify(next_run_time=time + timedelta(seconds=30))
        submit(scheduler, job.modify(next_run_time=time), time)
        finish([scheduler])
    assert runs == ([0] if is_starting else [0, 1])
    assert ("ran it at its startup" in caplog.text) == is_starting


def test_replicas_share_the_first_run_of_a_cron_job():
    done = subprocess.run(
        [sys.executable, "-c", CRON_AT_STARTUP],
        env=os.environ | {"SEAFOAM_ARBITER": "none"},
        capture_output=True,
        text=True,
        timeout=SECONDS,
        check=True,
    )
    assert done.stdout == "[0]\n"


CRON_AT_STARTUP = """
import queue, uuid
from datetime import datetime
from apscheduler.schedulers.background import BackgroundScheduler
from seafoam.apscheduler import ThreadPoolExecutor

runs, name, ended = [], f"sync {uuid.uuid4()}", queue.Queue()
for replica in range(2):
    executor = ThreadPoolExecutor()
    executor._run_job_success = lambda *_: ended.put(None)
    scheduler = BackgroundScheduler(executors={"default": executor})
    options = {"next_run_time": datetime.now(), "misfire_grace_time": 60}
    scheduler.add_job(runs.append, "cron", [replica], day=1, id=name, **options)
    scheduler.start()
    ended.get()
    scheduler.shutdown()
print(runs)
"""


@pytest.mark.parametrize("kind", [ThreadPoolExecutor, AsyncIOExecutor])
async def test_the_task_and_its_instance_get_the_lease(kind: type[Any]) -> None:
    scheduler = AsyncIOScheduler(executors={"default": kind(lease=timedelta(seconds=77))})
    scheduler.start(paused=True)
    has_run = threading.Event()
    options = {"id": kind.__name__, "max_instances": 2}
    job = nightly(scheduler, has_run.set, **options)
    owner = seafoam.Cluster if kind is AsyncIOExecutor else blocking.Cluster
    with (
        mock.patch("seafoam.apscheduler.NativeRunner", wraps=NativeRunner) as runner,
        mock.patch.object(owner, "try_lock", autospec=True, side_effect=owner.try_lock) as try_lock,
    ):
        submit(scheduler, job, utc_now())
        assert await asyncio.to_thread(has_run.wait, SECONDS)
    scheduler.shutdown()
    *_, task_lease = runner.task.call_args.args[-1]
    assert (task_lease, try_lock.call_args.kwargs["lease"]) == (77, 77)


def test_a_wrong_key_is_refused_at_once() -> None:
    with pytest.raises((TypeError, seafoam.SeafoamError), match="initial_host"):
        AsyncIOExecutor(initial_host=["a"])


async def test_coroutines_and_functions_run_once() -> None:
    runs = queue.Queue[str]()

    async def coroutine() -> None:
        runs.put("coroutine")

    now, tasks = utc_now(), []
    for _ in range(2):
        executor = AsyncIOExecutor()
        scheduler = AsyncIOScheduler(executors={"default": executor})
        scheduler.start(paused=True)
        for job in (coroutine, lambda: runs.put("function")):
            submit(scheduler, nightly(scheduler, job), now)
        tasks += executor._pending_futures
    await asyncio.wait(tasks, timeout=SECONDS)
    assert sorted(runs.queue) == ["coroutine", "function"]
