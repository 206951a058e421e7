"""The application in the pods: a job, a task, a lock, a map and messages, as the guide advises.

It sends what it does to the check by UDP, because a deleted pod takes its log with it.
START_SECONDS delays its start, and SIGUSR1 makes it crash.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import os
import secrets
import signal
import socket
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path

import seafoam

COLLECTOR = ("10.96.0.1", 5140)
TASK_INTERVAL_S = 4
TICK_S = 0.2
PROCESS = f"{socket.gethostname()}/{secrets.token_hex(3)}"

Message = dict[str, str]


def report(kind: str, value: object = None, at: float | None = None) -> None:
    """Send one report. The first search domain of a pod begins with its namespace."""
    namespace = Path("/etc/resolv.conf").read_text().partition("search ")[2].partition(".")[0]
    text = json.dumps([namespace, at or time.time(), PROCESS, kind, value])
    with socket.socket(type=socket.SOCK_DGRAM) as sender, contextlib.suppress(OSError):
        sender.sendto(text.encode(), COLLECTOR)


class LogReporter(logging.Handler):
    """Reports the node's log."""

    def emit(self, record: logging.LogRecord) -> None:
        """Report one line."""
        report("log", f"{record.levelname} {record.getMessage()}"[:1000])


@contextlib.contextmanager
def reporting_errors(feature: str) -> Iterator[None]:
    """Continue after a failed call, which any fault can cause."""
    try:
        yield
    except seafoam.SeafoamError as error:
        report("error", f"{feature}: {error}"[:1000])


async def work(kind: str, hold: seafoam.Run | seafoam.Lock) -> None:
    """Do one step of exclusive work."""
    now = time.time()  # before the test, so that a pause of this process cannot cause an overlap
    if hold.held():
        report(kind, hold.token, now)
    await asyncio.sleep(TICK_S)


async def run_job(run: seafoam.Run) -> None:
    """Work until the job moves."""
    while True:
        await work("job", run)


async def run_tasks(cluster: seafoam.Cluster) -> None:
    """Offer to run each occurrence of the task."""

    async def occurrence(run: seafoam.Run) -> None:
        report("occurrence", scheduled)
        await work("task", run)

    while True:
        scheduled = (time.time() // TASK_INTERVAL_S + 1) * TASK_INTERVAL_S
        with reporting_errors("task"):
            await cluster.run_task("report", scheduled, occurrence, grace=TASK_INTERVAL_S)
        await asyncio.sleep(TICK_S)


async def take_lock(cluster: seafoam.Cluster) -> None:
    """Hold the lock now and then."""
    while True:
        with reporting_errors("lock"):
            async with cluster.lock("migrate") as lock:
                await work("lock", lock)
                await work("lock", lock)
        await asyncio.sleep(4)


async def count(counts: seafoam.Map) -> None:
    """Increment a counter, whose values repeat if the map loses a change."""
    while True:
        with reporting_errors("map"):
            report("count", (await counts.add("all")).value)
        await asyncio.sleep(1)


async def publish(cluster: seafoam.Cluster, group: seafoam.Group) -> None:
    """Send numbered messages, and report the number of members."""
    for number in itertools.count():
        report("members", len(cluster.healthy_nodes()))
        group.post(json.dumps([PROCESS, number]))
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def lifespan() -> AsyncIterator[None]:
    """Be a member, and use all features that the settings allow."""
    report("start")
    async with seafoam.Cluster() as cluster, contextlib.AsyncExitStack() as stack:
        group = cluster.group("news")
        receive = group.serve(
            message=lambda _, payload: report("message", json.loads(payload)),
            lagged=lambda missed: report("lagged", missed),
        )
        tasks = [asyncio.create_task(receive)]
        if {"SEAFOAM_ARBITER", "SEAFOAM_LIGHTHOUSES"} & set(os.environ):
            await stack.enter_async_context(cluster.run_as_leader(run_job, job="mailer"))
            counts = cluster.map("counts")
            with reporting_errors("start of the map"):
                await counts.ready()
            loops = (count(counts), run_tasks(cluster), take_lock(cluster))
            tasks += map(asyncio.create_task, loops)
        with reporting_errors("start of the group"):
            await group.ready()
        tasks.append(asyncio.create_task(publish(cluster, group)))
        report("ready")
        yield
        report("stop")
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
    report("left")


async def app(
    scope: Message,
    receive: Callable[[], Awaitable[Message]],
    send: Callable[[Message], Awaitable[None]],
) -> None:
    """Implement ASGI's lifespan protocol. A framework would triple the cost of each start."""
    assert scope["type"] == "lifespan"
    signal.signal(signal.SIGUSR1, lambda *_: os._exit(1))
    logging.getLogger("seafoam").addHandler(LogReporter())
    logging.getLogger("seafoam").setLevel(logging.INFO)
    await receive()
    await asyncio.sleep(float(os.environ.get("START_SECONDS", "0")))
    try:
        async with lifespan():
            await send({"type": "lifespan.startup.complete"})
            await receive()
    except seafoam.SeafoamError as error:
        report("failure", str(error))
        os._exit(1)  # uvicorn would take the exception for a lack of support, and serve anyway
    await send({"type": "lifespan.shutdown.complete"})
