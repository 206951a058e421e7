"""The role `holder` with asyncio."""

import asyncio
import contextlib
import threading
from pathlib import Path

import seafoam

import holds
from holds import CUE, ENDING, Unusual
from output import say

HOLD = holds.Hold("work", *holds.ROLE_ARGUMENTS)
first_run = threading.Lock()
cluster = seafoam.Cluster()


def has_cue():
    return Path(CUE).exists()


async def persist_until(condition):
    while not condition():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0.05)


def blocking_work():
    if ENDING == "listen":
        list(cluster.blocking.events(["closed"]))
    else:
        holds.await_file(CUE)
    say("done")


async def work(run):
    say("begin")
    match ENDING if first_run.acquire(blocking=False) else "again":
        case "return":
            await persist_until(has_cue)
        case "fail" | "throw" | "exit":
            await persist_until(has_cue)
            say("quit")
            errors = {"fail": RuntimeError, "throw": Unusual, "exit": asyncio.CancelledError}
            raise errors[ENDING]("broken")
        case "heed":
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            say("quit")
            return
        case "ignore" | "listen":
            await run.to_thread(blocking_work)
            return
        case "hang":
            await persist_until(lambda: False)
    say("done")


async def call():
    with holds.printing_result():
        await HOLD.call_async(cluster, work)


def block_loop():
    say("asked")
    threading.Event().wait()


async def main():
    async with holds.running_until_sigterm(cluster) as terminated:
        callers = [asyncio.create_task(call()) for _ in range(2 if HOLD.kind == "twins" else 1)]
        if ENDING == "never":
            # The call asks in the next turn of the loop, and the worker of a job one turn later.
            await asyncio.sleep(0)
            if HOLD.kind not in ("task", "lock"):
                await asyncio.sleep(0)
            block_loop()
        if ENDING == "heed":
            await persist_until(lambda: has_cue() or terminated.is_set())
            if has_cue():
                callers[0].cancel()
    await (persist_until(has_cue) if ENDING == "hang" else asyncio.wait(callers))


if ENDING == "hang":
    # `asyncio.run` would wait for the task that hangs.
    asyncio.new_event_loop().run_until_complete(main())
else:
    asyncio.run(main())
