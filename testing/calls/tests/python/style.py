"""Lets one coroutine describe a call for both `seafoam` and `seafoam.blocking`.

With threads, none of these functions suspends, so `run` completes a coroutine in one step.
"""

import asyncio
import contextlib
import inspect
import os
import threading
import time

import seafoam
import seafoam.blocking

IS_ASYNCIO = os.environ["CALLS_FORM"] == "asyncio"
Cluster = seafoam.Cluster if IS_ASYNCIO else seafoam.blocking.Cluster


def run(coroutine):
    if IS_ASYNCIO:
        return asyncio.run(coroutine)
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a blocking call has suspended its coroutine")


async def result(value):
    """Return the result of a call that is a coroutine only with asyncio."""
    return await value if inspect.isawaitable(value) else value


async def sleep(seconds):
    await result((asyncio.sleep if IS_ASYNCIO else time.sleep)(seconds))


async def until(condition, within_s=float("inf")):
    deadline = time.monotonic() + within_s
    while not condition():
        if time.monotonic() > deadline:
            return False
        await sleep(0.05)
    return True


@contextlib.asynccontextmanager
async def _entered(manager):
    with manager as value:
        yield value


def enter(manager):
    """Return a context manager for `async with`."""
    return manager if IS_ASYNCIO else _entered(manager)


async def read_until(stream, is_last):
    """Read a stream until it ends, or until the coroutine function `is_last` returns true."""
    if IS_ASYNCIO:
        async for item in stream:
            if await is_last(item):
                return
    else:
        for item in stream:
            if await is_last(item):
                return


def handler(function):
    """Turn a coroutine function into the kind of function that the cluster calls."""
    return function if IS_ASYNCIO else lambda *arguments: run(function(*arguments))


class _Thread(threading.Thread):
    def done(self):
        return not self.is_alive()


def spawn(coroutine):
    """Start a task or a thread, and return an object with the method `done`."""
    if IS_ASYNCIO:
        return asyncio.ensure_future(coroutine)
    thread = _Thread(target=run, args=[coroutine], daemon=True)
    thread.start()
    return thread


async def join(tasks):
    """Wait without a limit, because the judge has the deadlines. The list may grow meanwhile."""
    await until(lambda: all(task.done() for task in tasks))
