"""`leave` waits for the application's work, but not for work that cannot stop meanwhile."""

# Safety tests: never retried.

import asyncio
import json
import sys
import threading
import time
from collections.abc import Callable
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any

import pytest
import seafoam
from seafoam import blocking
from support import (
    ENDLESS_MILLIS,
    LONG_LEASE,
    SECONDS,
    VOTER,
    fails,
    in_loop,
    in_time,
    joined,
    joined_blocking,
    lease_is_renewed,
    own,
    python,
    until,
    until_true,
)

# For the tests of the order of handovers, which a stall of a third of the lease can spoil.
LEASE_MILLIS = 1000
STEADY: dict[str, Any] = {**VOTER, "leader_lease_millis": LEASE_MILLIS}
STOP_SECONDS = 3  # longer than a permit and its margin
# A call that waits for the work timeout hangs, and so fails its test.
PATIENT: dict[str, Any] = {"work_timeout_millis": ENDLESS_MILLIS}


@pytest.mark.parametrize("job", [None, "mailer"])
@lease_is_renewed(LEASE_MILLIS)
@in_loop
async def test_a_tenure_moves_after_its_block_has_ended(job: str | None) -> None:
    seen: list[str] = []

    async def lead(cluster: seafoam.Cluster, began: asyncio.Event) -> None:
        with suppress(seafoam.LeadershipLost):
            async with cluster.leadership(job=job):
                began.set()
                try:
                    await asyncio.Event().wait()
                finally:
                    await asyncio.sleep(STOP_SECONDS)
                    seen.append("stopped")

    async def succeed(cluster: seafoam.Cluster) -> None:
        async with cluster.leadership(job=job):
            seen.append("successor")

    async with joined(2, **STEADY, **PATIENT) as (voter, node):
        began = asyncio.Event()
        work = asyncio.create_task(lead(node, began))
        await began.wait()
        await asyncio.gather(work, succeed(voter), node.leave(timeout=1))
        assert seen == ["stopped", "successor"]


@lease_is_renewed(LEASE_MILLIS)
def test_keys_move_after_a_busy_reader_has_confirmed() -> None:
    def read(group: blocking.Group) -> None:
        for event in group:
            if isinstance(event, seafoam.WorkEvent):
                seen.append("added" if event.added else "removed")
                group.reply(event.id, b"")
                if event.added:
                    busy.set()
                    time.sleep(STOP_SECONDS)

    seen: list[str] = []
    busy = threading.Event()
    with joined_blocking(2, **STEADY) as (voter, node):
        first, second = node.group("feeds"), voter.group("feeds")
        first.share_exclusively(["feed"])
        reader = threading.Thread(target=read, args=(first,))
        reader.start()
        assert busy.wait(SECONDS)
        first.leave()
        second.share_exclusively(["feed"])
        next(each for each in second.events(SECONDS) if isinstance(each, seafoam.WorkEvent))
        assert seen == ["added", "removed"]
        reader.join()
        second.leave()
        read(second)  # gives the key back


@pytest.mark.parametrize("kind", ["lead", "job", "task", "lock", "try_lock", "function"])
def test_leave_does_not_wait_for_the_work_that_calls_it_but_keeps_its_hold(kind: str) -> None:
    def work(_: object = None) -> None:
        cluster.leave()
        seen.append(cluster.local_node().status)

    seen: list[object] = []
    with blocking.Cluster(**own(**LONG_LEASE, **PATIENT)) as cluster:
        if kind == "task":
            cluster.run_task("import", None, work)
        elif kind == "function":
            cluster.run_as_leader(work, job="mailer")
        elif kind.endswith("lock"):
            with getattr(cluster, kind)("import") as lock:
                assert lock
                work()
        else:
            with cluster.leadership(job="mailer" if kind == "job" else None):
                work()
        assert until(lambda: cluster.local_node().status == "left")
        assert seen == ["alive"]


def test_the_leave_of_one_cluster_says_nothing_about_the_work_of_another() -> None:
    with joined_blocking(2, **LONG_LEASE, **PATIENT) as (node, other):
        leaving = threading.Thread(target=node.leave)
        with node.lock("import"):
            other.leave()
            leaving.start()
            leaving.join(0.3)
            assert leaving.is_alive()
        leaving.join()


