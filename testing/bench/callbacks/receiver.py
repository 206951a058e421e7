"""The receiver in Python. The argument is `asyncio` or `threads`."""

import asyncio
import sys
import threading
import time

import seafoam
import seafoam.blocking

seen, begun = 0, 0.0


def on_broadcast(_origin: seafoam.Node, payload: bytes) -> None:
    """Block at the first event of a round, and measure the time for the others."""
    global seen, begun
    if seen == 0:
        print("blocked", flush=True)
        sys.stdin.readline()
        begun = time.perf_counter()
    elif len(payload) == 1:
        print("rate", seen / (time.perf_counter() - begun), flush=True)
        seen = -1
    seen += 1


def install(cluster: seafoam.Cluster | seafoam.blocking.Cluster) -> None:
    """Install the measured callback beside another one."""
    cluster.on_status(lambda _node, _status: None)
    cluster.on_broadcast(on_broadcast)
    print("ready", flush=True)


async def with_asyncio() -> None:
    """Run the callbacks in an event loop."""
    install(await seafoam.Cluster.start())
    await asyncio.Event().wait()


if sys.argv[1] == "asyncio":
    asyncio.run(with_asyncio())
else:
    install(seafoam.blocking.Cluster.start())
    threading.Event().wait()
