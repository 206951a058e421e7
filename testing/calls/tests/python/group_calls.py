"""Calls for groups, subjects and maps."""

import world
from driver import call, careless
from style import enter, handler, read_until, result

HANDLERS = (
    *("message", "request", "state", "merge", "work", "member", "lagged"),
    *("subject_message", "subject_request", "presence"),
)


def random_group(context):
    return context.node.group(context.pick("plain", "state"))


def open_map(cluster):
    return cluster.map("map", timeout=0.5, lease=2)


async def read_some(stream, context, chance_to_stop):
    async def is_last(_item):
        return context.chance(chance_to_stop)

    await read_until(stream, is_last)


@call(1)
async def leave_group(context):
    group = random_group(context)
    group.leave()
    if context.chance(0.7):
        context.node.groups.pop(group.name, None)


@call(1, bound="end of a loop")
async def group_block(context):
    async with enter(context.cluster.group("block")) as group:
        await result(group.announce("room", "key"))
        await careless(context)


@call(3, lasts=True, bound="end of a loop")
async def serve(context):
    async def handle(*_arguments):
        await careless(context)
        return "x"

    handlers = dict.fromkeys(HANDLERS, handler(handle))
    await result(random_group(context).serve(**handlers, stop_on_error=context.chance(0.2)))


@call(0.5, lasts=True)
async def read_group(context):
    group = random_group(context)

    async def is_last(event):
        if hasattr(event, "id") and context.chance(0.9):
            group.reply(event.id, "")
        return context.chance(0.05)

    await read_until(group, is_last)


@call(8)
async def send_to_group(context):
    group, to = random_group(context), context.pick(*world.nodes).name
    payload, timeout = b"x" * context.pick(0, 100, 100_000), context.timeout()
    chosen = context.pick(
        lambda: group.post(payload),
        lambda: group.publish(payload, timeout),
        lambda: group.publish(payload, timeout, subject="news.1"),
        lambda: group.send(to, payload, timeout),
        lambda: group.request(to, payload, timeout),
        lambda: group.request_subject("news.1", payload, timeout),
        lambda: read_some(group.ask(payload, timeout), context, 0.5),
        lambda: group.ready(2, timeout),
    )
    await result(chosen())


@call(4)
async def use_subjects(context):
    group = random_group(context)
    chosen = context.pick(
        lambda: group.subscribe("news.*"),
        lambda: group.unsubscribe("news.*"),
        lambda: group.announce("room", "key", "value"),
        lambda: group.withdraw("room", "key"),
        lambda: group.presence("room"),
        lambda: group.watch_presence("room"),
        lambda: group.unwatch_presence("room"),
    )
    await result(chosen())


@call(1)
async def share_keys(context):
    group = random_group(context)
    share = group.share if group.name == "plain" else group.share_exclusively
    share([f"key{number}" for number in range(context.random.randrange(7))])


@call(6)
async def use_map(context):
    shared, key = open_map(context.cluster), context.pick("a", "b", "c")
    chosen = context.pick(
        lambda: shared.ready(context.timeout()),
        lambda: shared.get(key),
        lambda: shared.set(key, "1", ttl=context.pick(None, 0.1)),
        lambda: shared.add(key),
        lambda: shared.delete(key),
        lambda: shared.touch(key, 1),
        lambda: shared.peek(key),
        shared.scan,
        shared.entries,
    )
    await result(chosen())


@call(0.5, lasts=True)
async def watch_map(context):
    await read_some(open_map(context.cluster).watch(), context, 0.1)
