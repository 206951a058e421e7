"""What a cancellation does to the function of a task, job or lock, and to its outcome."""

# Safety tests: never retried.

import asyncio
import gc
import logging
import selectors
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import anyio
import pytest
import seafoam
from seafoam import blocking
from support import LONG_LEASE, SECONDS, fails, in_loop, joined, own, until, until_true


async def outcome_of(cluster):
    """Wait for the end of the only task's run, and return its outcome."""
    deadline = time.monotonic() + SECONDS
    while (outcome := str((await cluster.tasks())[0].last_run.outcome)) == "running":
        assert time.monotonic() < deadline
        await asyncio.sleep(0.01)
    return outcome


class Step:
    """A blocking function that runs until the test lets it end."""

    def __init__(self):
        self.calls = 0
        self.may_end = threading.Event()

    def __call__(self):
        self.calls += 1
        assert self.may_end.wait(SECONDS)
        return "result"

    async def cancel_during_call(self, cancel):
        await until_true(lambda: self.calls)
        cancel()
        for _ in range(10):
            await asyncio.sleep(0)
        self.may_end.set()


@pytest.mark.parametrize(("steps", "outcome"), [(1, "done"), (2, "failed")])
@in_loop
async def test_a_cancelled_task_is_done_if_its_last_step_has_completed(steps, outcome):
    step = Step()

    async def work(run):
        for _ in range(steps):
            await run.to_thread(step)

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = asyncio.create_task(cluster.run_task("report", None, work))
        await step.cancel_during_call(call.cancel)
        await asyncio.wait([call])
        assert (call.cancelled(), step.calls, await outcome_of(cluster)) == (True, 1, outcome)


@pytest.mark.parametrize("cancelled", [["call"], ["call", "work"], ["work", "call"]])
@in_loop
async def test_a_function_that_swallows_its_cancellation_has_failed(cancelled):
    began, tasks = asyncio.Event(), {}

    async def work(_):
        tasks["work"] = asyncio.current_task()
        began.set()
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    async with joined(1, **LONG_LEASE) as (cluster,):
        tasks["call"] = asyncio.create_task(cluster.run_task("report", None, work))
        await began.wait()
        for name in cancelled:
            tasks[name].cancel()
        await asyncio.wait(tasks.values())
        assert await outcome_of(cluster) == "failed"


def start(cluster, kind, work):
    """Run a function under a hold, in a new asyncio task."""

    async def call():
        if kind == "task":
            await cluster.run_task("report", None, work)
        elif kind == "lock":
            async with cluster.lock("report") as lock:
                await work(lock)
        else:
            async with cluster.run_as_leader(work, job="report") as worker:
                await worker.wait()

    return asyncio.create_task(call())


@pytest.mark.parametrize("kind", ["lock", "job"])
@in_loop
async def test_one_cancellation_of_to_thread_does_not_interrupt_the_cleanup(kind):
    step, seen = Step(), []

    async def work(hold):
        try:
            seen.append(await hold.to_thread(step))
        finally:
            await asyncio.sleep(0.05)
            seen.append("cleaned")

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = start(cluster, kind, work)
        await step.cancel_during_call(call.cancel)
        await asyncio.wait([call])
        assert call.cancelled()
        assert seen == ["cleaned"]


@pytest.mark.parametrize("kind", ["task", "lock", "job"])
@in_loop
async def test_a_cancellation_tells_the_function_of_to_thread_to_stop(kind):
    began, seen = threading.Event(), []

    def loop(hold):
        began.set()
        seen.append(until(lambda: not hold.held()))

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = start(cluster, kind, lambda hold: hold.to_thread(loop, hold))
        await until_true(began.is_set)
        call.cancel()
        await asyncio.wait([call])
        assert seen == [True]
        assert kind != "task" or await outcome_of(cluster) == "failed"


