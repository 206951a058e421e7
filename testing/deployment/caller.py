"""A replica for test_failures.py. It uses each feature, and prints `saw TIME FEATURE OUTCOME`."""

import asyncio
import signal
import time
from collections.abc import Awaitable, Callable

import seafoam

STEP_S = 0.25
stopping = asyncio.Event()


def report(feature: str, outcome: object = "ok") -> None:
    """Print what the application has seen."""
    print(f"saw {time.monotonic()} {feature} {outcome}\n", end="", flush=True)


async def work(feature: str) -> None:
    """Report progress until the work is cancelled or the replica stops."""
    while not stopping.is_set():
        report(feature)
        await asyncio.sleep(STEP_S)


async def keep_calling(feature: str, call: Callable[[], Awaitable[object]]) -> None:
    """Make a call until the replica stops, and report its errors."""
    while not stopping.is_set():
        try:
            await call()
        except seafoam.SeafoamError as error:
            if not stopping.is_set():
                report(feature, error.code)
        await asyncio.sleep(STEP_S)


async def main() -> None:
    """Run until SIGTERM."""
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
    async with seafoam.Cluster() as cluster, cluster.run_as_leader(lambda _: work("job"), job="j"):
        group, counters = cluster.group("g"), cluster.map("m")

        async def post() -> None:
            group.post("hello")

        async def lock() -> None:
            async with cluster.lock("l"):
                await work("lock")

        async def task() -> None:
            await cluster.run_task("t", int(time.time()), lambda _: work("task"))

        async def count() -> None:
            report("map", "reset" if (await counters.add("n")).value == 1 else "ok")

        await group.ready()
        calls = {"messages": post, "lock": lock, "task": task, "map": count}
        running = asyncio.gather(
            *(keep_calling(feature, call) for feature, call in calls.items()),
            counters.ready(timeout=None),
            group.serve(
                message=lambda *_: report("messages"), lagged=lambda _: report("messages", "lagged")
            ),
        )
        await stopping.wait()
    await running


if __name__ == "__main__":
    asyncio.run(main())
