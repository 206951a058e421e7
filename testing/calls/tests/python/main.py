"""One sequence of careless calls in Python, with asyncio or with threads."""

import asyncio
import faulthandler
import gc
import logging
import os
import signal
import time
from pathlib import Path
from random import Random

import bounds
import driver
import hold_calls  # noqa: F401 - registers its calls
import world
from cluster_calls import close, leave, start
from driver import CALLS, MAX_DEPTH, CarelessError, Context, attempt, random_call
from interrupts import press_ctrl_c
from report import emit, violation
from style import IS_ASYNCIO, Cluster, join, result, run, sleep, spawn, until

CALLERS = 4
CYCLE = (
    *("add_callback", "broadcast", "change_tags", "use_subjects", "send_to_group"),
    *("start_job", "use_map", "drop_handles", "try_lock"),
)


class Log(logging.Handler):
    """Prints the log, except for the failures that the sequence causes."""

    def emit(self, record):
        text = self.format(record)
        if CarelessError.__name__ in text:
            return
        if record.name == "asyncio":
            violation("error in the event loop", text)
        else:
            emit(text)


def count_resources():
    gc.collect()
    directories = {"threads": "/proc/self/task", "descriptors": "/proc/self/fd"}
    return {kind: len(list(Path(path).iterdir())) for kind, path in directories.items()}


async def check_resources(before):
    def excess():
        return {kind: now for kind, now in count_resources().items() if now > before[kind]}

    # A control does not wait long for its leak, but the threads need their time.
    await until(lambda: "threads" not in excess(), 25)
    await until(lambda: not excess(), world.PATIENCE_S)
    for kind, now in excess().items():
        violation(f"{kind} remain", f"{now} instead of {before[kind]}")


async def cycle(random):
    """Start a node, use each feature, and close it."""
    context = Context(world.Node(), random, MAX_DEPTH)
    world.nodes[:] = world.all_nodes[:] = [context.node]
    await start(context)
    for name in CYCLE:
        await attempt(CALLS[name].function, context.fork(MAX_DEPTH))
    functions = (CALLS["read_events"].function, CALLS["watch_map"].function)
    waits = [spawn(attempt(each, context.fork(MAX_DEPTH))) for each in functions]
    if context.chance(0.7):
        await attempt(leave, context)
    await attempt(close, context)
    await join(waits)


async def caller(random):
    for _ in range(world.STEPS):
        await random_call(Context(random.choice(world.nodes), Random(random.random())))
        await sleep(random.random() * 0.04)


async def make_random_calls(random):
    """Return when the callers have finished, or when the process should exit amid their calls."""
    world.nodes[:] = [world.Node() for _ in range(3)]
    for node in world.nodes:
        await start(Context(node, random))
        await result(node.cluster.ready(2))
    callers = [spawn(caller(Random(random.random()))) for _ in range(CALLERS)]
    exit_at = time.monotonic() + (float("inf") if world.ENDING == "close" else world.EXIT_AFTER_S)
    while not all(each.done() for each in callers) and time.monotonic() < exit_at:
        if not IS_ASYNCIO and "press_ctrl_c" not in world.SKIPPED:
            await attempt(press_ctrl_c, Context(random.choice(world.nodes), random))
        await sleep(0.2)


async def close_everything(random):
    await join(world.checks)
    world.is_ending = True
    for node in world.all_nodes:
        await attempt(close, Context(node, random))
    emit("CLOSED")
    await join(world.waits)
    await join(world.checks)
    await result(world.observer.close())
    world.observer = None
    for handles in (world.nodes, world.all_nodes, world.waits, world.checks, driver.cancellable):
        handles.clear()


async def start_observer():
    return await result(Cluster.start(name="observer", listen_port=world.OBSERVER_PORT))


async def warm_up():
    """Create the threads and descriptors that stay for the life of the process."""
    if IS_ASYNCIO:
        await asyncio.gather(*(asyncio.to_thread(time.sleep, 0.1) for _ in range(32)))
    await result((await start_observer()).close())
    await sleep(0.3)


async def main():
    random = Random(world.SEED)
    await warm_up()
    before = count_resources()
    world.observer = await start_observer()
    await result(world.observer.ready())
    if world.IS_CONTROL:
        os.open(os.devnull, os.O_RDONLY)
        await bounds.commit_faults(random)
    else:
        await bounds.measure(random)
    for number in range(1, world.CYCLES + 1):
        await cycle(random)
        if number % 50 == 0:
            gc.collect()
            pages = int(Path("/proc/self/statm").read_text().split()[1])  # noqa: ASYNC240
            emit("MEMORY", pages * os.sysconf("SC_PAGE_SIZE") // 1024)
    await make_random_calls(random)
    if world.ENDING == "close":
        await close_everything(random)
        await check_resources(before)
    world.is_ending = True
    emit("DONE")
    if world.ENDING == "sigint":
        os.kill(os.getpid(), signal.SIGINT)
        await until(lambda: False)


if __name__ == "__main__":
    faulthandler.enable()
    faulthandler.register(signal.SIGUSR1)
    logging.getLogger().addHandler(Log(logging.WARNING))
    # A shell starts its background jobs with SIGINT ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        run(main())
    except KeyboardInterrupt:
        if not world.is_ending:
            raise
