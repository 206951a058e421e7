"""Scheduled tasks, locks and the functions of leaders, on real sockets."""

# Safety tests: never retried.

import asyncio
import gc
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime
from typing import Any

import pytest
import seafoam
from seafoam import blocking
from support import (
    SECONDS,
    VOTER,
    fails,
    in_loop,
    joined,
    joined_blocking,
    own,
    run,
    until,
    until_true,
)

from harness import Process

ARBITER: dict[str, Any] = {"arbiter": "in-process"}
DECIDERS = pytest.mark.parametrize("config", [VOTER, ARBITER, {}], ids=["voter", "arbiter", "none"])


@DECIDERS
@in_loop
async def test_a_failure_is_retried_with_a_higher_token(config: dict[str, Any]) -> None:
    runs: list[tuple[int, int]] = []

    async def work(run: seafoam.Run) -> None:
        assert run.held()
        runs.append((run.attempt, run.token))
        if run.attempt == 1:
            raise LookupError("intended")

    async with joined(2, **config) as clusters:
        now = time.time()
        calls = (it.run_task("report", now, work, retries=1) for it in clusters)
        results = await asyncio.gather(*calls, return_exceptions=True)
        assert True in results
        assert not await clusters[0].run_task("report", now, work, retries=5)
        with pytest.raises(LookupError, match="intended"):
            await clusters[0].run_task("report", None, work)
    assert [attempt for attempt, _ in runs] == [1, 2, 1]
    assert runs[0][1] < runs[1][1] < runs[2][1] < 2**53


def test_a_function_that_returns_a_coroutine_has_failed() -> None:
    async def forgets_await(_: seafoam.Run) -> object:
        return asyncio.sleep(0)

    async def main() -> None:
        async with joined(1, **ARBITER) as (cluster,):
            with pytest.raises(TypeError, match="coroutine sleep"):
                await cluster.run_task("report", None, forgets_await)

    run(main())
    with blocking.Cluster(**own(**ARBITER)) as cluster, pytest.raises(TypeError, match="sleep"):
        cluster.run_task("report", None, lambda _: asyncio.sleep(0))


@in_loop
async def test_an_occurrence_waits_for_the_earlier_run_or_is_missed() -> None:
    async with joined(2, **VOTER) as (one, other):
        order: list[str] = []
        may_end, now = asyncio.Event(), time.time()

        async def slow(_: seafoam.Run) -> None:
            order.append("starts")
            await may_end.wait()
            order.append("ends")

        async def note(_: seafoam.Run) -> None:
            order.append("other")

        first = asyncio.create_task(one.run_task("report", now - 4, slow))
        await until_true(lambda: bool(order))
        waiting = asyncio.create_task(other.run_task("report", now - 1, note))
        assert not await other.run_task("report", now - 3, note, overlap="skip")
        assert not await other.run_task("report", now - 2, note, grace=1)
        may_end.set()
        assert (await first, await waiting) == (True, True)
        assert not await one.run_task("report", now - 3, note)
        assert order == ["starts", "ends", "other"]


@in_loop
async def test_leave_waits_for_a_run_and_a_run_without_its_voter_is_cancelled() -> None:
    async with joined(3, **VOTER) as (voter, one, other):
        started, may_end = asyncio.Queue[seafoam.Run](), asyncio.Event()

        async def work(run: seafoam.Run) -> None:
            started.put_nowait(run)
            await may_end.wait()

        running = asyncio.create_task(one.run_task("report", None, work))
        held = await started.get()
        leaving = asyncio.create_task(one.leave())
        assert await asyncio.wait([leaving], timeout=0.3) == (set(), {leaving})
        assert held.held()
        may_end.set()
        assert await running
        await leaving

        may_end.clear()
        running = asyncio.create_task(other.run_task("report", None, work, lease=2))
        await started.get()
        await voter.close()
        with pytest.raises(seafoam.LeadershipLost):
            await running
        with pytest.raises(seafoam.SeafoamTimeoutError, match="it needs 1 votes: n0"):
            await other.try_lock("any", timeout=0.1)


