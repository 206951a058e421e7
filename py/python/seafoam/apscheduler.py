"""Executors for APScheduler 3 that run each job in only one of the processes that schedule it.

    executor = seafoam.apscheduler.ThreadPoolExecutor(cluster_name="shop")
    scheduler = BackgroundScheduler(executors={"default": executor})

Each run is an occurrence of a task of the cluster, so `max_instances` applies to all processes
together. This module needs the package `APScheduler`.
"""

import asyncio
import concurrent.futures
from collections.abc import Generator
from contextlib import AsyncExitStack, ExitStack, closing, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from time import monotonic
from typing import Any

from apscheduler.events import EVENT_JOB_ADDED, EVENT_JOB_MODIFIED, EVENT_JOB_REMOVED
from apscheduler.executors import asyncio as asyncio_executors
from apscheduler.executors import base, pool
from apscheduler.triggers.cron import CronTrigger
from apscheduler.util import iscoroutinefunction_partial

from seafoam import _apscheduler_runs as runs
from seafoam import _locks_asyncio, _locks_blocking, _runs_asyncio, _runs_blocking, _shared
from seafoam._apscheduler_runs import Job, Occurrence
from seafoam._cancellation import shielded
from seafoam._duration import Duration, to_seconds
from seafoam._errors import LockLost, SeafoamError
from seafoam._native import NativeRunner
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster

__all__ = ["AsyncIOExecutor", "ThreadPoolExecutor"]

_STARTUP_SECONDS = 5.0
"""Time after a scheduler's start in which the first move of a job counts as part of the startup."""

_MAX_DEFERRED = 100
"""Maximum number of runs of a job that wait for the decision about an earlier one."""


class _WonJob:
    """A job whose run this process has won. It runs even if the decision took long."""

    misfire_grace_time = None

    def __init__(self, job: Job) -> None:
        self._job = job

    def __getattr__(self, name: str) -> object:
        return getattr(self._job, name)

    def __str__(self) -> str:
        return str(self._job)


class _RejectedJob(_WonJob):
    """A job that only reports why it cannot run, as an error of its own."""

    def __init__(self, job: Job, reason: str) -> None:
        super().__init__(job)
        self._reason = reason

    def func(self, *_: object, **__: object) -> None:
        """Raise the reason."""
        raise ValueError(self._reason)


@dataclass(frozen=True)
class _Submission:
    """What is known of a job at the moment when it is due."""

    on_demand: datetime | None
    """The time of its run on demand."""
    at_startup: datetime | None
    """The time to which the startup has moved it."""
    ambiguity: str | None


class _JobFailedError(Exception):
    """Makes the cluster record a failure that APScheduler has already reported."""


def _release_instance(lock: _locks_blocking.Lock) -> None:
    """Release the lock of one of a job's `max_instances`.

    The node logs a loss. The task around the lock decides whether the run must stop or has failed.
    """
    with suppress(LockLost):
        lock.release()


async def _release_instance_async(lock: _locks_asyncio.Lock) -> None:
    """Do what `_release_instance` does, for asyncio."""
    with suppress(LockLost), shielded():
        await lock.release()


def _raise_if_failed(events: list[Any]) -> None:
    if any(event.exception is not None for event in events):
        raise _JobFailedError


