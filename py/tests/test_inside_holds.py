"""Which holds concern a piece of code: for `held`, for the outcome of a task, and for `leave`."""

import asyncio
import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from seafoam import ErrorCode, blocking
from support import (
    LONG_LEASE,
    SECONDS,
    fails,
    in_loop,
    joined,
    joined_blocking,
    own,
    until,
    until_true,
)
from test_stopped_work import Step, outcome_of, start

PATIENT = {**LONG_LEASE, "work_timeout_millis": 600_000}


@pytest.mark.parametrize("outer", ["function", "block"])
@in_loop
async def test_a_task_that_completes_in_a_stopping_job_is_done(outer):
    step, seen = Step(), []

    async def work(run):
        await run.to_thread(step)
        await asyncio.sleep(0.05)

    async def schedule(_=None):
        await cluster.run_task("report", None, work)
        seen.append("the job continues")

    async def lead():
        async with cluster.leadership(job="report"):
            await schedule()

    async with joined(2, **PATIENT) as (observer, cluster):
        call = asyncio.create_task(lead()) if outer == "block" else start(cluster, "job", schedule)
        await until_true(lambda: step.calls)
        leaving = asyncio.create_task(cluster.leave())
        await until_true(lambda: not cluster.is_leader(job="report"))
        await asyncio.sleep(0.2)  # nothing shows that the stop has reached `to_thread`
        step.may_end.set()
        await leaving
        await cluster.close()
        await asyncio.gather(call, return_exceptions=True)
        assert (seen, await outcome_of(observer)) == ([], "done")


@pytest.mark.parametrize("kind", ["task", "job"])
@pytest.mark.parametrize(
    ("caller", "checked"), [("run", "lock"), ("lock", "run"), ("lock", "lock")]
)
@in_loop
async def test_each_hold_shows_the_stop_to_a_function(kind, caller, checked):
    began, seen = threading.Event(), []

    def steps(hold):
        began.set()
        seen.append(until(lambda: not hold.held()))

    async def work(run):
        async with cluster.lock("inner") as lock:
            holds = {"run": run, "lock": lock}
            await holds[caller].to_thread(steps, holds[checked])
            seen.append("committed")

    async with joined(1, **PATIENT) as (cluster,):
        call = start(cluster, kind, work)
        await until_true(began.is_set)
        call.cancel()
        await asyncio.wait([call])
        assert seen == [True]
        assert kind == "job" or await outcome_of(cluster) == "failed"


def test_a_stopping_job_stops_its_lock_but_not_its_task():
    seen = []

    def job(run):
        with cluster.lock("inner") as lock:
            seen.append(lock.held())
            run.wait_lost()
            seen.append(lock.held())
            cluster.run_task("report", None, lambda task: seen.append(task.held()))

    with blocking.Cluster(**own(**PATIENT)) as cluster:
        with cluster.run_as_leader(job, job="mailer"):
            assert until(lambda: seen)
        assert seen == [True, False, True]


def test_a_lock_that_was_released_in_its_block_stops_nothing():
    with blocking.Cluster(**own(**PATIENT)) as cluster, cluster.try_lock("first") as first:
        assert first
        with cluster.lock("second") as second:
            first.release()
            assert second.held()


@pytest.mark.parametrize("kind", ["task", "lock", "job"])
@in_loop
async def test_leave_waits_for_work_whose_context_its_caller_has_only_inherited(kind):
    step, leaving = Step(), []

    async def leave():
        await until_true(lambda: step.calls)
        await cluster.leave()

    async def work(hold):
        leaving.append(asyncio.create_task(leave()))
        await hold.to_thread(step)

    async with joined(1, **PATIENT) as (cluster,):
        call = start(cluster, kind, work)
        await until_true(lambda: step.calls)
        has_left, _ = await asyncio.wait(leaving, timeout=1)
        step.may_end.set()
        await asyncio.gather(*leaving)
        call.cancel()
        await asyncio.wait([call])
        assert not has_left


