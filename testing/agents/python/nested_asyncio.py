"""The role `nested` with asyncio."""

import asyncio
import contextlib
from pathlib import Path

import seafoam

import holds
from holds import CUE, ENDING, ROLE_ARGUMENTS, Hold
from output import say

OUTER, INNER = Hold("outer", *ROLE_ARGUMENTS[:2]), Hold("inner", *ROLE_ARGUMENTS[2:4])
SITUATION, TARGET = ROLE_ARGUMENTS[4:]
IS_INNER_STOPPED = (SITUATION, TARGET) == ("stop", "inner")
cluster = seafoam.Cluster()
calls = {}


async def run_once(hold, function):
    """Run the function once under a hold."""
    has_ended = asyncio.Event()

    async def work(run):
        if has_ended.is_set():
            say(f"{hold.name}-again")
            return
        say(f"{hold.name}-begin")
        try:
            await function(run)
        finally:
            say(f"{hold.name}-end")
            has_ended.set()

    await hold.call_async(cluster, work, has_ended)


def must_stop():
    return Path(f"{CUE}.stop").exists()


async def inner_work(run):
    await run.to_thread(holds.await_file, CUE)
    say("commit")


async def inner_call():
    with contextlib.suppress(seafoam.SeafoamError):
        await run_once(INNER, inner_work)


async def call_inner_in_own_task():
    calls["inner"] = asyncio.create_task(inner_call())
    await asyncio.wait([calls["inner"]])


async def outer_work(_):
    try:
        # Both holds share an asyncio task, unless the application must cancel the inner one alone.
        await (call_inner_in_own_task() if IS_INNER_STOPPED else inner_call())
        if ENDING == "check":
            await (asyncio.sleep(2) if TARGET == "inner" else asyncio.Event().wait())
    except asyncio.CancelledError:
        say("told")
        raise


async def outer_call():
    with holds.printing_result():
        await run_once(OUTER, outer_work)


async def main():
    async with holds.running_until_sigterm(cluster) as terminated:
        calls["outer"] = asyncio.create_task(outer_call())
        while not (terminated.is_set() or must_stop()):  # noqa: ASYNC110 - it polls a file
            await asyncio.sleep(0.05)
        if must_stop():
            say("stopping")
            calls[TARGET].cancel()
    await calls["outer"]


asyncio.run(main())