class _ClaimingExecutor(base.BaseExecutor):  # type: ignore[misc]
    """What both executors share: the identity of runs, and the report of their results."""

    def _configure(self, lease: Duration | None, config: dict[str, Any]) -> None:
        Cluster(**config)  # raises for an unknown key or an invalid value
        self._config = config
        self._lease = to_seconds("lease", lease)
        self._ids: dict[str, str] = {}
        """The ids of jobs without an id of their own, by their names."""
        self._last_times: dict[str, datetime] = {}
        self._on_demand: dict[str, datetime] = {}
        """The time to which the application has moved the next run of a job."""
        self._at_startup: dict[str, datetime] = {}
        """The time to which the startup has first moved each job."""
        self._immediate: set[str] = set()
        """The ids of the jobs that were due when they were added."""
        self._undecided: dict[str, list[tuple[Job, datetime, _Submission]]] = {}
        """The runs that wait for the decision about an earlier one, by the id of their job."""

    def start(self, scheduler: Any, alias: str) -> None:  # noqa: ANN401 - untyped
        """Start the shared cluster, so that it has found the others before the first run.

        Raises `invalid_config` or `not_valid` if the settings of the cluster allow no tasks.
        """
        # The first run can be days away. This task is closed before it is due, so it never runs.
        later = (datetime.now(UTC) + timedelta(hours=1)).timestamp()
        NativeRunner.task(self._cluster(), "apscheduler", later, (1.0, 0, "skip", None)).close()
        self._startup_ends = monotonic() + _STARTUP_SECONDS
        super().start(scheduler, alias)
        events = EVENT_JOB_ADDED | EVENT_JOB_MODIFIED | EVENT_JOB_REMOVED
        scheduler.add_listener(self._on_change, events)

    def submit_job(self, job: Job, run_times: list[datetime]) -> None:
        """Submit runs. Defer them if the job is at `max_instances` because of an undecided run."""
        try:
            super().submit_job(job, run_times)
        except base.MaxInstancesReachedError:
            with self._lock:
                deferred = self._undecided.get(job.id)
                if deferred is None or len(deferred) + len(run_times) > _MAX_DEFERRED:
                    raise
                known = self._prepare(job, run_times)
                if job.coalesce:
                    deferred.clear()
                deferred += [(job, time, known) for time in run_times]

    def _due(
        self, job: Job, run_times: list[datetime], known: _Submission, events: list[object]
    ) -> Generator[tuple[Job, datetime, Occurrence]]:
        """Yield the submitted runs, and then the deferred ones. Add rejections to `events`."""
        deferred: list[tuple[Job, datetime, _Submission]] = []
        for time in run_times:
            if run := self._accept(job, time, known, events):
                self._undecided[job.id] = deferred
                try:
                    yield job, time, run
                finally:
                    self._stop_deferring(job)
        # These defer no further runs, so that a slow job cannot build up a backlog.
        for later, time, submission in deferred:
            if run := self._accept(later, time, submission, events):
                yield later, time, run.deferred(later, time)

    def _accept(
        self, job: Job, time: datetime, known: _Submission, events: list[object]
    ) -> Occurrence | None:
        """Return the identity of a run, or None after adding its rejection to `events`."""
        if (rejection := self._rejection(job, time, known.ambiguity)) is not None:
            events += rejection
            return None
        run = runs.occurrence(job, time, is_on_demand=time == known.on_demand)
        return run.at_startup(job) if time == known.at_startup else run

    def _on_claim_lost(self, job: Job, name: str) -> None:
        if name == runs.startup_claim(job):
            self._logger.warning('Skipped job "%s": another replica ran it at its startup', job)

    def _stop_deferring(self, job: Job) -> None:
        with self._lock:
            self._undecided.pop(job.id, None)

    def _on_change(self, event: Any) -> None:  # noqa: ANN401 - untyped
        """Track the extra runs that the application requests by adding or modifying jobs."""
        job = None if event.code == EVENT_JOB_REMOVED else self._scheduler.get_job(event.job_id)
        if job is None:
            self._last_times.pop(event.job_id, None)
            self._on_demand.pop(event.job_id, None)
            self._immediate.discard(event.job_id)
        elif event.code == EVENT_JOB_ADDED:
            if job.next_run_time and job.next_run_time <= datetime.now(UTC):
                self._immediate.add(job.id)
            # The time of an interval job falls into a slot, which the replicas share anyway.
            if isinstance(job.trigger, CronTrigger):
                self._note_startup_run(job)
        else:
            self._note_startup_run(job)
            if runs.is_moved(job, self._last_times.get(job.id)):
                self._on_demand[job.id] = job.next_run_time

    def _note_startup_run(self, job: Job) -> None:
        """Remember the first extra run that the startup requests, as each replica's does."""
        last_time = self._last_times.get(job.id)
        if monotonic() < self._startup_ends and runs.is_off_schedule(job, last_time):
            earlier = self._at_startup.get(job.id)
            if earlier is None or last_time is None or last_time < earlier:  # it has not run
                self._at_startup[job.id] = job.next_run_time

    def _cluster(self) -> Cluster:
        return _shared.shared(**self._config)

    def _prepare(self, job: Job, run_times: list[datetime]) -> _Submission:
        """Check a job that is due, and return what identifies its runs. Raises ValueError."""
        runs.check_jitter(job)
        name = runs.shared_name(job)
        ambiguity = runs.ambiguity(job, is_immediate=job.id in self._immediate)
        is_generated = runs.GENERATED_ID.fullmatch(job.id) and ambiguity is None
        if is_generated and self._ids.get(name) != job.id:
            # The name of a removed job is free again.
            live_ids = {other.id for other in self._scheduler.get_jobs()}
            self._ids = {each: id_ for each, id_ in self._ids.items() if id_ in live_ids}
            if self._ids.setdefault(name, job.id) != job.id:
                raise ValueError(
                    f"two jobs named {job.name!r} cannot be told apart in other processes: "
                    "give each an id"
                )
        self._last_times[job.id] = run_times[-1]
        return _Submission(
            self._on_demand.pop(job.id, None), self._at_startup.get(job.id), ambiguity
        )

    def _rejection(self, job: Job, time: datetime, reason: str | None) -> list[object] | None:
        """Report a run that is too late or cannot be identified, and return its events."""
        grace = job.misfire_grace_time
        if grace is not None and (datetime.now(UTC) - time).total_seconds() > grace:
            # APScheduler finds the same delay, and reports a miss without calling the job.
            return list(base.run_job(*self._arguments(job, time)))
        if reason is not None:
            return list(base.run_job(*self._arguments(_RejectedJob(job, reason), time)))
        return None

    def _runner(self, job: Job, run: Occurrence) -> NativeRunner:
        if job.max_instances > 1:
            overlap = "allow"  # `_instance_locks` limits the concurrent runs instead
        elif run.is_deferred:
            overlap = "wait"
        else:
            overlap = "skip"
        cluster, retries = self._cluster(), 0
        options = (run.grace(), retries, overlap, self._lease)
        return NativeRunner.task(cluster, run.task, run.scheduled, options)

    def _instance_locks(self, job: Job, run: Occurrence) -> list[str]:
        """Return the locks of which a run needs one, if several can run at the same time."""
        count = job.max_instances if job.max_instances > 1 else 0
        return [f"apscheduler {run.task} #{number}" for number in range(count)]

    def _warn_of_instances(self, job: Job) -> None:
        text = 'Run of job "%s" skipped: the cluster runs its maximum of %d instances'
        self._logger.warning(text, job, job.max_instances)

    def _fall_back(self, job: Job, error: SeafoamError) -> None:
        """Raise the error of a task, unless there are too many tasks: the claims then decide."""
        if error.code != ErrorCode.BUSY:
            raise error
        self._logger.warning('Runs of job "%s" can overlap across processes: %s', job, error)

    def _arguments(self, job: Job, time: datetime) -> tuple[object, ...]:
        """Return the arguments of APScheduler's `run_job` for one run."""
        return (job, job._jobstore_alias, [time], self._logger.name)

    def _report(
        self, job_id: str, done: asyncio.Future[Any] | concurrent.futures.Future[Any]
    ) -> None:
        try:
            events = done.result()
        except BaseException as error:  # noqa: BLE001 - also a cancellation frees the job's instance
            self._run_job_error(job_id, error, error.__traceback__)
        else:
            self._run_job_success(job_id, events)