def test_the_run_of_a_killed_process_starts_elsewhere() -> None:
    program = (
        "import sys, time, seafoam.blocking\n"
        "def work(run): print(run.token, flush=True); time.sleep(60)\n"
        "with seafoam.blocking.Cluster() as it:\n"
        "    it.run_task('report', float(sys.argv[1]), work, lease=3)\n"
    )
    config, now = own(name="n0", **VOTER), time.time()
    runs: list[tuple[int, int]] = []
    with blocking.Cluster(**config) as voter:
        settings = {**config, "name": "n1", "initial_hosts": voter.local_node().address}
        env = {f"SEAFOAM_{key.upper()}": str(value).lower() for key, value in settings.items()}
        command = [sys.executable, "-c", program, str(now)]
        with Process(command, env=os.environ | env) as child:
            token = int(child.read_line())
            child.kill()
        assert not voter.run_task("report", now, pytest.fail)  # type: ignore[arg-type]
        assert voter.run_task(
            "report", now, lambda it: runs.append((it.attempt, it.token)), retries=1
        )
    assert runs[0][0] == 2
    assert runs[0][1] > token


@DECIDERS
def test_a_lock_excludes_threads_and_names_its_holder(config: dict[str, Any]) -> None:
    with joined_blocking(2, **config) as clusters:
        inside, tokens = threading.Lock(), list[int]()

        def contend(cluster: blocking.Cluster) -> None:
            while 0 not in tokens and len(tokens) < 40:
                with cluster.try_lock("counter", timeout=SECONDS) as lock:
                    if lock:
                        tokens.append(lock.token if inside.acquire(blocking=False) else 0)
                        inside.release()

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(contend, clusters * 2))
        assert len(tokens) >= 40
        assert tokens == sorted(set(tokens) - {0})

        assert clusters[1].try_lock("kept", at_most=600)
        gc.collect()
        clusters[1].leave()
        assert clusters[0].try_lock("kept").holder == "n1"
        short = clusters[0].try_lock("short", at_most=0.2)
        assert short
        assert short.wait_lost(SECONDS)
        assert until(lambda: bool(clusters[0].try_lock("short", at_most=0.2)))


@pytest.mark.parametrize("error", [LookupError, asyncio.CancelledError])
def test_the_function_of_a_leader_is_retried_and_stopped(
    caplog: pytest.LogCaptureFixture, error: type[BaseException]
) -> None:
    steps: list[str] = []

    async def work(run: seafoam.Run) -> None:
        steps.append(f"attempt {run.attempt}")
        if run.attempt == 1:
            raise error("intended\x1b[2J\nforged")
        try:
            await asyncio.Event().wait()
        finally:
            steps.append("stopped")

    async def main() -> None:
        async with joined(1) as (cluster,):
            async with cluster.run_as_leader(work, job="mailer"):
                await until_true(lambda: "attempt 2" in steps)
            assert steps == ["attempt 1", "attempt 2", "stopped"]
            assert not cluster.is_leader(job="mailer")

    run(main())
    assert until(lambda: f"{error.__name__}: intended\\u{{1b}}[2J\n    forged" in caplog.text)
    assert "LeadershipLost" not in caplog.text


def test_a_function_that_hangs_loses_its_job() -> None:
    started, may_end = threading.Event(), threading.Event()

    def hang(_: blocking.Run) -> None:
        started.set()
        may_end.wait()

    with joined_blocking(2) as (one, other), ExitStack() as stack:
        stack.enter_context(one.run_as_leader(hang, job="mailer", progress_timeout=0.1))
        stack.callback(may_end.set)
        assert started.wait(SECONDS)
        with other.leadership(job="mailer", timeout=SECONDS):
            assert not one.is_leader(job="mailer")


