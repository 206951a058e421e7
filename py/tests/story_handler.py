"""The request handler of the stories. testing/scenarios/README.md describes its payloads."""

import asyncio
import threading
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from itertools import repeat

from seafoam import Request, SeafoamError, blocking
from support import SECONDS

STREAMED = (b"drip", b"break", b"flood")


class StoppedError(Exception):
    """Ends a handler on a thread whose request was cancelled."""


def plain_response(request: Request) -> bytes:
    if request.bytes == b"reject":
        raise SeafoamError.application(-404, "no such order")
    if request.bytes == b"time":
        return b"hour" if 3000 < (request.remaining() or 0) <= 3600 else b"other"
    request.set_response_headers(request.headers)
    return request.bytes


class StoryHandler(ABC):
    """The states of the handlers of one group, by payload."""

    serving: Future[None]

    def __init__(self) -> None:
        self.states: dict[bytes, str] = {}

    @abstractmethod
    def release(self) -> None:
        """Let the handlers continue that wait for this."""

    @contextmanager
    def noting(self, payload: bytes) -> Iterator[None]:
        self.states[payload], last = "begun", "ended"
        try:
            yield
        except asyncio.CancelledError, GeneratorExit, StoppedError:
            last = "stopped"
            raise
        finally:
            self.states[payload] = last


class ThreadHandler(StoryHandler):
    def __init__(self) -> None:
        super().__init__()
        self._released = threading.Event()

    def release(self) -> None:
        self._released.set()

    def handle(self, request: blocking.Request) -> bytes | Iterator[bytes]:
        payload = request.bytes
        if payload in STREAMED:
            return self._parts(payload)
        with self.noting(payload):
            if payload == b"wait" and request.wait_cancelled(SECONDS):
                raise StoppedError
            if payload == b"hold":
                assert self._released.wait(SECONDS)
                return b"held"
            return plain_response(request)

    def _parts(self, payload: bytes) -> Iterator[bytes]:
        with self.noting(payload):
            if payload == b"flood":
                yield from repeat(bytes(16384), 4096)
                return
            yield b"1"
            if payload == b"break":
                raise RuntimeError("broken")
            assert self._released.wait(SECONDS)
            yield b""
            return b"3"


class AsyncHandler(StoryHandler):
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__()
        self._loop, self._released = loop, asyncio.Event()

    def release(self) -> None:
        self._loop.call_soon_threadsafe(self._released.set)

    async def handle(self, request: Request) -> bytes | AsyncIterator[bytes]:
        payload = request.bytes
        if payload in STREAMED:
            return self._parts(payload)
        with self.noting(payload):
            if payload == b"wait":
                await asyncio.sleep(SECONDS)
            if payload == b"hold":
                await self._released.wait()
                return b"held"
            return plain_response(request)

    async def _parts(self, payload: bytes) -> AsyncIterator[bytes]:
        with self.noting(payload):
            if payload == b"flood":
                for part in repeat(bytes(16384), 4096):
                    yield part
                return
            yield b"1"
            if payload == b"break":
                raise RuntimeError("broken")
            await self._released.wait()
            yield b""
            yield b"3"
