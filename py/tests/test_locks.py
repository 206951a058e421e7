"""What Python adds to `lock`: cancellation, exceptions, and sharing between tasks and threads."""

# Safety tests: never retried.

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
import seafoam
from support import SECONDS, fails, in_loop, joined, joined_blocking, until_true


@in_loop
async def test_tasks_that_share_one_object_take_turns() -> None:
    tokens: list[int] = []

    async def work(locking: seafoam.Locking) -> None:
        async with locking as lock:
            tokens.append(lock.token)
            await asyncio.sleep(0.01)
            assert tokens[-1] == lock.token

    async with joined(2) as clusters:
        await asyncio.gather(*map(work, [cluster.lock("a") for cluster in clusters] * 3))
    assert (tokens, len(tokens)) == (sorted(set(tokens)), 6)


def test_one_object_begins_no_block_beside_one_that_has_lost_the_lock() -> None:
    with joined_blocking(1) as (cluster,):
        locking = cluster.lock("a", at_most=3600, timeout=SECONDS)
        lock = locking.__enter__()
        lock.extend(at_most=0.05)
        with pytest.raises(seafoam.LockLost, match="for each block"), locking:
            pytest.fail("its end could be taken for that of the first block")
        with pytest.raises(seafoam.LockLost):
            locking.__exit__(None, None, None)
        with locking as again:
            assert again.token > lock.token


@in_loop
async def test_cancelled_holders_and_waiters_leave_the_lock_free() -> None:
    async def hold(cluster: seafoam.Cluster, entered: asyncio.Event) -> None:
        async with cluster.lock("a", lease=3600):
            entered.set()
            await asyncio.Event().wait()

    async with joined(1) as (cluster,):
        entered = asyncio.Event()
        tasks = [asyncio.create_task(hold(cluster, entered)) for _ in range(3)]
        await entered.wait()
        with pytest.raises(TimeoutError, match="not acquired"):
            await cluster.lock("a", timeout=0).__aenter__()
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        assert all(task.cancelled() for task in tasks)
        async with cluster.lock("a", timeout=SECONDS) as lock:
            assert lock.held()


@pytest.mark.parametrize("behaviour", ["waits", "swallows", "blocks"])
@in_loop
async def test_no_block_can_hide_its_loss(behaviour: str) -> None:
    async def work(cluster: seafoam.Cluster) -> None:
        async with cluster.lock("a", at_most=3600) as lock:
            await lock.extend(at_most=0.05)
            if behaviour == "blocks":
                time.sleep(0.06)  # noqa: ASYNC251 - no cancellation can arrive
            elif behaviour == "swallows":
                with suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()
            else:
                await asyncio.Event().wait()

    async with joined(1) as (cluster,):
        with pytest.raises(seafoam.LockLost, match='"a" was lost'):
            await work(cluster)
        await asyncio.sleep(0.01)  # no cancellation may follow the block


@pytest.mark.parametrize("end", ["cancelled", "lost", "left", "released"])
@in_loop
async def test_a_block_lasts_as_long_as_its_thread(end: str) -> None:
    begun, may_end = threading.Event(), threading.Event()
    locks: list[seafoam.Lock] = []
    beside: list[asyncio.Task[None]] = []

    def migrate() -> None:
        begun.set()
        may_end.wait(SECONDS)

    async def work(cluster: seafoam.Cluster) -> None:
        at_most = 3600 if end == "lost" else None
        block = (
            await cluster.try_lock("a") if end == "released" else cluster.lock("a", at_most=at_most)
        )
        async with block as lock:
            assert lock
            locks.append(lock)
            if end in ("left", "released"):
                beside.append(asyncio.create_task(lock.to_thread(migrate)))
                await until_true(begun.is_set)
            else:
                await lock.to_thread(migrate)

    async with joined(1) as (cluster,):
        task = asyncio.create_task(work(cluster))
        await until_true(begun.is_set)
        if end == "lost":
            await locks[0].extend(at_most=0.05)
            await locks[0].wait_lost()
        for _ in range(3):
            await asyncio.wait([task], timeout=0.05)  # lets the block end, if it can
            assert not task.done()
            if end != "lost":
                assert not await cluster.try_lock("a")
                task.cancel()
        may_end.set()
        with pytest.raises(seafoam.LockLost if end == "lost" else asyncio.CancelledError):
            await task
        async with cluster.lock("a", timeout=SECONDS):
            pass


