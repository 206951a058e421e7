"""`python -m seafoam`: print the version and check that two nodes here can communicate."""

import asyncio
import os
import sys
from typing import Any
from uuid import uuid4

import seafoam

SECONDS = 10.0


async def check() -> None:
    """Start two nodes on loopback, send a broadcast between them, and let one of them leave."""
    config: dict[str, Any] = {
        "cluster_name": f"self-check-{uuid4()}",
        "listen_ip": "127.0.0.1",
        "listen_port": 0,
        "multicast_enabled": False,
    }
    async with seafoam.Cluster(name="one", **config) as one:
        seen = one.events(kinds=[seafoam.EventKind.STATUS, seafoam.EventKind.BROADCAST])
        seeds = [one.local_node().address]
        async with seafoam.Cluster(name="two", initial_hosts=seeds, **config) as two:
            await one.ready(2, timeout=SECONDS)
            await two.ready(2, timeout=SECONDS)
            print(f"joined: {', '.join(node.name for node in one.healthy_nodes())}")
            two.broadcast("hello")
            async for event in seen:
                if isinstance(event, seafoam.BroadcastEvent):
                    print(f"one hears {event.origin.name}: {event.bytes.decode()}")
                    break
        async for event in seen:
            if isinstance(event, seafoam.StatusEvent):
                print(f"{event.node.name}: {event.previous} -> {event.status}")
                if (event.node.name, event.status) == ("two", seafoam.NodeStatus.LEFT):
                    return
        raise RuntimeError("the events ended before node two was seen to leave")


def main() -> int:
    """Run the self-check. Return 0 if it passes and 1 if it fails."""
    # The check must not use the configuration of a service that runs in the same environment.
    for name in [name for name in os.environ if name.startswith("SEAFOAM_")]:
        del os.environ[name]
    print(f"seafoam {seafoam.__version__}")
    try:
        asyncio.run(asyncio.wait_for(check(), 3 * SECONDS))
    except (TimeoutError, seafoam.SeafoamError, RuntimeError) as error:
        print(f"self-check failed: {error}")
        return 1
    print("self-check passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
