"""Nested holds in Python with asyncio. README.md of the parent directory has the arguments."""

import asyncio
import contextlib
import signal
import sys
import time
from pathlib import Path

import seafoam

OUTER, INNER, ENDING, SITUATION, TARGET, CUE, *TIMES = sys.argv[1:]
SCHEDULED, OUTER_LEASE, INNER_LEASE = (int(millis) / 1000 for millis in TIMES)
IS_INNER_STOPPED = (SITUATION, TARGET) == ("stop", "inner")
cluster = seafoam.Cluster()
calls = {}


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


async def hold(name, kind, lease, function):
    """Run the function once under a hold."""
    has_ended = asyncio.Event()

    async def work(run):
        if has_ended.is_set():
            say(f"{name}-again")
            return
        say(f"{name}-begin")
        try:
            await function(run)
        finally:
            say(f"{name}-end")
            has_ended.set()

    if kind == "task":
        await cluster.run_task(name, SCHEDULED, work, retries=2, lease=lease)
    elif kind == "lock":
        async with cluster.lock(name, lease=lease) as lock:
            await work(lock)
    else:
        async with cluster.run_as_leader(work, job=name):
            await has_ended.wait()


def must_stop():
    return Path(f"{CUE}.stop").exists()


def await_cue():
    while not Path(CUE).exists():
        time.sleep(0.05)


async def inner_work(run):
    await run.to_thread(await_cue)
    say("commit")


async def inner_call():
    with contextlib.suppress(seafoam.SeafoamError):
        await hold("inner", INNER, INNER_LEASE, inner_work)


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
    try:
        await hold("outer", OUTER, OUTER_LEASE, outer_work)
    except BaseException as error:  # noqa: BLE001 - the driver judges it
        say(f"raised {error!r}")
    else:
        say("returned")


async def main():
    terminated = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    async with cluster:
        calls["outer"] = asyncio.create_task(outer_call())
        while not (terminated.is_set() or must_stop()):  # noqa: ASYNC110 - it polls a file
            await asyncio.sleep(0.05)
        if must_stop():
            say("stopping")
            calls[TARGET].cancel()
        await terminated.wait()
    say("closed")
    await calls["outer"]


asyncio.run(main())