@in_loop
async def test_a_thread_needs_the_lock_and_passes_on_its_outcome() -> None:
    async with joined(1) as (cluster,):
        async with cluster.lock("a") as lock:
            assert await lock.to_thread("a b".split, sep=" ") == ["a", "b"]
            with pytest.raises(RuntimeError, match="StopIteration"):
                await lock.to_thread(iter("").__next__)
            with pytest.raises(TypeError, match="has not run"):
                _ = await lock.to_thread(asyncio.sleep, 0)
        with pytest.raises(seafoam.LockLost):
            await lock.to_thread(pytest.fail, "called without the lock")


@in_loop
async def test_a_block_that_cannot_be_cancelled_is_reported(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async with joined(1) as (cluster,):
        locking = cluster.lock("a", at_most=3600)
        lock = await asyncio.create_task(locking.__aenter__())
        await lock.extend(at_most=0.05)
        await until_true(lambda: "its block cannot be cancelled" in caplog.text)
        with pytest.raises(seafoam.LockLost):
            await locking.__aexit__(None, None, None)
    assert "its block cannot be cancelled" in caplog.text


def test_a_loss_replaces_errors_but_not_interruptions() -> None:
    with joined_blocking(1) as (cluster,):

        def fail(error: BaseException, *, loses: bool) -> None:
            with cluster.lock("a", timeout=SECONDS) as lock:
                if loses:
                    lock.release()
                raise error

        with pytest.raises(LookupError):
            fail(LookupError(), loses=False)
        with pytest.raises(SystemExit):
            fail(SystemExit(), loses=True)
        with pytest.raises(seafoam.LockLost) as lost:
            fail(LookupError(), loses=True)
        assert isinstance(lost.value.__cause__, LookupError)


def test_closing_ends_the_wait_of_a_thread() -> None:
    with ThreadPoolExecutor() as threads, joined_blocking(1) as (cluster,):
        assert cluster.try_lock("a", at_most=3600)
        waiting = threads.submit(cluster.lock("a").__enter__)
        with pytest.raises(TimeoutError):
            cluster.lock("a", timeout=0.05).__enter__()
        with pytest.raises(ValueError, match="lease"):
            cluster.try_lock("b", lease=0.001)
        cluster.close()
        with fails(match="closed"):
            waiting.result(SECONDS)


@pytest.mark.parametrize("inner", ["lock", "tenure", "task"])
def test_wait_lost_returns_when_a_lock_around_it_is_lost(inner: str) -> None:
    def wait(hold) -> None:
        assert not hold.wait_lost(0)
        outer.extend(at_most=0.3)
        seen.append(hold.wait_lost(SECONDS))

    seen: list[bool] = []
    with joined_blocking(1) as (cluster,), pytest.raises(seafoam.LockLost):  # noqa: PT012, SIM117
        with cluster.lock("outer", at_most=3600) as outer:
            if inner == "task":
                with fails("not_leader"):
                    cluster.run_task("t", None, wait)
            else:
                with cluster.lock("a") if inner == "lock" else cluster.leadership(job="a") as hold:
                    wait(hold)
    assert seen == [True]


@pytest.mark.parametrize("is_in_task", [False, True])
def test_wait_lost_shows_the_stop_of_a_job_except_in_a_task(is_in_task: bool) -> None:
    has_worker, seen = threading.Event(), []

    def block(_) -> None:
        with cluster.lock("a") as lock:
            worker.stop()
            seen.append(lock.wait_lost(0.3 if is_in_task else SECONDS))

    def job(run) -> None:
        assert has_worker.wait(SECONDS)
        seen.append(cluster.run_task("t", None, block) if is_in_task else block(run))

    with joined_blocking(1) as (cluster,):
        worker = cluster.run_as_leader(job, job="mailer")
        has_worker.set()
        worker.wait()
    assert seen == ([False, True] if is_in_task else [True, None])
