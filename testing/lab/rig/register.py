"""The store to which leaders write. It refuses terms below the highest one so far."""

import asyncio
from collections.abc import Callable
from pathlib import Path

from rig.history import Write, now


class Register:
    """Listens on a Unix socket, which network cuts do not affect. Each line is one write."""

    def __init__(self, path: Path, heard: Callable[[Write], None]) -> None:
        """Pass each write and its result to `heard`."""
        self.path = path
        self.highest = 0
        self._heard = heard
        self._server: asyncio.AbstractServer | None = None
        self._open: set[asyncio.StreamWriter] = set()

    async def open(self) -> None:
        """Begin to accept writes."""
        self._server = await asyncio.start_unix_server(self._serve, self.path)

    async def close(self) -> None:
        """Stop accepting writes."""
        if self._server is not None:
            self._server.close()
        for writer in self._open:
            writer.close()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._open.add(writer)
        try:
            while line := await reader.readline():
                how, node, term = line.decode().split()
                self._take(how == "late", node, int(term))
        except ConnectionError:
            pass  # the agent was killed
        finally:
            self._open.discard(writer)
            writer.close()

    def _take(self, late: bool, node: str, term: int) -> None:
        accepted = term >= self.highest
        self.highest = max(self.highest, term)
        self._heard(Write(now(), node, term, accepted, late))