@pytest.mark.parametrize("kind", ["task", "lock", "cleanup"])
@in_loop
async def test_leave_does_not_wait_for_the_coroutine_that_calls_it(kind: str) -> None:
    async def work(_: object = None) -> None:
        with suppress(asyncio.CancelledError):  # the leave tells the work to stop
            await cluster.leave()
        await cluster.leave()
        seen.append(cluster.local_node().status)

    seen: list[object] = []
    async with joined(1, **LONG_LEASE, **PATIENT) as (cluster,):
        with suppress(seafoam.SeafoamError, seafoam.LockLost, seafoam.LeadershipLost):
            if kind == "task":
                await cluster.run_task("import", None, work)
            else:
                async with cluster.lock("import") if kind == "lock" else cluster.leadership():
                    await work()
        assert seen == ["alive"]
        await until_true(lambda: cluster.local_node().status == "left")


@in_loop
async def test_leave_does_not_wait_for_its_handler_or_for_a_block_that_has_ended() -> None:
    async with joined(1, **LONG_LEASE, **PATIENT) as (cluster,):
        async with cluster.leadership(resign=False):
            pass
        served = cluster.group("served")
        served.share_exclusively(["feed"])

        async def work(added: list[str], _: list[str]) -> None:
            if added:
                await cluster.leave()

        await in_time(served.serve(work=work, stop_on_error=True))
        # The node kept the key for the handler, and leaves in the background after its release.
        await until_true(lambda: cluster.local_node().status == "left")


@pytest.mark.skipif(sys.platform != "linux", reason="last wills need Linux")
def test_the_last_will_stays_in_force_after_an_uncaught_exception() -> None:
    source = """
import json, sys
from seafoam import blocking
cluster = blocking.Cluster.start(**json.loads(sys.argv[1]))
cluster.leadership(job="mailer").__enter__()
while not cluster.stats()["will_deposited"]:
    cluster.ping_node("n0")
cluster.ping_node("n0")
raise RuntimeError("intended")
"""
    config = own(**VOTER)
    with blocking.Cluster(name="n0", **config) as voter:
        arguments = json.dumps({**config, "initial_hosts": [voter.local_node().address]})
        assert "intended" in python(source, arguments).stderr
        assert until(lambda: voter.stats()["wills_executed"] == 1)


# Safety test: never retried.
@pytest.mark.parametrize(
    "decider",
    [{"arbiter": "in-process"}, VOTER, {"arbiter": "none"}],
    ids=["arbiter", "voter", "machine"],
)
@pytest.mark.slow
@in_loop
async def test_each_handover_waits_for_all_functions_of_the_leader(decider: dict[str, Any]) -> None:
    working: list[seafoam.Cluster] = []
    overlaps: list[int] = []

    async def work(cluster: seafoam.Cluster, stop_seconds: float, _: seafoam.Run) -> None:
        overlaps.extend(1 for other in working if other is not cluster)
        working.append(cluster)
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(stop_seconds)
            working.remove(cluster)

    async with joined(2, **decider) as clusters:
        for cluster in clusters:
            for stop_seconds in (0, 0.3):
                cluster.run_as_leader(partial(work, cluster, stop_seconds))
        await until_true(lambda: len(working) == 2)
        first = working[0]
        (second,) = (each for each in clusters if each is not first)
        with fails(match="nobody"):
            await first.transfer_leadership("nobody")
        assert first.is_leader(), "a rejected transfer changes nothing"
        await first.resign()
        assert first not in working
        await until_true(lambda: working == [second, second])
        await second.transfer_leadership(first.local_node().name)
        await until_true(lambda: working == [first, first])
        first.set("leader_eligible", "false")
        assert not first.is_leader()
        await until_true(lambda: working == [second, second])
    assert not overlaps


def test_resign_does_not_wait_for_the_thread_that_calls_it() -> None:
    cluster = blocking.Cluster(**own(arbiter="in-process", **PATIENT))
    with cluster, cluster.leadership() as tenure:
        cluster.resign()
        assert not tenure.held()