@in_loop
async def test_the_timeout_of_one_step_stops_neither_the_task_nor_another_step():
    other, seen = Step(), []

    async def work(run):
        def poll():
            assert until(lambda: other.calls and not run.held())
            other.may_end.set()

        beside = asyncio.create_task(run.to_thread(lambda: other() and run.held()))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(run.to_thread(poll), 0.05)
        seen.append(await beside)

    async with joined(1, **LONG_LEASE) as (cluster,):
        assert await cluster.run_task("report", None, work)
        assert (seen, await outcome_of(cluster)) == ([True], "done")


@in_loop
async def test_a_task_that_outlasts_the_block_of_its_cluster_raises_its_own_error():
    step = Step()
    async with joined(1, **LONG_LEASE, work_timeout_millis=100) as (cluster,):
        call = start(cluster, "task", lambda run: run.to_thread(lambda: step() and run.held()))
        await until_true(lambda: step.calls)
    step.may_end.set()
    with pytest.raises(seafoam.LeadershipLost):
        await call


@in_loop
async def test_a_cancelled_task_runs_on_after_a_completed_function():
    step, seen = Step(), []

    async def work(run):
        seen.append(await run.to_thread(step))
        async with cluster.lock("commit"):
            await asyncio.sleep(0.1)
        await asyncio.sleep(0.1)
        seen.append("committed")

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = start(cluster, "task", work)
        await step.cancel_during_call(call.cancel)
        await asyncio.wait([call])
        assert (call.cancelled(), seen) == (True, ["result", "committed"])
        assert await outcome_of(cluster) == "done"


@pytest.mark.parametrize("end", ["timeout", "cancellation", "all", "loss"])
@in_loop
async def test_a_task_does_not_run_on_for_ever(end):
    step, seen, tasks = Step(), [], []

    async def work(run):
        seen.append(await run.to_thread(step))
        tasks.append(asyncio.current_task())
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        await asyncio.sleep(0.05)
        seen.append("cleaned")

    async def caller():
        async with cluster.lock("outer") as locks["outer"]:
            await cluster.run_task("report", None, work)

    locks, millis = {}, 200 if end == "timeout" else 600_000
    async with joined(1, **LONG_LEASE, work_timeout_millis=millis) as (cluster,):
        call = asyncio.create_task(caller())
        await step.cancel_during_call(call.cancel)
        await until_true(lambda: tasks)
        if end == "loss":
            locks["outer"]._runner.end(None)
        elif end != "timeout":
            for task in [*tasks, call] if end == "all" else [call]:
                task.cancel()
        await asyncio.wait([call], timeout=SECONDS)
        assert call.cancelled()
        assert end == "all" or seen == ["result", "cleaned"]
        assert await outcome_of(cluster) == "failed"


@in_loop
async def test_a_function_can_commit_on_the_loop_after_its_stop():
    step, loop = Step(), asyncio.get_running_loop()

    def compute_and_commit():
        asyncio.run_coroutine_threadsafe(asyncio.sleep(0.01, step()), loop).result()

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = start(cluster, "task", lambda run: run.to_thread(compute_and_commit))
        await step.cancel_during_call(call.cancel)
        await asyncio.wait([call])
        assert await outcome_of(cluster) == "done"


@in_loop
async def test_a_second_cancellation_ends_a_cleanup():
    started, cleans, may_end, seen = asyncio.Event(), asyncio.Event(), asyncio.Event(), []

    async def work(_):
        try:
            started.set()
            await asyncio.Event().wait()
        finally:
            cleans.set()
            await may_end.wait()
            seen.append("flushed")

    async with joined(1, **LONG_LEASE) as (cluster,):
        call = start(cluster, "task", work)
        for event in (started, cleans):
            await event.wait()
            call.cancel()
        for _ in range(10):
            await asyncio.sleep(0)
        may_end.set()
        await asyncio.wait([call])
        assert (call.cancelled(), seen) == (True, [])


