"""Each pair of job, task and lock, with a stop or a loss while a function of `to_thread` runs."""

import asyncio
import contextlib
import itertools
import threading
import uuid

import pytest
import seafoam

from harness import LONG_S, store_directory

KINDS = ("job", "task", "lock")
PAIRS = list(itertools.product(KINDS, KINDS))
# Nothing shows that a cancellation has reached `to_thread`. If it is later, a test proves less.
ARRIVAL_S = 0.2


class Nest:
    """An inner hold in an outer one. The inner block commits the result of a blocking function."""

    def __init__(self, cluster, outer, inner, expiring=()):
        self.cluster, self.expiring = cluster, expiring
        self.kinds, self.holds = {"outer": outer, "inner": inner}, {}
        self.has_begun, self.may_return = threading.Event(), threading.Event()
        self.has_committed = False

    async def hold(self, name, body):
        async def work(hold):
            self.holds[name] = hold
            await body()

        if self.kinds[name] == "lock":
            times = {"at_most": 2} if name in self.expiring else {"lease": 900}
            async with self.cluster.lock(name, **times) as lock:
                await work(lock)
        elif self.kinds[name] == "task":
            return await self.cluster.run_task(name, None, work, lease=900)
        else:
            async with self.cluster.run_as_leader(work, job=name) as worker:
                await worker.wait()
        return None

    def compute(self):
        self.has_begun.set()
        assert self.may_return.wait(LONG_S)

    async def inner_work(self):
        await self.holds["inner"].to_thread(self.compute)
        self.has_committed = True

    async def shut_down(self):
        await self.cluster.leave()
        await self.cluster.close()

    async def play(self, disturb, *, continues=False):
        """Disturb the function, and return the outer call when it has ended."""

        async def outer_work():
            await self.hold("inner", self.inner_work)
            if continues:
                await asyncio.Event().wait()

        call = asyncio.create_task(self.hold("outer", outer_work))
        try:
            assert await asyncio.to_thread(self.has_begun.wait, LONG_S)
            await disturb()
            await asyncio.sleep(ARRIVAL_S)
        finally:
            self.may_return.set()
        await asyncio.wait([call], timeout=LONG_S)
        if not call.done():
            call.cancel()
            pytest.fail("the outer work was never told to stop")
        with contextlib.suppress(asyncio.CancelledError):
            call.exception()
        return call


def node():
    return seafoam.Cluster(
        cluster_name=uuid.uuid4().hex,
        arbiter="none",
        store_dir=store_directory(),
        listen_ip="127.0.0.1",
        listen_port=0,
        multicast_enabled=False,
        work_timeout_millis=200,
    )


@pytest.mark.parametrize(("outer", "inner"), PAIRS)
def test_the_outer_work_stops_when_the_node_leaves(outer, inner):
    async def main():
        async with node() as cluster:
            nest = Nest(cluster, outer, inner)
            await nest.play(nest.shut_down, continues=True)
            assert nest.has_committed == (inner == "task" or "job" not in (outer, inner))

    asyncio.run(main())


@pytest.mark.parametrize(("outer", "inner"), [it for it in PAIRS if "job" not in it])
@pytest.mark.parametrize("closes", [False, True])
def test_work_that_completes_succeeds_when_the_node_leaves(outer, inner, closes):
    async def main():
        async with node() as cluster:
            nest = Nest(cluster, outer, inner)
            call = await nest.play(nest.shut_down if closes else cluster.leave)
            assert nest.has_committed
            assert call.result() is (True if outer == "task" else None)

    asyncio.run(main())


@pytest.mark.parametrize(
    ("outer", "inner", "lost"),
    [
        *(("lock", inner, ["outer"]) for inner in KINDS),
        *((outer, "lock", ["inner"]) for outer in ("task", "lock")),
        ("lock", "lock", ["outer", "inner"]),
    ],
    ids=str,
)
def test_nothing_is_committed_after_a_lock_is_lost(outer, inner, lost):
    async def main():
        async with node() as cluster:
            # The first grants of a cluster can take longer than the lock lasts.
            async with cluster.leadership(job="other"), cluster.lock("other"):
                pass
            nest = Nest(cluster, outer, inner, lost)

            async def expire():
                for name in lost:
                    await nest.holds[name].wait_lost()

            call = await nest.play(expire)
            assert not nest.has_committed
            assert isinstance(call.exception(), seafoam.LockLost)

    asyncio.run(main())