def test_wrong_arguments_and_configurations_are_rejected_immediately() -> None:
    with blocking.Cluster(**own()) as cluster:
        now = time.time()
        wrong: dict[str, Any] = {
            "time zone": lambda: cluster.run_task("a", datetime.now(), id),
            "after 2001": lambda: cluster.run_task("a", now * 1000, id),
            "1 to 100": lambda: cluster.run_task("a" * 101, now, id),
            "grace": lambda: cluster.run_task("a", now, id, grace=0),
            "a lease is": lambda: cluster.run_task("a", now, id, lease=0.5),
            "retries": lambda: cluster.run_task("a", now, id, retries=-1),
            "wait, skip or allow": lambda: cluster.run_task("a", now, id, overlap="x"),  # type: ignore[arg-type]
            "at_most": lambda: cluster.try_lock("a", at_least=2, at_most=1),
        }
        for text, call in wrong.items():
            with fails(match=text):
                call()
        with pytest.raises(TypeError, match="coroutine"):
            cluster.run_task("a", now, asyncio.sleep)  # type: ignore[arg-type]
    with blocking.Cluster(**own(fallback=True)) as cluster:
        with fails(match="never lead"):
            cluster.run_as_leader(id, job="mailer")
        with fails(match="not_valid: a task needs an arbiter or voters"):
            cluster.run_task("a", now, id)


@pytest.mark.parametrize(
    ("form", "outcome", "expected"),
    [
        ("one call", "done", ["exported"]),
        ("failing call", "failed", []),
        # The cancellation arrives at the next `to_thread`, even in a `finally` clause.
        ("further steps", "failed", ["exported", "a further step"]),
    ],
)
@in_loop
async def test_a_task_that_is_cancelled_during_its_thread_begins_no_other(form, outcome, expected):
    begun, may_end, steps = threading.Event(), threading.Event(), []

    def export():
        begun.set()
        may_end.wait(SECONDS)
        if form == "failing call":
            raise ValueError(form)
        steps.append("exported")

    async def with_cleanup(run):
        try:
            await run.to_thread(export)
            steps.append("a further step")
        finally:
            await run.to_thread(steps.append, "cleaned")

    def work(run):
        return with_cleanup(run) if form == "further steps" else run.to_thread(export)

    async with joined(1) as (cluster,):
        task = asyncio.create_task(cluster.run_task("export", None, work))
        await until_true(begun.is_set)
        # A second cancellation, as by `asyncio.run`, would not wait for a cleanup.
        for _ in range(1 if form == "further steps" else 2):
            task.cancel()
            await asyncio.sleep(0)
        may_end.set()
        with pytest.raises(asyncio.CancelledError):
            await task
        await cluster.run_task("other", None, lambda _: asyncio.sleep(0))
        last_run = (await cluster.tasks())[0].last_run
        assert last_run is not None
        assert (last_run.outcome, steps) == (outcome, expected)


@pytest.mark.parametrize("is_awaited", [True, False])
@in_loop
async def test_a_run_lasts_as_long_as_its_thread(is_awaited: bool) -> None:
    begun, may_end = threading.Event(), threading.Event()
    runs: list[seafoam.Run] = []

    def export() -> None:
        begun.set()
        may_end.wait(SECONDS)

    async def work(run: seafoam.Run) -> None:
        runs.append(run)
        beside = asyncio.create_task(run.to_thread(export))
        await (beside if is_awaited else asyncio.Event().wait())

    async with joined(1) as (cluster,):
        task = asyncio.create_task(cluster.run_task("export", None, work))
        await until_true(begun.is_set)
        for _ in range(3):
            task.cancel()
            await asyncio.wait([task], timeout=0.05)  # lets the run end, if it can
            assert (task.done(), runs[0].held()) == (False, True)
        may_end.set()
        with pytest.raises(asyncio.CancelledError):
            await task
        with pytest.raises(seafoam.LeadershipLost):
            await runs[0].to_thread(pytest.fail, "called after the run")


def test_a_job_that_fails_during_a_leave_announces_no_retry(
    caplog: pytest.LogCaptureFixture,
) -> None:
    has_begun = threading.Event()

    def fail(run) -> None:
        has_begun.set()
        run.wait_lost()
        raise OSError("intended")

    with joined_blocking(1) as (cluster,):
        cluster.run_as_leader(fail, job="mailer")
        assert has_begun.wait(SECONDS)
        cluster.leave()
        assert until(lambda: "OSError: intended" in caplog.text)
    assert "takes part again" not in caplog.text
