"""The input and output of a child process. It imports little, because its start is measured."""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from asyncio import StreamReader


def say(*words: object) -> None:
    """Print a report in one write, because several threads do so."""
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


async def commands() -> StreamReader:
    """Return the lines of standard input."""
    import asyncio

    lines, loop = asyncio.StreamReader(), asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    return lines
