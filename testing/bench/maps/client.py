"""A process that calls a map or Redis, as `run.py` commands. Both get the same loops."""

from __future__ import annotations

import asyncio
import random
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import redis
import redis.asyncio
import seafoam
from lines import commands, say

VALUE = bytes(100)
TTL_S = 3600
CONCURRENT = 64


@dataclass
class Store:
    """The calls of one map or database."""

    write: Callable[[str], object]
    write_async: Callable[[str], Awaitable[object]]
    write_batch: Callable[[list[str]], Awaitable[object]]
    get: Callable[[str], object]
    peek: Callable[[str], object]


def open_redis(port: int, database: int) -> Store:
    """Connect to a database. The blocking client skips its pool, which is faster."""
    blocking = redis.Redis("127.0.0.1", port, database, single_connection_client=True)
    pooled = redis.asyncio.Redis(host="127.0.0.1", port=port, db=database)

    async def write_batch(keys: list[str]) -> None:
        pipeline = pooled.pipeline(transaction=False)
        for key in keys:
            pipeline.set(key, VALUE, ex=TTL_S)
        await pipeline.execute()

    return Store(
        lambda key: blocking.set(key, VALUE, ex=TTL_S),
        lambda key: pooled.set(key, VALUE, ex=TTL_S),
        write_batch,
        blocking.get,
        blocking.get,
    )


def open_map(name: str, copy: bool) -> Store:
    """Open a map. Reads return the value, as those of Redis do."""
    blocking = seafoam.shared().map(name, copy=copy, max_bytes=4 << 30)
    blocking.ready()
    awaited = blocking.asyncio
    return Store(
        lambda key: blocking.set(key, VALUE, ttl=TTL_S),
        lambda key: awaited.set(key, VALUE, ttl=TTL_S),
        lambda keys: asyncio.gather(*(awaited.set(key, VALUE, ttl=TTL_S) for key in keys)),
        lambda key: (entry := blocking.get(key)) and entry.value,
        lambda key: (entry := blocking.peek(key)) and entry.value,
    )


def key_of(number: int) -> str:
    """Return a key of 20 bytes. Consecutive numbers are far apart, as random tokens are."""
    return f"key:{number * 0x9E3779B97F4A7C15 % 2**64:016x}"


async def median_ns(store: Store, call: str, entries: int, end: float) -> float:
    """Return the median time of a call with an existing key."""
    function, times = getattr(store, call), []
    while time.monotonic() < end:
        key = key_of(random.randrange(entries))
        began = time.perf_counter_ns()
        result = await function(key) if call == "write_async" else function(key)
        times.append(time.perf_counter_ns() - began)
        assert result
    return statistics.median(times)


async def per_second(store: Store, in_batches: bool, entries: int, end: float) -> float:
    """Return the writes per second of 64 tasks, or of one task with batches of 64."""
    began, count = time.monotonic(), 0

    async def keep_writing() -> None:
        nonlocal count
        while time.monotonic() < end:
            if in_batches:
                await store.write_batch(
                    [key_of(random.randrange(entries)) for _ in range(CONCURRENT)]
                )
            else:
                await store.write_async(key_of(random.randrange(entries)))
            count += CONCURRENT if in_batches else 1

    await asyncio.gather(*(keep_writing() for _ in range(1 if in_batches else CONCURRENT)))
    return count / (time.monotonic() - began)


async def fill(store: Store, entries: int) -> None:
    """Write each key once."""
    for start in range(0, entries, 256):
        await store.write_batch(list(map(key_of, range(start, min(start + 256, entries)))))


async def main(role: str, redis_port: int, sizes: list[int]) -> None:
    """Open a store for each number of entries, and report a number for each command."""
    stores = {
        size: open_redis(redis_port, index)
        if role == "redis"
        else open_map(str(size), role != "client")
        for index, size in enumerate(sizes)
    }
    say("ready")
    async for line in await commands():
        call, size, seconds = line.decode().split()
        entries, end, result = int(size), time.monotonic() + float(seconds), 0.0
        if call == "fill":
            await fill(stores[entries], entries)
        elif call in ("tasks", "batches"):
            result = await per_second(stores[entries], call == "batches", entries, end)
        else:
            result = await median_ns(stores[entries], call, entries, end)
        if role != "redis":
            for info in seafoam.shared().maps():
                assert info.copies == ["primary", "backup"], f"the roles have changed: {info}"
        say("done", round(result))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2]), list(map(int, sys.argv[3:]))))
