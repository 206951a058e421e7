"""The idiom of leading: entered when elected, over when lost, whatever the cause."""

# Safety tests: never retried.

# ruff: noqa: PT012 - what a whole block raises at its end is what is tested

import asyncio
import json
import pickle
import threading
import time
from typing import Any

import pytest
import seafoam
from seafoam import ErrorCode, LeadershipLost, blocking
from support import (
    ENDLESS_MILLIS,
    LONG_LEASE,
    QUICK_VOTER,
    SECONDS,
    VOTER,
    fails,
    in_loop,
    in_time,
    joined,
    joined_blocking,
    needs_unix,
    output_of,
    own,
)

# Nobody listens at these ports: the nodes find each other by their seed.
LISTED = ["n0=127.0.0.1:1", "n1=127.0.0.1:2", "n2=127.0.0.1:3"]
THREE: dict[str, Any] = {"lighthouses": LISTED, "leader_lease_millis": 3000}
# Every successful renewal began before the lighthouses closed, so no lease outlasts this time.
LEASE_SECONDS = THREE["leader_lease_millis"] / 1000


async def for_ever() -> None:
    await asyncio.get_running_loop().create_future()


def has_resigned(cluster: seafoam.Cluster | blocking.Cluster, term: int) -> bool:
    """Return whether a term is over. A node that is alone soon leads again, in a later term."""
    lease = cluster.lease()
    return lease is None or lease.term > term


async def entered(clusters: list[seafoam.Cluster]) -> tuple[seafoam.Cluster, seafoam.Tenure]:
    """Return whoever of them comes to lead first, with its tenure, which is kept."""

    async def enter(cluster: seafoam.Cluster) -> tuple[seafoam.Cluster, seafoam.Tenure]:
        async with cluster.leadership(resign=False) as tenure:
            return cluster, tenure

    tasks = [asyncio.ensure_future(enter(cluster)) for cluster in clusters]
    done, rest = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED, timeout=SECONDS)
    for task in rest:
        task.cancel()
    return done.pop().result()


@in_loop
async def test_leaving_the_block_resigns() -> None:
    async with joined(1, **LONG_LEASE) as (cluster,):
        async with cluster.leadership() as tenure:
            assert cluster.is_leader()
            assert tenure.held()
            lease = tenure.lease()
            assert lease is not None
            assert (lease.term, lease.term_quality) == (tenure.term, tenure.term_quality)
            assert "held" in repr(tenure)
        assert has_resigned(cluster, tenure.term)
        assert not tenure.held()
        await tenure.wait_lost()
        await tenure.resign()
        async with cluster.leadership(resign=False) as kept:
            assert kept.term > tenure.term
            await tenure.resign()  # of a tenure that is over
            assert kept.held()
        assert cluster.is_leader()
        assert kept.held()


@pytest.mark.parametrize("wrap", [lambda it: it, asyncio.gather, asyncio.create_task])
@in_loop
async def test_a_lost_lead_cancels_the_block_and_raises(wrap) -> None:
    async with joined(1, **LONG_LEASE) as (cluster,):
        with pytest.raises(LeadershipLost) as caught:
            async with cluster.leadership() as tenure:
                resigning = asyncio.create_task(cluster.resign())
                await wrap(for_ever())
        await resigning
        assert caught.value.code is ErrorCode.NOT_LEADER
        assert caught.value.term == tenure.term
        assert str(tenure.term) in caught.value.message
        assert pickle.loads(pickle.dumps(caught.value)).term == tenure.term
        task = asyncio.current_task()
        assert task is not None
        assert task.cancelling() == 0
        await asyncio.sleep(0)  # the task goes on


@in_loop
async def test_a_transfer_and_a_close_end_the_block() -> None:
    # This lease outlasts a stall of 2 s. The first election waits for one lease.
    async with joined(3, **THREE | {"leader_lease_millis": 6000}) as clusters:
        leader, _ = await entered(clusters)
        heir = next(cluster for cluster in clusters if cluster is not leader)
        with pytest.raises(LeadershipLost):
            async with leader.leadership() as tenure:
                await leader.transfer_leadership(heir.local_node())
                await for_ever()
        with pytest.raises(LeadershipLost):
            async with heir.leadership() as next_tenure:
                assert next_tenure.term > tenure.term
                await heir.close()
                await for_ever()
        with fails(ErrorCode.CLOSED):
            async with heir.leadership():
                pass


@in_loop
async def test_the_block_ends_within_the_lease_if_the_lighthouses_fail() -> None:
    async def lead(cluster: seafoam.Cluster, inside: asyncio.Future[seafoam.Tenure]) -> None:
        async with cluster.leadership() as tenure:
            inside.set_result(tenure)
            await for_ever()

    async with joined(3, **THREE) as clusters:
        leader, _ = await entered(clusters)
        inside = asyncio.get_running_loop().create_future()
        block = asyncio.ensure_future(lead(leader, inside))
        tenure = await inside
        for cluster in clusters:
            if cluster is not leader:
                await cluster.close()
        await asyncio.sleep(LEASE_SECONDS)
        assert not leader.is_leader()
        assert not tenure.held()
        with pytest.raises(LeadershipLost):
            await in_time(block)