@in_loop
async def test_leave_does_not_wait_for_the_holds_around_a_function_that_calls_it():
    async with joined(1, **PATIENT) as (cluster,):

        async def work(run):
            await run.to_thread(cluster.blocking.leave)

        async def call():
            async with cluster.lock("outer"):
                return await cluster.run_task("report", None, work)

        assert await asyncio.wait_for(call(), SECONDS)


@pytest.mark.parametrize("wrap", [asyncio.shield, lambda leave: asyncio.wait_for(leave, SECONDS)])
@in_loop
async def test_a_job_can_await_leave_through_another_task(wrap):
    async with joined(1, **PATIENT) as (cluster,):

        async def job(_):
            await wrap(cluster.leave())

        cluster.run_as_leader(job, job="mailer")
        await until_true(lambda: cluster.local_node().status == "left")


def test_the_exit_does_not_wait_for_a_lock_without_a_block():
    program = (
        "import json, sys, seafoam\n"
        "lock = seafoam.shared(**json.loads(sys.argv[1])).try_lock('single')\n"
        "assert lock"
    )
    command = [sys.executable, "-c", program, json.dumps(own(**PATIENT))]
    subprocess.run(command, check=True, timeout=SECONDS)


@pytest.mark.parametrize("ending", ["leave", "stop"])
@in_loop
async def test_the_cancellation_of_a_job_arrives_after_its_task(ending):
    has_begun, seen = asyncio.Event(), []

    async def work(_):
        has_begun.set()
        await asyncio.sleep(0.5)  # a cancellation would arrive here
        seen.append("the task completes")

    async def schedule(_):
        await cluster.run_task("report", None, work)
        await asyncio.Event().wait()

    async with joined(2, **PATIENT) as (observer, cluster):
        worker = cluster.run_as_leader(schedule, job="report")
        await has_begun.wait()
        await (cluster.leave() if ending == "leave" else worker.stop())
        assert seen == ["the task completes"]
        await cluster.leave()
        assert (await observer.tasks())[0].last_run.outcome == "done"


@pytest.mark.parametrize("outer", ["function", "block", "other thread"])
@pytest.mark.parametrize("check", ["held", "wait_lost"])
def test_a_task_that_has_seen_the_end_of_its_job_fails(outer, check):
    has_begun = threading.Event()

    def schedule(job):
        def work(_):
            has_begun.set()
            assert job.wait_lost(SECONDS) if check == "wait_lost" else until(lambda: not job.held())

        with fails(ErrorCode.NOT_LEADER):
            cluster.run_task("report", None, work)

    def lead():
        with cluster.leadership(job="report") as tenure:
            schedule(tenure) if outer == "block" else pool.submit(schedule, tenure).result()

    with joined_blocking(2, **PATIENT) as (observer, cluster), ThreadPoolExecutor() as pool:
        if outer == "function":
            cluster.run_as_leader(schedule, job="report")
        else:
            pool.submit(lead)
        assert has_begun.wait(SECONDS)
        cluster.leave()
        assert observer.tasks()[0].last_run.outcome == "failed"


def test_a_task_may_see_the_end_of_a_lock_that_it_has_taken():
    def work(_):
        with cluster.lock("table") as lock:
            pass
        assert not lock.held()

    with joined_blocking(1) as (cluster,):
        assert cluster.run_task("report", None, work)


@pytest.mark.parametrize("check", ["held", "wait_lost"])
@in_loop
async def test_a_task_in_asyncio_that_has_seen_the_end_of_its_job_fails(check):
    has_begun = asyncio.Event()

    async def schedule(job):
        async def work(run):
            has_begun.set()
            if check == "held":
                await run.to_thread(until, lambda: not job.held())
            else:
                await asyncio.create_task(job.wait_lost())

        await cluster.run_task("report", None, work)

    async with joined(2, **PATIENT) as (observer, cluster):
        cluster.run_as_leader(schedule, job="report")
        await has_begun.wait()
        await cluster.leave()
        assert (await observer.tasks())[0].last_run.outcome == "failed"