class ThreadPoolExecutor(_ClaimingExecutor, pool.ThreadPoolExecutor):  # type: ignore[misc]
    """Runs jobs on threads, each run in only one process.

    `lease` is that of `run_task`: the time for which a crash during a run blocks its job.
    The keyword arguments after it are configuration keys of `seafoam.shared`. A run
    that cannot be decided, for example without a quorum, is logged as an error of the job.
    """

    def __init__(
        self,
        max_workers: int = 10,
        pool_kwargs: dict[str, Any] | None = None,
        *,
        lease: Duration | None = None,
        **config: Any,  # noqa: ANN401 - the keys have different types
    ) -> None:
        """Create the executor. Raises `invalid_config` for a key that is not accepted."""
        self._configure(lease, config)
        super().__init__(max_workers, pool_kwargs)

    def _do_submit_job(self, job: Job, run_times: list[datetime]) -> None:
        if not run_times:  # there is nothing to decide
            super()._do_submit_job(job, run_times)
            return
        running = self._pool.submit(self._run, job, run_times, self._prepare(job, run_times))
        running.add_done_callback(partial(self._report, job.id))

    def _run(self, job: Job, run_times: list[datetime], known: _Submission) -> list[object]:
        events: list[object] = []
        with closing(self._due(job, run_times, known, events)) as due:
            for each in due:
                events += self._run_once(*each)
        return events

    def _run_once(self, job: Job, time: datetime, run: Occurrence) -> list[object]:
        cluster = self._cluster()
        events: list[object] = []

        def execute() -> None:
            for name in run.claims:
                if not cluster.claim(name, remember=run.remember, timeout=run.timeout()):
                    self._on_claim_lost(job, name)
                    return
            self._stop_deferring(job)
            events.extend(base.run_job(*self._arguments(_WonJob(job), time)))

        def as_task(_: object) -> None:
            with ExitStack() as stack:
                locks = self._instance_locks(job, run)
                attempts = (cluster.try_lock(name, lease=self._lease) for name in locks)
                if lock := next(filter(None, attempts), None):
                    stack.callback(_release_instance, lock)
                elif locks:
                    self._warn_of_instances(job)
                    raise _JobFailedError
                execute()
            _raise_if_failed(events)

        if run.is_task:
            try:
                with suppress(_JobFailedError):
                    _runs_blocking.drive(self._cluster()._work, self._runner(job, run), as_task)
            except SeafoamError as error:
                self._fall_back(job, error)
            else:
                return events
        execute()
        return events