@in_loop
async def test_the_timeout_of_a_step_is_raised_and_hides_no_later_stop():
    async def work(run):
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.01):
                await run.to_thread(time.sleep, 0.1)
        call.cancel()
        seen.append("timeout")
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    async with joined(1, **LONG_LEASE) as (cluster,):
        seen, call = [], start(cluster, "task", work)
        await asyncio.wait([call])
        assert (seen, await outcome_of(cluster)) == (["timeout"], "failed")


@pytest.mark.parametrize("first", ["call", "work"])
@in_loop
async def test_a_task_keeps_its_completed_step_if_all_tasks_are_cancelled(first):
    step, tasks = Step(), {}

    async def work(run):
        tasks["work"] = asyncio.current_task()
        await run.to_thread(step)

    def cancel_all():
        for name in sorted(tasks, key=lambda name: name != first):
            tasks[name].cancel()

    async with joined(1, **LONG_LEASE) as (cluster,):
        tasks["call"] = start(cluster, "task", work)
        await step.cancel_during_call(cancel_all)
        await asyncio.wait(tasks.values())
        assert await outcome_of(cluster) == "done"


@pytest.mark.parametrize("source", ["asyncio", "anyio"])
@in_loop
async def test_a_cancelled_call_returns_after_the_cleanup_of_its_function(source):
    began, seen = asyncio.Event(), []

    async def work(_):
        began.set()
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.2)
            seen.append("cleaned")

    async def call(cluster):
        try:
            await cluster.run_task("report", None, work)
        finally:
            seen.append("returned")

    async with joined(1, **LONG_LEASE) as (cluster,):
        if source == "anyio":
            async with anyio.create_task_group() as tasks:
                tasks.start_soon(call, cluster)
                await began.wait()
                tasks.cancel_scope.cancel()
        else:
            task = asyncio.create_task(call(cluster))
            await began.wait()
            task.cancel()
            await asyncio.wait([task])
        assert seen == ["cleaned", "returned"]


@in_loop
async def test_a_second_cancellation_interrupts_the_cleanup_but_still_waits_for_it():
    began, cleans, seen = asyncio.Event(), asyncio.Event(), []

    async def work(run):
        began.set()
        try:
            await asyncio.Event().wait()
        finally:
            cleans.set()
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            seen.append(run.held())

    async with joined(1, **LONG_LEASE) as (cluster,):
        task = asyncio.create_task(cluster.run_task("report", None, work))
        for event in began, cleans:
            await event.wait()
            task.cancel()
        await asyncio.wait([task])
        assert seen == [True]


@in_loop
async def test_a_cancel_scope_does_not_cut_the_leave_short():
    config = own(**LONG_LEASE)
    async with seafoam.Cluster(**config) as observer:
        seeds = [observer.local_node().address]
        with anyio.CancelScope() as scope:
            async with seafoam.Cluster(name="other", initial_hosts=seeds, **config) as other:
                await other.ready(2)
                worker = other.run_as_leader(lambda run: run.wait_lost(), job="mailer")
                await until_true(lambda: other.is_leader(job="mailer"))
                scope.cancel()
                await anyio.sleep_forever()
        assert other.is_closed()
        await worker.wait()
        await until_true(lambda: observer.node("other").status == "left")


def test_a_cancel_scope_does_not_make_the_loop_spin():
    class Selector(selectors.DefaultSelector):
        turns = 0

        def select(self, timeout=None):
            self.turns += 1
            return super().select(timeout)

    async def main():
        async with seafoam.Cluster(**own(**LONG_LEASE)) as cluster, cluster.lock("export") as lock:
            before = selector.turns
            with anyio.move_on_after(0.05):
                await lock.to_thread(time.sleep, 0.5)
            return selector.turns - before

    selector = Selector()
    loop = asyncio.SelectorEventLoop(selector)
    try:
        assert loop.run_until_complete(main()) < 50
    finally:
        loop.close()


