"""Measures each bound once on a quiet node, so that no seed depends on chance for that."""

import threading

import world
from abandoned import observer_gets
from cluster_calls import close, read_events, start
from driver import MAX_DEPTH, Context, attempt, cancel
from group_calls import serve, watch_map
from interrupts import interrupt
from report import timed
from style import IS_ASYNCIO, enter, join, result, sleep, spawn


async def started_node(random):
    context = Context(world.Node(), random, MAX_DEPTH)
    await start(context)
    await result(context.cluster.ready(2))
    return context


async def wait_for_members(context):
    await result(context.cluster.ready(99, timeout=None))


async def stop_a_wait(context):
    if IS_ASYNCIO:
        task = spawn(wait_for_members(context))
        await sleep(0.05)
        await cancel(task, "cancellation", "ready", context)
    else:
        interrupt("ready", context, 0.05)


async def close_with_waiting_calls(context):
    functions = (wait_for_members, read_events, serve, watch_map)
    waits = [spawn(attempt(each, context.fork(MAX_DEPTH))) for each in functions]
    await sleep(0.05)
    await close(context)
    await join(waits)


async def remove_and_close_with_callbacks(context):
    cluster, context.node.has_callbacks = context.cluster, True
    handle = cluster.on_event(lambda _event: None, ["message"])
    with timed("removal", "an idle callback"):
        handle.remove()
    has_begun, may_return = threading.Event(), threading.Event()

    def stuck(_event):
        has_begun.set()
        may_return.wait()

    if not IS_ASYNCIO:  # it would block the event loop
        handle = cluster.on_event(stuck, initial=True)
        has_begun.wait()
        with timed("removal of a running callback", "a stuck callback"):
            handle.remove()
    await close(context)
    may_return.set()


async def measure(random):
    context = await started_node(random)
    await stop_a_wait(context)
    await close_with_waiting_calls(context)
    await remove_and_close_with_callbacks(await started_node(random))


async def commit_faults(random):
    """Be the control: keep a lock, and delay a `close`."""
    context = await started_node(random)
    cluster = context.cluster
    async with enter(cluster.lock("leaked", lease=world.LONG_LEASE_S)):
        await observer_gets("lock", "leaked")

    class SlowCluster:
        is_closed = cluster.is_closed

        async def close(self):
            await sleep(2.5)
            await result(cluster.close())

    context.node.cluster = SlowCluster()
    await close(context)
