"""Calls that give up a lock, task or job at an awkward moment. The observer must then get it."""

import asyncio
import contextlib
import time

import seafoam
import world
from driver import attempt, call, cancel
from report import violation
from style import IS_ASYNCIO, enter, handler, join, result, sleep, spawn, until

KINDS = ("lock", "task", "job")


async def hold(kind, cluster, name, function, timeout_s):
    """Call a coroutine function under a long lease, unless the wait for that times out."""
    if kind == "lock":
        async with enter(cluster.lock(name, lease=world.LONG_LEASE_S, timeout=timeout_s)) as held:
            await function(held)
    elif kind == "task":
        options = {"grace": max(timeout_s, 1), "lease": world.LONG_LEASE_S}
        await result(cluster.run_task(name, None, handler(function), **options))
    elif IS_ASYNCIO:
        async with contextlib.AsyncExitStack() as stack:
            with contextlib.suppress(asyncio.TimeoutError):
                async with asyncio.timeout(timeout_s):
                    tenure = await stack.enter_async_context(cluster.leadership(job=name))
                await function(tenure)
    else:
        with cluster.leadership(job=name, timeout=timeout_s) as tenure:
            await function(tenure)


async def observer_gets(kind, name, *, unless=lambda: False, check=lambda: None):
    """Report a violation if the observer cannot get it. `check` runs while the observer has it."""
    has_got = False

    async def note(_held):
        nonlocal has_got
        has_got = True
        check()

    deadline = time.monotonic() + world.PATIENCE_S
    while not (has_got or unless() or world.is_ending):
        if time.monotonic() > deadline:
            violation(f"abandoned {kind} stays held", name)
            return
        try:
            await hold(kind, world.observer, name, note, min(3, world.PATIENCE_S))
        except seafoam.SeafoamError:
            await sleep(0.05)


def expect_release(kind, name, context):
    async def check_release(_context):
        # A node that closes before it has sent the release keeps the name until its lease expires.
        await observer_gets(kind, name, unless=lambda: context.node.is_ending)

    world.checks.append(spawn(attempt(check_release, context)))


@call(5, nests=False, bound=None)
async def abandon(context):
    """End a wait at about the moment at which it succeeds."""
    kind, name = context.pick(*KINDS), world.unique("abandoned")
    delay_s = context.random.random() * context.pick(0.002, 0.01, 0.1)

    async def abandoned_wait(_context):
        timeout_s = 20 if IS_ASYNCIO else delay_s
        await hold(kind, context.cluster, name, lambda _held: sleep(0.002), timeout_s)

    is_contended = kind == "lock" and context.chance(0.5)
    first = await result(world.observer.try_lock(name)) if is_contended else None
    waiter = spawn(attempt(abandoned_wait, context))
    if first:
        await sleep(context.random.random() * 0.01)
        await result(first.release())
    await sleep(delay_s)
    if IS_ASYNCIO:
        await cancel(waiter, "cancellation", f"wait for a {kind}", context)
    await join([waiter])
    expect_release(kind, name, context)


@call(1, nests=False, bound=None)
async def close_under_a_lock(context):
    node, name = world.Node(work_timeout_millis=300), world.unique("kept")
    async with enter(node.cluster):
        await result(node.cluster.ready(2))
        kept = await result(node.cluster.try_lock(name, lease=world.LONG_LEASE_S))
    try:
        async with enter(await result(world.observer.try_lock(name))) as second:
            if kept and second:
                violation("close has released a lock", name)
    finally:
        await result(kept.release())
    await observer_gets("lock", name)


@call(1 if IS_ASYNCIO else 0, nests=False, bound=None)
async def close_under_a_thread(context):
    """A function of `to_thread` outlasts the block of its cluster, and keeps its hold that long."""
    cluster, name = world.Node(work_timeout_millis=300).cluster, world.unique("kept")
    kind, duration_s, phases = context.pick(*KINDS), context.random.random() * 1.5, []

    def function():
        phases.append("running")
        time.sleep(duration_s)
        phases.append("returned")

    def check_overlap():
        if phases == ["running"]:
            violation("overlap with a function of to_thread", f"{kind} {name}")

    async def work(held):
        await held.to_thread(function)

    async def hold_for_thread(_context):
        if kind == "job":
            await cluster.run_as_leader(work, job=name).wait()
        else:
            await hold(kind, cluster, name, work, 20)

    async with cluster:
        await cluster.ready(2)
        holder = spawn(attempt(hold_for_thread, context))
        if not await until(lambda: phases, 3):
            holder.cancel()
            return
        successor = spawn(observer_gets(kind, name, check=check_overlap))
        if context.chance(0.3):
            holder.cancel()
    if not cluster.is_closed():
        violation("open after its block", f"with a function of to_thread under a {kind}")
    await join([holder, successor])