@pytest.mark.parametrize("kind", ["lead", "job", "task", "lock", "key", "key of that group"])
def test_work_can_send_and_lock_while_its_node_leaves(kind: str) -> None:
    def finish(_: object = None) -> None:
        began.set()
        time.sleep(0.6)  # longer than a group takes to leave
        with node.try_lock("cleanup") as lock:
            sender.publish(b"locked" if lock else b"not locked")

    def work() -> None:
        if kind == "task":
            node.run_task("import", None, finish)
        elif kind.startswith("key"):
            feeds = node.group("feeds") if kind == "key" else sender
            feeds.share_exclusively(["feed"])
            feeds.serve(work=lambda added, _: began.set() if added else finish())
        else:
            job = None if kind == "lead" else "mailer"
            with node.lock("import") if kind == "lock" else node.leadership(job=job):
                finish()

    began = threading.Event()
    with joined_blocking(2) as (other, node):
        receiver, sender = other.group("news"), node.group("news")
        sender.ready(2)
        worker = threading.Thread(target=work)
        worker.start()
        assert began.wait(SECONDS)
        node.leave()
        worker.join()
        events = receiver.events(SECONDS)
        message = next(each for each in events if isinstance(each, seafoam.MessageEvent))
        assert message.bytes == b"locked"


@pytest.mark.parametrize("kind", ["reads", "polls", "waits"])
def test_a_job_that_can_stop_by_itself_gets_messages_during_a_leave(kind: str) -> None:
    with joined_blocking(2, **PATIENT) as (node, other):
        group, sender = node.group("news"), other.group("news")
        sender.ready(2)
        began, received = threading.Event(), []

        def finish(_: object, payload: bytes) -> None:
            received.append(payload)
            group.leave()

        def work(run: blocking.Run) -> None:
            if kind != "reads":
                assert run.held() if kind == "polls" else not run.wait_lost(0)
            began.set()
            if kind == "reads":
                messages = (it for it in group.events() if isinstance(it, seafoam.MessageEvent))
                finish(None, next(messages).bytes)
            else:
                group.serve(message=finish)

        node.run_as_leader(work, job="j")
        assert began.wait(SECONDS)
        # The delay stands for a reply that arrives while the node leaves.
        threading.Timer(0.5, sender.post, [b"done"]).start()
        node.leave()
        assert received == [b"done"]


@pytest.mark.parametrize(
    ("kind", "checks"), [("lock", True), ("task", True), ("task", False), ("job", True)]
)
@lease_is_renewed(LEASE_MILLIS)
@in_loop
async def test_a_blocking_function_keeps_its_hold_after_leave(kind: str, checks: bool) -> None:
    seen: list[str] = []
    told_to_stop, may_end = threading.Event(), threading.Event()
    scheduled = time.time()

    def migrate(hold: seafoam.Run | seafoam.Lock) -> None:
        seen.append("begins")
        if checks:
            until(lambda: not hold.held())
        told_to_stop.set()
        may_end.wait(SECONDS)
        seen.append("ends")

    async def follow(_: object) -> None:
        seen.append("successor")
        await asyncio.sleep(0)

    async def hold(cluster: seafoam.Cluster, work: Callable[[Any], Any], at: float) -> object:
        if kind == "task":
            return await cluster.run_task("migrate", at, work, retries=2)
        if kind == "job":
            async with cluster.run_as_leader(work, job="migrate") as worker:
                return await worker.wait()
        with suppress(seafoam.LockLost):
            async with cluster.lock("migrate") as lock:
                return await work(lock)
        return None

    async with joined(2, **STEADY, work_timeout_millis=300) as (voter, node):
        first = asyncio.create_task(hold(node, lambda it: it.to_thread(migrate, it), scheduled))
        await until_true(lambda: "begins" in seen)
        second = asyncio.create_task(hold(voter, follow, scheduled + 0.001))
        try:
            await in_time(node.__aexit__(None, None, None))
            assert "ends" not in seen
            await until_true(told_to_stop.is_set)
            await asyncio.wait([second], timeout=STOP_SECONDS)
        finally:
            may_end.set()
        await until_true(lambda: "successor" in seen and voter.node("n1").status == "left")
        assert seen[:3] == ["begins", "ends", "successor"]
        if kind == "task" and not checks:  # it could not see its stop, so it has completed
            assert await first is True
        elif kind == "task":  # it may have stopped early
            with pytest.raises(seafoam.SeafoamError) as caught:
                await first
            # The node closes when the run has ended, which can be before the call asks for a retry.
            assert caught.type is seafoam.LeadershipLost or caught.value.code == "closed"
        else:
            assert await first is None
        second.cancel()


