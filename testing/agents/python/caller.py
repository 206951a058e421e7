"""The roles `caller` and `caller_asyncio`."""

import asyncio
import sys

import seafoam
import seafoam.blocking

from output import say

ROLE, GROUP, CALL, PAYLOAD = sys.argv[1:]


def check(answer: seafoam.AnswerEvent) -> None:
    """Raise the error of an answer."""
    if answer.failure is not None:
        raise answer.failure


def call_blocking() -> None:
    """Make the call on this thread."""
    group = seafoam.blocking.Cluster.start().group(GROUP)
    group.ready(2)
    if CALL == "request":
        group.request("callee", PAYLOAD, None)
    elif CALL == "stream":
        for _ in group.stream("callee", PAYLOAD):
            say("part")
    else:
        for answer in group.ask(PAYLOAD, None):
            check(answer)


async def call_with_asyncio() -> None:
    """Make the call in a task."""
    group = (await seafoam.Cluster.start()).group(GROUP)
    await group.ready(2)
    if CALL == "request":
        await group.request("callee", PAYLOAD, None)
    elif CALL == "stream":
        async for _ in group.stream("callee", PAYLOAD):
            say("part")
    else:
        async for answer in group.ask(PAYLOAD, None):
            check(answer)


try:
    if ROLE == "caller":
        call_blocking()
    else:
        asyncio.run(call_with_asyncio())
    say("end ok")
except seafoam.SeafoamError as error:
    say(f"end {error.code} {error.is_member_gone:d}")
