"""Calls for locks, tasks, jobs and the lead, which check that each has one holder."""

import collections
import time

import world
from driver import MAX_DEPTH, call, careless
from report import violation
from style import IS_ASYNCIO, enter, handler, result

_holders = collections.defaultdict(list)
_attempts = set()


async def work(name, hold, context, *, is_shared_in_node=False):
    own = (context.node, hold)
    others = [
        other
        for node, other in list(_holders[name])
        if not (is_shared_in_node and node is context.node)
    ]
    # `hold` began before the first test and lasts beyond it, so both were held at that moment.
    if any(other.held() for other in others) and hold.held():
        violation("two holders", name)
    _holders[name].append(own)
    try:
        if IS_ASYNCIO and hasattr(hold, "to_thread") and context.chance(0.3):
            await hold.to_thread(time.sleep, context.random.random() * 0.1)
        await careless(context)
    finally:
        _holders[name].remove(own)


@call(5)
async def lock(context):
    name = context.pick("lock1", "lock2", "lock3")
    async with enter(context.cluster.lock(name, timeout=context.timeout())) as held:
        await work(name, held, context)


@call(3)
async def try_lock(context):
    name, at_most = context.pick("lock1", "lock2", "lock3"), context.pick(None, 2)
    tried = await result(context.cluster.try_lock(name, timeout=0.5, at_most=at_most))
    async with enter(tried):
        if tried:
            await work(name, tried, context)
        if context.chance(0.3):
            await result(tried.release())


@call(2)
async def start_job(context):
    job, inner, worker = context.pick(None, "job1", "job2"), context.fork(1), None
    # The calls of one node share the lead, but not a job.
    is_shared = job is None

    async def function(run):
        await work(job or "the lead", run, inner, is_shared_in_node=is_shared)
        if not IS_ASYNCIO and worker and inner.chance(0.2):
            worker.stop()
        await result(run.wait_lost())

    timeout = context.pick(None, None, 1)
    worker = context.cluster.run_as_leader(handler(function), job=job, progress_timeout=timeout)
    if context.chance(0.7):
        context.node.workers.append(worker)


@call(2, nests=False, bound="end of a loop")
async def stop_job(context):
    try:
        worker = context.node.workers.pop(0)
    except IndexError:
        return
    for _ in range(2):
        await result(worker.stop())


@call(1, lasts=True, bound="end of a loop")
async def leadership(context):
    async with enter(context.cluster.leadership(job="job3")) as tenure:
        await work("job3", tenure, context, is_shared_in_node=True)
        if context.chance(0.3):
            await result(tenure.resign())


@call(1)
async def move_the_lead(context):
    cluster, to = context.pick(context.cluster, world.observer), context.pick(*world.nodes).name
    await result(cluster.resign() if context.chance(0.5) else cluster.transfer_leadership(to))


@call(3)
async def run_task(context):
    name, scheduled = context.pick("task1", "task2"), int(time.time())
    inner, retries = context.fork(MAX_DEPTH), context.pick(0, 1)

    async def function(run):
        if (name, scheduled, run.attempt) in _attempts:
            violation("attempt ran twice", f"attempt {run.attempt} of {name} at {scheduled}")
        _attempts.add((name, scheduled, run.attempt))
        await work(name, run, inner)

    options = {"grace": 2, "retries": retries, "lease": 2}
    await result(context.cluster.run_task(name, scheduled, handler(function), **options))


@call(1)
async def claim(context):
    cluster, name = context.cluster, f"claim{context.random.randrange(20)}"
    await result(
        cluster.claim(name, remember=86_400, timeout=context.timeout())
        if context.chance(0.7)
        else cluster.tasks()
    )
