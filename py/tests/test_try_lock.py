"""What Python adds to `try_lock`: its result must be tested, and its block reports a loss."""

# Safety tests: never retried.

import asyncio
import gc
from collections.abc import Callable
from contextlib import suppress

import pytest
import seafoam
from seafoam import blocking
from support import SECONDS, in_loop, joined, joined_blocking

UNTESTED = "under `if lock:`"


@pytest.mark.parametrize("is_held", [False, True])
def test_an_untested_result_fails_with_and_without_the_lock(*, is_held: bool) -> None:
    with joined_blocking(1) as (cluster,):
        if is_held:
            assert cluster.try_lock("a", at_most=3600)
        with pytest.raises(RuntimeError, match=UNTESTED), cluster.try_lock("a") as lock:
            repr(lock)
        with pytest.raises(RuntimeError, match=UNTESTED):
            cluster.try_lock("a").release()
        with cluster.try_lock("a") as lock:
            assert bool(lock) != is_held, "the failed calls have released the lock"


@pytest.mark.parametrize("is_held", [False, True])
@in_loop
async def test_an_untested_result_fails_in_asyncio(*, is_held: bool) -> None:
    async with joined(1) as (cluster,):
        if is_held:
            assert await cluster.try_lock("a", at_most=3600)
        with pytest.raises(RuntimeError, match=UNTESTED):
            async with await cluster.try_lock("a"):
                pass
        with pytest.raises(RuntimeError, match=UNTESTED):
            await (await cluster.try_lock("a")).release()
        async with await cluster.try_lock("a") as lock:
            assert bool(lock) != is_held, "the failed calls have released the lock"


@pytest.mark.parametrize(
    "look", [bool, blocking.Lock.held, lambda lock: lock.holder, lambda lock: lock.token]
)
def test_each_look_at_the_result_counts(look: Callable[[blocking.Lock], object]) -> None:
    with joined_blocking(1) as (cluster,):
        with cluster.try_lock("a") as lock:
            look(lock)
        assert not lock.held()


def test_a_lock_that_was_not_acquired_has_a_holder_and_no_token() -> None:
    with joined_blocking(1) as (cluster,), cluster.lock("a"), cluster.try_lock("a") as lock:
        assert lock.holder == cluster.local_node().name
        with pytest.raises(seafoam.LockLost, match=UNTESTED):
            _ = lock.token


def test_the_error_of_a_block_is_not_replaced() -> None:
    with joined_blocking(1) as (cluster,), pytest.raises(LookupError), cluster.try_lock("a"):
        raise LookupError


def test_a_result_that_is_dropped_untested_warns() -> None:
    def drop(cluster: blocking.Cluster) -> None:
        cluster.try_lock("a", at_most=3600)
        gc.collect()

    with joined_blocking(1) as (cluster,), pytest.warns(RuntimeWarning, match=UNTESTED):
        drop(cluster)


def test_only_the_first_release_of_a_lost_lock_fails() -> None:
    with joined_blocking(1) as (cluster,), cluster.try_lock("a", at_most=3600) as lock:
        assert lock
        lock.extend(at_most=0.05)
        assert lock.wait_lost(SECONDS)
        with pytest.raises(seafoam.LockLost, match='"a" was lost'):
            lock.release()


@pytest.mark.parametrize("behaviour", ["waits", "swallows", "releases"])
@in_loop
async def test_no_block_can_hide_its_loss(behaviour: str) -> None:
    async def work(cluster: seafoam.Cluster) -> None:
        async with await cluster.try_lock("a", at_most=3600) as lock:
            assert lock
            try:
                await lock.extend(at_most=0.05)
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                if behaviour == "releases":
                    with suppress(seafoam.LockLost):
                        await lock.release()
                if behaviour != "swallows":
                    raise

    async with joined(1) as (cluster,):
        with pytest.raises(seafoam.LockLost, match="was lost"):
            await work(cluster)
        await asyncio.sleep(0.01)  # no cancellation may follow the block


@in_loop
async def test_a_block_continues_after_its_own_release() -> None:
    async with joined(1) as (cluster,), await cluster.try_lock("a") as lock:
        assert lock
        await lock.release()
        async with cluster.lock("a", timeout=SECONDS) as second:
            await asyncio.sleep(0.05)
            assert (lock.held(), second.held()) == (False, True)