@in_loop
async def test_the_cluster_closes_while_a_function_outlasts_its_block() -> None:
    began, may_end = threading.Event(), threading.Event()
    seen: list[object] = []

    def export(cluster: blocking.Cluster) -> None:
        began.set()
        may_end.wait(SECONDS)
        try:
            cluster.broadcast(b"exported")
            seen.append(len(cluster.all_nodes()))
        except seafoam.SeafoamError as error:
            seen.append(error.code)

    config = own(work_timeout_millis=100, **LONG_LEASE)
    async with seafoam.Cluster(**config) as node:
        worker = node.run_as_leader(lambda run: run.to_thread(export, node.blocking), job="j")
        await until_true(began.is_set)
    may_end.set()
    await in_time(worker.wait())
    assert seen == [seafoam.ErrorCode.CLOSED]
    await until_true(node.is_closed)


@in_loop
async def test_a_blocking_function_that_reads_events_ends_with_the_block() -> None:
    began = threading.Event()

    def follow(cluster: blocking.Cluster) -> None:
        for _ in cluster.events(initial=True):
            began.set()
        with suppress(seafoam.SeafoamError):
            list(cluster.events())  # a later subscription ends too

    config = own(work_timeout_millis=100, **LONG_LEASE)
    async with seafoam.Cluster(**config) as node:
        worker = node.run_as_leader(lambda run: run.to_thread(follow, node.blocking), job="j")
        await until_true(began.is_set)
    await in_time(worker.wait())


@pytest.mark.parametrize("leaves", [True, False])
@pytest.mark.parametrize("kind", ["lead", "job", "lock", "lock of the caller"])
def test_a_hold_outlasts_close_until_its_work_ends(kind: str, leaves: bool) -> None:
    job = "mailer" if kind == "job" else None
    began, may_end = threading.Event(), threading.Event()

    def hold(cluster, timeout):
        if kind.startswith("lock"):
            return cluster.lock("migrate", timeout=timeout)
        return cluster.leadership(job=job, timeout=timeout)

    def end_cluster() -> None:
        if leaves:
            node.leave()
        node.close()

    def work() -> None:
        with hold(node, SECONDS):
            if kind == "lock of the caller":
                end_cluster()
            began.set()
            may_end.wait(SECONDS)

    config = {"arbiter": "in-process", "work_timeout_millis": 100}
    with (
        lease_is_renewed(LEASE_MILLIS),
        joined_blocking(2, leader_lease_millis=LEASE_MILLIS, **config) as (other, node),
    ):
        worker = threading.Thread(target=work)
        worker.start()
        try:
            assert began.wait(SECONDS)
            if kind != "lock of the caller":
                end_cluster()
            with fails(seafoam.ErrorCode.CLOSED):
                node.broadcast(b"late")
            with fails(seafoam.ErrorCode.TIMEOUT), hold(other, STOP_SECONDS):
                pass
        finally:
            may_end.set()
            worker.join()
        with hold(other, SECONDS):
            assert until(lambda: other.node("n1").status == "left")


@pytest.mark.parametrize("block", ["ignores", "checks", "awaits"])
@in_loop
async def test_a_block_that_outlasts_close_fails_only_if_it_could_see_its_stop(block: str) -> None:
    def migrate(lock: seafoam.Lock) -> None:
        node.blocking.close()
        time.sleep(0.1)  # for the cancellation of the block
        assert block != "checks" or not lock.held()

    async with joined(1, **LONG_LEASE, work_timeout_millis=500) as (node,):
        with nullcontext() if block == "ignores" else pytest.raises(seafoam.LockLost):
            async with node.lock("migrate") as lock:
                await lock.to_thread(migrate, lock)
                if block == "awaits":
                    with suppress(asyncio.CancelledError):
                        await asyncio.Event().wait()
        await asyncio.sleep(0.05)  # no cancellation is left over
