"""The holder in Python with asyncio. README.md of the parent directory describes the arguments."""

import asyncio
import contextlib
import signal
import sys
import threading
import time
from pathlib import Path

import seafoam

KIND, ENDING, CUE, SCHEDULED_MILLIS, LEASE_MILLIS = sys.argv[1:]
SCHEDULED, LEASE = int(SCHEDULED_MILLIS) / 1000, int(LEASE_MILLIS) / 1000
first_run = threading.Lock()
cluster = seafoam.Cluster()


class Unusual(BaseException):
    """It is not an `Exception`."""


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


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
        while not has_cue():
            time.sleep(0.05)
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
    try:
        if KIND == "task":
            await cluster.run_task("work", SCHEDULED, work, retries=2, lease=LEASE)
        elif KIND == "lock":
            async with cluster.lock("work", lease=LEASE) as lock:
                await work(lock)
        else:
            timeout = 2 if KIND == "watched" else None
            async with cluster.run_as_leader(work, job="work", progress_timeout=timeout) as worker:
                await worker.wait()
    except BaseException as error:  # noqa: BLE001 - the driver judges it
        say(f"raised {error!r}")
    else:
        say("returned")


def block_loop():
    say("asked")
    threading.Event().wait()


async def main():
    loop, terminated = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, terminated.set)
    async with cluster:
        callers = [asyncio.create_task(call()) for _ in range(2 if KIND == "twins" else 1)]
        if ENDING == "never":
            # The call asks in the next turn of the loop, and the worker of a job one turn later.
            await asyncio.sleep(0)
            if KIND not in ("task", "lock"):
                await asyncio.sleep(0)
            block_loop()
        if ENDING == "heed":
            await persist_until(lambda: has_cue() or terminated.is_set())
            if has_cue():
                callers[0].cancel()
        await terminated.wait()
        say("leaving")
    say("closed")
    await (persist_until(has_cue) if ENDING == "hang" else asyncio.wait(callers))


if ENDING == "hang":
    # `asyncio.run` would wait for the task that hangs.
    asyncio.new_event_loop().run_until_complete(main())
else:
    asyncio.run(main())
