"""Queues that a thread fills, and that tasks of any event loop or other threads read."""

import asyncio
import math
import threading
from collections import deque
from contextlib import suppress
from time import monotonic

from seafoam._errors import failure
from seafoam._words import ErrorCode

MAX_BYTES = 64 << 20
"""Size of the waiting messages at which a mailbox is full, regardless of its capacity."""

BURST = 100_000
"""Number of messages that can wait for a reader that keeps reading."""

IDLE_SECONDS = 1.0
"""Time after its last call at which a reader no longer counts as reading."""

type Waiter = asyncio.Future[None] | threading.Event


class Mailbox:
    """Messages in order of arrival, each with the time of `monotonic` at which it expires.

    The caller holds `lock` for all methods except `get` and `get_blocking`. The lock is reentrant,
    because the garbage collector can end an abandoned `get` on any thread at any time.
    """

    __slots__ = ("_bytes", "_entries", "_lock", "_waiters", "is_closed", "read_at")

    def __init__(self, lock: threading.RLock) -> None:
        self._lock = lock
        self._bytes = 0
        self._waiters: list[Waiter] = []
        self._entries: deque[tuple[float, bytes]] = deque()
        self.read_at = -math.inf
        self.is_closed = False

    def __len__(self) -> int:
        return len(self._entries)

    def put(
        self, entry: tuple[float, bytes], capacity: int, woken: list[Waiter], *, burst: bool
    ) -> bool:
        """Add a message, or return False if the mailbox is full.

        With `burst`, a mailbox that is being read accepts more than `capacity`: messages arrive in
        batches, faster than any reader takes them. The caller passes `woken` to `wake` afterwards.
        """
        if len(self._entries) >= capacity or self._bytes >= MAX_BYTES:
            now = monotonic()
            self.expire(now)
            limit = max(capacity, BURST) if burst and self.is_read(now) else capacity
            if len(self._entries) >= limit or self._bytes >= MAX_BYTES:
                return False
        self._entries.append(entry)
        self._bytes += len(entry[1])
        if self._waiters:
            self.read_at = monotonic()
            woken += self._waiters
            self._waiters.clear()
        return True

    def is_read(self, now: float) -> bool:
        """Return whether a reader waits, or has just taken a message."""
        return bool(self._waiters) or now - self.read_at < IDLE_SECONDS

    def expire(self, now: float) -> None:
        """Drop the expired messages at the front."""
        entries = self._entries
        while entries and entries[0][0] <= now:
            self._bytes -= len(entries.popleft()[1])

    def take_all(self) -> list[tuple[float, bytes]]:
        """Remove all messages and return them."""
        entries = list(self._entries)
        self._entries.clear()
        self._bytes = 0
        return entries

    def close(self) -> None:
        """Let readers raise `closed` when no message is left."""
        self.is_closed = True
        wake(self._waiters)

    async def get(self) -> bytes | None:
        """Wait for the next message. A cancelled call loses none.

        Returns None if a message arrived but is gone again.
        """
        with self._lock:
            message = self._take()
            if message is not None:
                return message
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.append(waiter)
        try:
            await waiter
        except BaseException:
            with self._lock, suppress(ValueError):
                self._waiters.remove(waiter)
            raise
        with self._lock:
            return self._take()

    def get_blocking(self) -> bytes | None:
        """Like `get`, for threads."""
        with self._lock:
            message = self._take()
            if message is not None:
                return message
            waiter = threading.Event()
            self._waiters.append(waiter)
        waiter.wait()
        with self._lock:
            return self._take()

    def _take(self) -> bytes | None:
        """Return the next unexpired message, or None. Raises `closed` if none can follow."""
        now = self.read_at = monotonic()
        while self._entries:
            expires, message = self._entries.popleft()
            self._bytes -= len(message)
            if expires > now:
                return message
        if self.is_closed:
            raise failure(ErrorCode.CLOSED, "the shared cluster of this process was closed")
        return None


def wake(waiters: list[Waiter]) -> None:
    """Wake readers and empty the list. Each event loop is interrupted only once."""
    by_loop: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
    for waiter in waiters:
        if isinstance(waiter, asyncio.Future):
            by_loop.setdefault(waiter.get_loop(), []).append(waiter)
        else:
            waiter.set()
    waiters.clear()
    for loop, futures in by_loop.items():
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(_resolve, futures)


def _resolve(futures: list[asyncio.Future[None]]) -> None:
    for future in futures:
        if not future.done():
            future.set_result(None)
