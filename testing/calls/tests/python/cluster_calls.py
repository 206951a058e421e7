"""Calls for the life of a node, its members, and its events."""

import contextlib
import gc

import world
from driver import MAX_DEPTH, CarelessError, attempt, call, careless, random_call
from report import timed, violation
from style import IS_ASYNCIO, enter, read_until, result, run, spawn


@call(3)
async def start(context):
    await result(context.cluster.start())
    context.node.has_started = True


@call(8, nests=False)
async def replace(context):
    """Replace a node that has left or closed, so that most calls meet a running one."""
    if context.node.is_ending:
        try:
            place = world.nodes.index(context.node)
        except ValueError:
            return  # another caller has replaced it
        world.checks.append(spawn(attempt(close, context.fork(1))))
        world.nodes[place] = context.node = world.Node()
        if context.chance(0.5):
            await add_callback(context)
    if not context.node.has_started:
        await start(context)


@call(0.5)
async def leave(context):
    context.node.is_ending = True
    with timed("leave", context.node.name):
        await result(context.cluster.leave(context.pick(0, 0.1, 5, 5)))


@call(0.3)
async def close(context):
    node = context.node
    had_started, node.is_ending = node.has_started, True
    with timed("close with callbacks" if node.has_callbacks else "close", node.name):
        await result(node.cluster.close())
    if had_started and not node.cluster.is_closed():
        violation("open after close", node.name)


@call(0.5, nests=False, bound="leave")
async def cluster_block(context):
    context.node = world.Node()
    with contextlib.suppress(CarelessError):
        async with enter(context.cluster):
            for _ in range(3):
                await careless(context)
    if not context.cluster.is_closed():
        violation("open after its block", context.node.name)


@call(2)
async def ready(context):
    members, valid = context.pick(None, 2, 99), context.chance(0.2)
    await result(context.cluster.ready(members, valid=valid, timeout=context.timeout()))


@call(3)
async def read_state(context):
    names = ("local_node", "all_nodes", "stats", "leader", "is_leader", "validity", "maps")
    getattr(context.cluster, context.pick(*names, "__repr__"))()


@call(3)
async def change_tags(context):
    cluster, text = context.cluster, str(context.random.random())
    context.pick(
        lambda: cluster.set_tag("tag", text),
        lambda: cluster.remove_tag("tag"),
        lambda: cluster.set_tags({"other": text}),
        lambda: cluster.set_meta(text),
    )()


@call(5)
async def broadcast(context):
    if context.chance(0.3):
        await result(context.cluster.broadcast_with_receipt("x", context.timeout()))
    else:
        context.cluster.broadcast("x" * context.pick(0, 10, 10, 300))


@call(2)
async def send(context):
    cluster, to = context.cluster, context.pick(*world.nodes).name
    await result(cluster.send(to, "x") if context.chance(0.7) else cluster.ping_node(to))


def random_kinds(context):
    return context.pick(None, ["status"], ["node"], ["broadcast"], ["message", "lagged"])


@call(3)
async def add_callback(context):
    node, inner = context.node, context.fork(1)
    handle, is_removed = None, False

    def remove():
        nonlocal is_removed
        handle.remove()
        is_removed = True

    def callback(_event):
        if is_removed:
            violation("callback after its removal", node.name)
        if handle and inner.chance(0.1):
            with timed("removal", "by the callback itself"):
                remove()
        if not IS_ASYNCIO:
            run(careless(inner))
        elif inner.chance(0.15):
            raise CarelessError
        elif inner.chance(0.2):
            world.checks.append(spawn(random_call(inner.fork(MAX_DEPTH))))

    node.has_callbacks = True
    handle = node.cluster.on_event(callback, random_kinds(context))
    node.removers.append(remove)


@call(2)
async def remove_callback(context):
    try:
        remove = context.node.removers.pop(0)
    except IndexError:
        return
    for _ in range(2):
        with timed("removal" if IS_ASYNCIO else "removal of a running callback", "remove"):
            remove()


@call(1, lasts=True, bound="end of a loop")
async def read_events(context):
    async def is_last(_event):
        await careless(context)
        return context.chance(0.05)

    capacity, initial = context.pick(None, 1), context.chance(0.5)
    await read_until(context.cluster.events(random_kinds(context), capacity, initial), is_last)


@call(2)
async def drop_handles(context):
    context.node.groups.pop(context.pick("plain", "state", "none"), None)
    context.cluster.events(random_kinds(context), initial=True)
    gc.collect(1)
