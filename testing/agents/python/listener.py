"""The roles `listener` and `listener_asyncio`."""

import asyncio
import sys

import seafoam
import seafoam.blocking

from output import say

ROLE, WAY = sys.argv[1:]
STATES = ["status", "node", "lagged"]
cluster = seafoam.Cluster() if ROLE == "listener_asyncio" else seafoam.blocking.Cluster()


def state_of(node):
    return node.tags.get("state", "-")


def block_if_asked(word):
    if word == "block":
        say("blocked")
        sys.stdin.readline()


def on_status(node, _status):
    say(f"{'in' if node.is_healthy else 'out'} {node.name} {state_of(node)}")


def on_broadcast(_origin, payload):
    block_if_asked(payload.decode())
    say(f"broadcast {payload.decode()}")
    if payload == b"report":
        say("healthy " + " ".join(f"{it.name}={state_of(it)}" for it in cluster.healthy_nodes()))


def on_event(event):
    match event:
        case seafoam.StatusEvent():
            on_status(event.node, event.status)
        case seafoam.NodeEvent():
            block_if_asked(state_of(event.node))
            say(f"changed {event.node.name} {state_of(event.node)}")
        case seafoam.BroadcastEvent():
            on_broadcast(event.origin, event.bytes)
        case seafoam.LaggedEvent():
            say("lagged")


def install():
    if WAY == "single":
        cluster.on_event(on_event, initial=True)
    elif WAY != "stream":
        cluster.on_broadcast(on_broadcast)
    if WAY in ("callbacks", "early", "unheard"):
        cluster.on_status(on_status, initial=True)
        cluster.on_event(on_event, ["node"])
    if WAY in ("callbacks", "early"):
        cluster.on_event(on_event, ["lagged"])


def subscribe():
    if WAY != "early":
        install()
    if WAY in ("stream", "filtered"):
        return cluster.events(STATES if WAY == "filtered" else None, initial=True)
    return cluster.events(["closed"])


async def with_asyncio():
    await cluster.start()
    async for event in subscribe():
        on_event(event)


if WAY == "early":
    install()
if ROLE == "listener_asyncio":
    asyncio.run(with_asyncio())
else:
    cluster.start()
    for each in subscribe():
        on_event(each)
