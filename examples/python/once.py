#!/usr/bin/env python3
"""A scheduled task: every process has the schedule, and one of them runs the task each time.

Start it several times. The argument is the interval in seconds.
All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import asyncio
import contextlib
import sys
import time

import seafoam

HOUR = 3600


async def main(interval: float) -> None:
    """Send a report at each multiple of the interval, unless another process does."""
    async with seafoam.Cluster() as cluster:

        async def report(_: seafoam.Run) -> None:
            print(f"{cluster.local_node().name} sends report {number}", flush=True)

        while True:
            # All processes compute the same time. The call waits for it, but at most for a day.
            number = int(time.time() // interval) + 1
            if number * interval > time.time() + HOUR:
                await asyncio.sleep(HOUR / 2)
                continue
            await cluster.run_task("report", number * interval, report)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(float(sys.argv[1]) if len(sys.argv) > 1 else 10.0))