@in_loop
async def test_a_function_that_waits_for_a_thread_at_its_stop_logs_nothing():
    errors, step, loop = [], Step(), asyncio.get_running_loop()
    loop.set_exception_handler(lambda _, context: errors.append(context))
    loop.set_default_executor(ThreadPoolExecutor(1))

    async def work(run):
        loop.run_in_executor(None, step)
        await run.to_thread(pytest.fail, "called after the stop")

    async with joined(1, **LONG_LEASE) as (cluster,):
        worker = cluster.run_as_leader(work, job="mailer")
        await until_true(lambda: step.calls)
        stopping = asyncio.create_task(worker.stop())
        await asyncio.sleep(0.1)
        step.may_end.set()
        await stopping
    gc.collect()
    assert errors == []


class Unusual(BaseException):
    pass


@pytest.mark.parametrize("error", [SystemExit, Unusual])
def test_a_job_on_a_thread_is_retried_after_any_exception(error, caplog):
    attempts = []

    def work(run):
        attempts.append(run.attempt)
        if run.attempt == 1:
            raise error(1)
        run.wait_lost()

    config = own(**LONG_LEASE)
    with blocking.Cluster(**config) as cluster, cluster.run_as_leader(work, job="j"):
        assert until(lambda: attempts == [1, 2] and error.__name__ in caplog.text)


@pytest.mark.parametrize("code", [0, 1, "text"])
def test_no_exit_code_ends_a_worker(code):
    attempts = []

    def work(run):
        attempts.append(run.attempt)
        sys.exit(code)

    with blocking.Cluster(**own(**LONG_LEASE)) as cluster:
        cluster.run_as_leader(work, job="j")
        assert until(lambda: attempts[:2] == [1, 2])


@pytest.mark.parametrize("place", ["coroutine", "thread"])
@in_loop
async def test_a_job_in_asyncio_is_retried_after_an_unusual_exception(place):
    attempts = []

    async def work(run):
        attempts.append(run.attempt)
        if run.attempt == 1 and place == "thread":
            await run.to_thread(sys.exit, 1)
        elif run.attempt == 1:
            raise Unusual
        await run.wait_lost()

    async with joined(1, **LONG_LEASE) as (cluster,):
        cluster.run_as_leader(work, job="j")
        await until_true(lambda: attempts == [1, 2])


def test_a_second_call_for_a_job_waits(caplog):
    caplog.set_level(logging.WARNING)
    running = []

    def work(run):
        running.append(run)
        run.wait_lost()
        running.remove(run)

    with blocking.Cluster(**own(**LONG_LEASE)) as cluster:
        first = cluster.run_as_leader(work, job="mailer")
        assert until(lambda: running)
        term = running[0].token
        cluster.run_as_leader(work, job="mailer")
        assert until(lambda: 'two calls for the job "mailer"' in caplog.text)
        with fails(seafoam.ErrorCode.TIMEOUT), cluster.leadership(job="mailer", timeout=0.2):
            pass
        assert len(running) == 1
        first.stop()
        assert until(lambda: [run.token > term for run in running] == [True])


@pytest.mark.parametrize("call", ["run_as_leader", "leadership"])
@pytest.mark.parametrize("job", ["mailer", None])
@in_loop
async def test_a_tenure_that_a_blocked_loop_does_not_start_moves(call, job):
    began = asyncio.Event()

    async def work(run):
        began.set()
        await run.wait_lost()

    async def lead(cluster):
        async with cluster.leadership(job=job):
            began.set()

    async with joined(2, work_timeout_millis=500, **LONG_LEASE) as (healthy, stuck):
        with healthy.blocking.leadership(job=job, timeout=SECONDS):
            if call == "leadership":
                waiting = asyncio.create_task(lead(stuck))
            else:
                waiting = asyncio.create_task(stuck.run_as_leader(work, job=job).wait())
            await asyncio.sleep(0.5)
        # From here on, the loop is blocked.
        assert until(lambda: stuck.is_leader(job=job))
        with healthy.blocking.leadership(job=job, timeout=SECONDS):
            await asyncio.sleep(0.2)
            assert not began.is_set(), "the late result must not start the work"
        await began.wait()
    await waiting