@in_loop
async def test_an_outer_cancellation_propagates() -> None:
    async with joined(1, **LONG_LEASE) as (cluster,):
        inside = asyncio.Event()

        async def block(then: str) -> None:
            async with cluster.leadership(resign=False):
                inside.set()
                if then == "both":
                    await cluster.resign()
                await for_ever()

        # Inside of the block, and while it waits to be entered.
        for then in ("inside", "waiting"):
            inside.clear()
            task = asyncio.ensure_future(block(then))
            if then == "inside":
                await in_time(inside.wait())
            else:
                await cluster.resign()
                await asyncio.sleep(0)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
        # A timeout around it, whose own cancellation must come out as such.
        with pytest.raises(TimeoutError) as caught:
            await asyncio.wait_for(block("inside"), 2)
        assert not isinstance(caught.value, seafoam.SeafoamError)


@in_loop
async def test_an_exception_in_the_block_propagates_and_resigns() -> None:
    async with joined(1, **LONG_LEASE) as (cluster,):
        with pytest.raises(ZeroDivisionError):
            async with cluster.leadership() as tenure:
                _ = 1 // 0
        assert has_resigned(cluster, tenure.term)
        leadership = cluster.leadership()
        async with leadership:
            with pytest.raises(RuntimeError, match="entered already"):
                await leadership.__aenter__()
        async with leadership:  # one after the other is fine
            assert cluster.is_leader()


@in_loop
async def test_two_blocks_never_overlap() -> None:
    inside: list[str] = []
    turns: list[int] = []
    enough = asyncio.Event()

    async def candidate(cluster: seafoam.Cluster) -> None:
        while not enough.is_set():
            try:
                async with cluster.leadership() as tenure:
                    inside.append(cluster.local_node().name)
                    assert len(inside) == 1, inside
                    turns.append(tenure.term)
                    try:
                        await asyncio.sleep(0.1)
                    finally:
                        inside.pop()
                if len(turns) > 3:
                    enough.set()
            except LeadershipLost:
                continue

    async with joined(3, **THREE) as clusters:
        tasks = [asyncio.ensure_future(candidate(cluster)) for cluster in clusters]
        await in_time(enough.wait())
        for task in tasks:
            task.cancel()
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
        for outcome in outcomes:
            assert outcome is None or isinstance(outcome, asyncio.CancelledError), outcome
    assert turns == sorted(set(turns))


@in_loop
async def test_leadership_fails_at_once_if_the_node_can_never_lead() -> None:
    async with seafoam.Cluster(**own(fallback=True)) as cluster:
        with fails(ErrorCode.NOT_VALID):
            async with cluster.leadership():
                pass


def test_threads_can_hold_a_tenure() -> None:
    with joined_blocking(1, **LONG_LEASE) as (cluster,):
        with cluster.leadership(timeout=SECONDS) as tenure:
            assert tenure.held()
            assert not tenure.wait_lost(0.01)
            waiter: list[bool] = []
            thread = threading.Thread(target=lambda: waiter.append(tenure.wait_lost(SECONDS)))
            thread.start()
            cluster.resign()
            thread.join(SECONDS)
            assert waiter == [True]
            assert not tenure.held()
        with cluster.leadership(resign=False) as kept:
            assert kept.term > tenure.term
        assert kept.held()
        with cluster.leadership():
            pass
        assert has_resigned(cluster, kept.term)


def test_the_wait_of_a_thread_for_the_lead_times_out() -> None:
    # A voter waits a lease before the first election.
    with joined_blocking(1, **VOTER | {"leader_lease_millis": ENDLESS_MILLIS}) as (cluster,):
        with pytest.raises(seafoam.SeafoamTimeoutError) as late, cluster.leadership(timeout=0.01):
            pass
        assert late.value.code is ErrorCode.TIMEOUT


def test_threads_see_a_tenure_end_by_expiry_and_by_close() -> None:
    with joined_blocking(3, **THREE) as clusters:
        while not (leader := next((each for each in clusters if each.is_leader()), None)):
            time.sleep(0.01)
        with leader.leadership(timeout=SECONDS) as tenure:
            for cluster in clusters:
                if cluster is not leader:
                    cluster.close()
            waiter: list[bool] = []
            thread = threading.Thread(target=lambda: waiter.append(tenure.wait_lost(SECONDS)))
            thread.start()
            time.sleep(LEASE_SECONDS)
            assert not leader.is_leader()
            assert not tenure.held()
            thread.join()
            assert waiter == [True]
        leader.close()
        assert tenure.wait_lost(0)
        assert not tenure.held()
        with fails(ErrorCode.CLOSED), leader.leadership():
            pass
    with (
        blocking.Cluster(**own(fallback=True)) as plain,
        fails(ErrorCode.NOT_VALID),
        plain.leadership(),
    ):
        pass


@needs_unix
def test_a_process_that_was_paused_beyond_its_lease_sees_the_tenure_end() -> None:
    source = """
    import json, os, subprocess, sys
    from seafoam import blocking

    stop = f"kill -STOP {os.getpid()}; sleep 1; kill -CONT {os.getpid()}"
    with blocking.Cluster(**json.loads(sys.argv[1])) as cluster:
        for _ in range(3):
            with cluster.leadership() as tenure:
                stopper = subprocess.Popen(["sh", "-c", stop])
                while not tenure.wait_lost(0.4):
                    assert tenure.held()
                stopper.wait()
    """
    assert output_of(source, json.dumps({**own(name="n0"), **QUICK_VOTER})) == ""


def test_the_lead_moves_when_the_last_of_its_blocks_has_ended() -> None:
    with joined_blocking(1, **LONG_LEASE) as (cluster,):
        with cluster.leadership(timeout=SECONDS) as first:
            with cluster.leadership(timeout=SECONDS) as second:
                second.resign()  # the end of the block resigns again
            with fails(ErrorCode.TIMEOUT), cluster.leadership(timeout=1):
                pass
        with cluster.leadership(timeout=SECONDS) as later:
            assert later.term > first.term
