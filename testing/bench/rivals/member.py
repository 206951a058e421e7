"""One process of `scale.py`: `member.py KEYS_FILE TOTAL INDEX`.

It joins at the first line of input. Each further line has the size of a message to post.
"""

import asyncio
import sys
import time

import seafoam

from lines import commands, say

PORT = 30_000


async def main(keys: str, total: int, index: int) -> None:
    """Report `done` when the group is complete, and after each message of all others."""
    received = suspicions = 0

    def message(_sender: seafoam.Node, _data: bytes) -> None:
        nonlocal received
        received += 1
        if received % (total - 1) == 0:
            say("done", suspicions)

    def changed(node: seafoam.Node, status: seafoam.NodeStatus) -> None:
        nonlocal suspicions
        suspicions += str(status) == "suspected"
        if str(status) == "dead":
            say("gone", node.name[1:], time.monotonic_ns())

    lines = await commands()
    say("imported")
    await lines.readline()
    seeds = [f"127.0.0.1:{PORT}", f"127.0.0.1:{PORT + 1}"]
    async with seafoam.Cluster(
        name=f"n{index}", listen_port=PORT + index, keys_file=keys, initial_hosts=seeds
    ) as cluster:
        cluster.on_status(changed)
        group = cluster.group("all")
        serving = asyncio.create_task(group.serve(message=message))
        await group.ready(total, timeout=None)
        say("done", suspicions)
        async for line in lines:
            group.post(bytes(int(line)))
        serving.cancel()


asyncio.run(main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
