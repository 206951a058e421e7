#!/usr/bin/env python3
"""Run the first program of each language against a host in this process.

Each must meet the host, say hello, receive a broadcast, and leave.
"""

import asyncio
import os
import sys

import seafoam

from harness import Process
from languages import Language, environment, languages

DEADLINE_S = 30.0
HOST = "host"
WELCOME = "welcome"


async def greet(host: seafoam.Cluster, cluster_name: str, guest: Language) -> str:
    """Run one program, and return what went wrong, if anything."""
    variables = environment(cluster_name) | {
        "SEAFOAM_NAME": guest.name,
        "SEAFOAM_INITIAL_HOSTS": host.local_node().address,
    }
    events = host.events()
    steps = []

    async def answer() -> None:
        """Answer the hello, so that the guest gets a broadcast however late it starts."""
        async for event in events:
            match event:
                case seafoam.BroadcastEvent(origin=node, bytes=b"hello") if node.name == guest.name:
                    steps.append("hello")
                    host.broadcast(WELCOME)
                case seafoam.StatusEvent(node=node, status=seafoam.NodeStatus.LEFT):
                    if node.name == guest.name:
                        steps.append("left")
                        return

    with Process(guest.command, env=variables) as process:
        try:
            await asyncio.wait_for(answer(), DEADLINE_S)
        except TimeoutError:
            return f"the host saw only {steps} in {DEADLINE_S:.0f} s; exit code {process.poll()}"
        text, _ = process.communicate(timeout=DEADLINE_S)
    if process.returncode != 0 or steps != ["hello", "left"]:
        return f"the host saw {steps}; exit code {process.returncode}"
    return "" if f"{HOST} says {WELCOME}\n" in text else f"printed no {WELCOME!r}: {text!r}"


async def main() -> int:
    """Run the programs one after the other, and return the exit code."""
    name = f"hello-{os.getpid()}"
    failed = False
    async with seafoam.Cluster(
        name=HOST, cluster_name=name, listen_port=0, multicast_enabled=False
    ) as host:
        for guest in languages("hello"):
            wrong = await greet(host, name, guest)
            failed |= wrong != ""
            print(f"{guest.name}: {wrong or 'ok'}")
    return int(failed)


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
