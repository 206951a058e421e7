"""One process of the coordination benchmark. `coordination.py` starts it.

    coordinator.py SYSTEM ROLE SETTINGS_AS_JSON

Roles: `voter` (seafoam only); `candidate`, which prints `leads` when it leads; `claimer`, which
obeys `claims CALLERS MILLIS`. All leases last 3 s.
"""

import asyncio
import itertools
import json
import os
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress

from lines import commands, say

SYSTEM, ROLE, SETTINGS = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
LEASE = 3
now = time.monotonic_ns
numbers = itertools.count()


async def obey(claim: Callable[[str], Awaitable[object]] | None = None) -> None:
    """Run the commands of the driver."""
    lines = await commands()

    async def caller(end: int, times: list[int]) -> None:
        assert claim is not None
        while (start := now()) < end:
            while True:
                try:
                    assert await claim(f"{os.getpid()}-{next(numbers)}"), "a new name was not won"
                    break
                except AssertionError:
                    raise
                except Exception as error:  # noqa: BLE001 - retry after a server has died
                    print(repr(error), file=sys.stderr)
                    await asyncio.sleep(0.01)
            times.append(now() - start)

    if claim:
        await caller(now() + 100_000_000, [])
    say("up")
    async for line in lines:
        callers, millis = map(int, line.split()[1:])
        start, times = now(), list[int]()
        await asyncio.gather(*(caller(start + millis * 1_000_000, times) for _ in range(callers)))
        say("claimed", len(times), now() - start, max(times))
    os._exit(0)


async def report_tenure(is_held: Callable[[], bool]) -> None:
    """Print `leads`, and then `holds` whenever the lease is certain to be valid."""
    say("leads", since := now())
    while True:
        at = now()  # before the check, because a pause can come between the two
        if is_held():
            say("holds", since, at)
        await asyncio.sleep(0.05)


async def run_seafoam() -> None:
    """Use `leadership` and `claim`."""
    import seafoam

    job = SETTINGS.pop("job", None)
    async with seafoam.Cluster(**SETTINGS) as cluster:

        async def lead() -> None:
            while True:
                try:
                    async with cluster.leadership(job=job) as tenure:
                        await report_tenure(tenure.held)
                except seafoam.LeadershipLost:
                    say("lost", now())

        # With the default of 35 days, the limit of 100,000 claims would end the measurement.
        claim = (lambda name: cluster.claim(name, remember=2)) if ROLE == "claimer" else None
        await asyncio.gather(obey(claim), *([lead()] if ROLE == "candidate" else []))


async def run_etcd() -> None:
    """Use a lease, a transaction and a watch."""
    import aetcd

    # A short timeout lets a call that was sent to a dead Raft leader be repeated soon.
    async with aetcd.Client(
        "127.0.0.1", SETTINGS["port"], timeout=0.5 if ROLE == "claimer" else None
    ) as client:
        parts = client.transactions

        async def claim(name: str, lease: int | None = None) -> object:
            key = name.encode()
            return (
                await client.transaction(
                    [parts.create(key) == 0], [parts.put(key, b"1", lease)], []
                )
            )[0]

        async def campaign() -> None:
            sent = renewed = time.monotonic()
            lease = await client.lease(LEASE)
            if not await claim("leader", lease.id):
                return
            reports = asyncio.create_task(report_tenure(lambda: time.monotonic() < renewed + LEASE))
            while True:
                await asyncio.sleep(sent + LEASE / 3 - time.monotonic())
                sent = time.monotonic()
                with suppress(aetcd.ClientError):
                    if (await client.refresh_lease(lease.id)).TTL <= 0:
                        break
                    renewed = sent
            reports.cancel()

        async def lead() -> None:
            async for _ in deletions():
                while True:
                    with suppress(aetcd.ClientError):  # as during a Raft election
                        await campaign()
                        break

        async def deletions() -> AsyncIterator[None]:
            watch = await client.watch(b"leader")
            yield
            async for event in watch:
                if event.kind == aetcd.EventKind.DELETE:
                    yield

        await (obey(claim) if ROLE == "claimer" else asyncio.gather(obey(), lead()))


async def run_redis() -> None:
    """Use `SET NX`."""
    import redis.asyncio

    client = redis.asyncio.Redis(host="127.0.0.1", port=SETTINGS["port"])

    async def lead() -> None:
        while not await client.set("leader", 1, nx=True, ex=LEASE):  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        say("leads", now())
        while True:
            await asyncio.sleep(LEASE / 3)
            await client.expire("leader", LEASE)

    async def claim(name: str) -> object:
        return await client.set(name, 1, nx=True, ex=2)

    await (obey(claim) if ROLE == "claimer" else asyncio.gather(obey(), lead()))


asyncio.run({"seafoam": run_seafoam, "etcd": run_etcd, "redis": run_redis}[SYSTEM]())
