"""A process of `make exclusive`: it works on keys, and reports when it really begins and ends.

    exclusive.py CONFIG KEYS

Both arguments are JSON. Without keys, the process is only a member. Standard input takes one JSON
object on each line: `keys` and `weight` for `share_exclusively`, and `stop_s`, the time that the
program needs to stop a key. The end of the input is the signal to leave in order.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from collections.abc import Sequence

import seafoam

POLL_S = 0.05


def say(event: str, **fields: object) -> None:
    """Print one line, with the time of a clock that all processes share."""
    print(json.dumps({"event": event, "at": time.monotonic(), **fields}), flush=True)


class Program:
    """Works on a key from the call of `work` that adds it to the end of the one that removes it."""

    def __init__(self, group: seafoam.Group) -> None:
        """Begin without keys."""
        self.group = group
        self.stop_s = 0.0

    async def work(self, added: Sequence[str], removed: Sequence[str]) -> None:
        """Stop the removed keys, and then begin the added ones."""
        if removed and self.stop_s:
            await asyncio.sleep(self.stop_s)
        for key in removed:
            say("end", key=key)
        for key in added:
            # A key can be gone again by now, if the previous call took long.
            if (number := self.group.fence(key)) is not None:
                say("begin", key=key, number=number)


async def report_lead(cluster: seafoam.Cluster) -> None:
    """Report each change of `is_leader()`."""
    leads = False
    while True:
        if cluster.is_leader() != leads:
            leads = not leads
            say("lead", leads=leads)
        await asyncio.sleep(POLL_S)


async def main() -> None:
    """Run until the input ends."""
    config, keys = json.loads(sys.argv[1]), json.loads(sys.argv[2])
    async with seafoam.Cluster(**config) as cluster:
        program = Program(cluster.group("accounts"))
        program.group.share_exclusively(keys)
        serving = asyncio.create_task(program.group.serve(work=program.work))
        reporting = asyncio.create_task(report_lead(cluster))
        while line := await asyncio.to_thread(sys.stdin.readline):
            command = json.loads(line)
            program.stop_s = command["stop_s"]
            program.group.share_exclusively(command["keys"], weight=command["weight"])
        reporting.cancel()
        await cluster.leave()
        await serving


if __name__ == "__main__":
    asyncio.run(main())