class AsyncIOExecutor(_ClaimingExecutor, asyncio_executors.AsyncIOExecutor):  # type: ignore[misc]
    """Runs coroutines on the event loop and other jobs on threads, each run in only one process.

    `lease` is that of `run_task`: the time for which a crash during a run blocks its job.
    The other keyword arguments are configuration keys of `seafoam.shared`. A run that cannot be
    decided, for example without a quorum, is logged as an error of the job.
    """

    def __init__(self, *, lease: Duration | None = None, **config: Any) -> None:  # noqa: ANN401 - the keys have different types
        """Create the executor. Raises `invalid_config` for a key that is not accepted."""
        self._configure(lease, config)
        super().__init__()

    def _do_submit_job(self, job: Job, run_times: list[datetime]) -> None:
        known = self._prepare(job, run_times)
        task = self._eventloop.create_task(self._run(job, run_times, known))
        self._pending_futures.add(task)
        task.add_done_callback(self._pending_futures.discard)
        task.add_done_callback(partial(self._report, job.id))

    async def _run(self, job: Job, run_times: list[datetime], known: _Submission) -> list[object]:
        events: list[object] = []
        with closing(self._due(job, run_times, known, events)) as due:
            for each in due:
                events += await self._run_once(*each)
        return events

    async def _run_once(self, job: Job, time: datetime, run: Occurrence) -> list[object]:
        cluster = self._cluster().asyncio
        events: list[object] = []

        async def execute(task: _runs_asyncio.Run | None) -> None:
            for name in run.claims:
                if not await cluster.claim(name, remember=run.remember, timeout=run.timeout()):
                    self._on_claim_lost(job, name)
                    return
            self._stop_deferring(job)
            arguments = self._arguments(_WonJob(job), time)
            if iscoroutinefunction_partial(job.func):
                events.extend(await base.run_coroutine_job(*arguments))
            elif task is not None:
                # The scheduler's shutdown cancels this call, but cannot stop the thread.
                events.extend(await task.to_thread(base.run_job, *arguments))
            else:
                events.extend(await self._eventloop.run_in_executor(None, base.run_job, *arguments))

        async def as_task(task: _runs_asyncio.Run) -> None:
            async with AsyncExitStack() as stack:
                locks = self._instance_locks(job, run)
                for name in locks:
                    if lock := await cluster.try_lock(name, lease=self._lease):
                        stack.push_async_callback(_release_instance_async, lock)
                        break
                else:
                    if locks:
                        self._warn_of_instances(job)
                        raise _JobFailedError
                await execute(task)
            _raise_if_failed(events)

        if run.is_task:
            try:
                with suppress(_JobFailedError):
                    await _runs_asyncio.drive(cluster._work, self._runner(job, run), as_task)
            except SeafoamError as error:
                self._fall_back(job, error)
            else:
                return events
        await execute(None)
        return events
