"""Tries the Python package: `meet.py one` and `meet.py two` at the same time.

They find each other and exchange a broadcast. Then `two` kills itself, and `one` notices.
"""

import asyncio
import os
import signal
import sys
import time

import seafoam


async def main(name: str) -> None:
    """Run one of the two nodes."""
    port, hosts = (9101, []) if name == "one" else (9102, ["127.0.0.1:9101"])
    own = seafoam.Cluster(name=name, listen_port=port, initial_hosts=hosts, multicast_enabled=False)
    async with own as cluster:
        events = cluster.events()
        if name == "two":
            await cluster.ready(2, timeout=60)
            cluster.broadcast("hello")
        heard = 0.0
        async for event in events:
            match event:
                case seafoam.BroadcastEvent(origin=origin, bytes=data):
                    print(f"{name} heard {data.decode()} from {origin.name}", flush=True)
                    if name == "two":
                        # SIGTERM ends a process on Windows, where there is no SIGKILL.
                        os.kill(os.getpid(), getattr(signal, "SIGKILL", signal.SIGTERM))
                    heard = time.monotonic()
                    cluster.broadcast("goodbye")
                case seafoam.StatusEvent(status=seafoam.NodeStatus.DEAD):
                    print(f"noticed the kill after {time.monotonic() - heard:.1f} s", flush=True)
                    return


asyncio.run(main(sys.argv[1]))
