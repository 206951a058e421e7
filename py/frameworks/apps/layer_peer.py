"""A process that makes the calls of a channel layer that it reads from standard input."""

import asyncio
import json
import os
import sys

from seafoam.channels import ChannelLayer


async def main() -> None:
    """Read `[method, arguments...]` from each line, and print the result as JSON."""
    layer = ChannelLayer(capacity=3, group=os.environ.get("LAYER_GROUP", "channels"))
    while line := await asyncio.to_thread(sys.stdin.readline):
        method, *arguments = json.loads(line)
        print(json.dumps(await getattr(layer, method)(*arguments)), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
