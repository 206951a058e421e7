"""Measures locks, tasks and claims in PostgreSQL beside one plain row per lock.

`make bench-locks` runs it, as root. The server is behind a link that delays each packet.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import random
import secrets
import statistics
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass

import psycopg
import seafoam

from rig import netns
from rig.delay import DelayLine
from stores import Postgres, convert_store, servers

TABLE = (
    "CREATE TABLE locks (name text PRIMARY KEY, until timestamptz, holder text, token bigserial)"
)
ACQUIRE = """INSERT INTO locks VALUES (%s, now() + '30 min', 'replica-1') ON CONFLICT (name)
    DO UPDATE SET until = excluded.until, holder = excluded.holder, token = excluded.token
    WHERE locks.until < now() RETURNING token"""
RELEASE = "DELETE FROM locks WHERE name = %s AND token = %s"
STORE_CLAIMS = """INSERT INTO seafoam_names SELECT cluster, 'claims-' || to_char(n % 64, 'FM00'),
    decode(md5(n::text), 'hex'), kind, 'stored ' || n, holder, token, held_until, kept_until, value
    FROM generate_series(1, {}) n, (SELECT * FROM seafoam_names WHERE kind = 'claim' LIMIT 1) one"""
POOL_SIZE = 8
CALLERS = 4
HOLD_S = 0.02
LINGER_S = 6
"""Time after which the row of a released lock can be removed."""

Locker = Callable[[str], contextlib.AbstractAsyncContextManager[None]]


@contextlib.asynccontextmanager
async def plain_row(url: str, connections: int) -> AsyncIterator[Locker]:
    """Yield the rival: one prepared statement to acquire, and one to release."""
    idle = asyncio.LifoQueue[psycopg.AsyncConnection]()

    async def execute(sql: str, *values: object) -> psycopg.AsyncCursor:
        connection = await idle.get()
        try:
            return await connection.execute(sql, values, prepare=True)
        finally:
            idle.put_nowait(connection)

    @contextlib.asynccontextmanager
    async def locked(name: str) -> AsyncIterator[None]:
        [(token,)] = await (await execute(ACQUIRE, name)).fetchall()
        yield
        await execute(RELEASE, name, token)

    async with contextlib.AsyncExitStack() as stack:
        for _ in range(connections):
            opened = await psycopg.AsyncConnection.connect(url, autocommit=True)
            idle.put_nowait(await stack.enter_async_context(opened))
        yield locked


def locker_of(cluster: seafoam.Cluster) -> Locker:
    """Return the same for a node."""

    @contextlib.asynccontextmanager
    async def locked(name: str) -> AsyncIterator[None]:
        async with await cluster.try_lock(name, at_most=1800, timeout=60) as lock:
            if not lock:
                raise RuntimeError(f"{lock.holder} holds the new name {name}")
            yield

    return locked


async def median_ms(locked: Locker, rate: float, seconds: float, name_bytes: int = 20) -> float:
    """Return the median time to acquire new names, which arrive at random."""

    async def acquire() -> float:
        began = time.perf_counter()
        async with locked(secrets.token_hex(name_bytes // 2)):
            took = time.perf_counter() - began
            await asyncio.sleep(HOLD_S)
        return took * 1000

    calls, due, arrivals = [], time.monotonic(), random.Random(1)
    for _ in range(round(rate * seconds)):
        due += arrivals.expovariate(rate)
        await asyncio.sleep(due - time.monotonic())
        calls.append(asyncio.create_task(acquire()))
    return statistics.median(await asyncio.gather(*calls))


async def looping_ms(locked: Locker, seconds: float) -> float:
    """Return the median time to acquire, for callers that lock one new name after the other."""
    end, times = time.monotonic() + seconds, []

    async def keep_locking(number: int) -> None:
        await asyncio.sleep(number * HOLD_S * 2 / 3)
        while time.monotonic() < end:
            began = time.perf_counter()
            async with locked(secrets.token_hex(10)):
                times.append((time.perf_counter() - began) * 1000)
                await asyncio.sleep(HOLD_S)

    await asyncio.gather(*map(keep_locking, range(CALLERS)))
    return statistics.median(times)


async def per_second(locked: Locker, seconds: float) -> float:
    """Return the number of locks that 100 callers acquire and release per second."""
    began = time.monotonic()

    async def keep_locking() -> int:
        count = 0
        while time.monotonic() < began + seconds:
            async with locked(secrets.token_hex(10)):
                count += 1
        return count

    counts = await asyncio.gather(*(keep_locking() for _ in range(100)))
    return sum(counts) / (time.monotonic() - began)


async def long_tasks(cluster: seafoam.Cluster, seconds: float) -> int:
    """Return how many of 1,000 tasks that are due together run to their end."""
    due = time.time()

    async def work(_: object) -> None:
        await asyncio.sleep(seconds)

    calls = (cluster.run_task(f"tenant {number}", due, work, lease=5) for number in range(1000))
    return (await asyncio.gather(*calls, return_exceptions=True)).count(True)


async def claim_ms(cluster: seafoam.Cluster) -> float:
    """Return the median time of a claim."""
    times = []
    for _ in range(500):
        began = time.perf_counter()
        await cluster.claim(secrets.token_hex(10))
        times.append((time.perf_counter() - began) * 1000)
    return statistics.median(times)


def report(what: str, plain: float, records: float, rows: float) -> None:
    """Print a line of the table."""
    print(f"| {what} | {plain:.1f} | {records:.1f} | {rows:.1f} | {rows / plain:.2f} |", flush=True)


@dataclass
class Bench:
    """A server, its link, and a cluster for each format."""

    postgres: Postgres
    link: DelayLine
    records: seafoam.Cluster
    rows: seafoam.Cluster
    seconds: float

    async def wal_bytes(self, locked: Locker, name_bytes: int) -> float:
        """Return the WAL per lock once rows are removed as fast as they are added."""
        await median_ms(locked, 100, LINGER_S, name_bytes)
        position = "SELECT pg_current_wal_insert_lsn() - '0/0'"
        before = int(self.postgres.ask(position))
        await median_ms(locked, 100, self.seconds, name_bytes)
        return (int(self.postgres.ask(position)) - before) / (100 * self.seconds)

    async def run(self, stored_claims: int) -> None:
        """Print all measurements."""
        print("| | plain row | records | rows | rows / plain row |\n" + "| --- " * 5 + "|")
        own = [locker_of(self.records), locker_of(self.rows)]
        async with plain_row(self.postgres.url(), POOL_SIZE) as plain:
            for size in (20, 200):
                sizes = [await self.wal_bytes(locked, size) for locked in (plain, *own)]
                report(f"bytes of WAL per lock, with names of {size} bytes", *sizes)
            for delay_ms, rate in ((0, 200), (30, 20), (70, 20)):
                self.link.round_trip_s = delay_ms / 1000
                times = [await median_ms(locked, rate, self.seconds) for locked in (plain, *own)]
                report(f"median ms to acquire, {delay_ms} ms away, {rate} per second", *times)
                times = [await looping_ms(locked, self.seconds) for locked in (plain, *own)]
                report(f"the same for {CALLERS} callers in a loop", *times)
        self.link.round_trip_s = 0.03
        async with plain_row(self.postgres.url(), 1) as plain:
            rates = [await per_second(locked, self.seconds) for locked in (plain, *own)]
            report("locks per second on one connection, 30 ms away", *rates)
        self.link.round_trip_s = 0.07
        ran = [await long_tasks(cluster, self.seconds * 2) for cluster in (self.records, self.rows)]
        print(f"| long tasks that run, of 1,000, 70 ms away | | {ran[0]} | {ran[1]} | |")
        self.link.round_trip_s = 0
        print(f"| median ms of a claim with none stored | | | {await claim_ms(self.rows):.2f} | |")
        with psycopg.connect(self.postgres.url()) as connection:
            connection.execute(STORE_CLAIMS.format(stored_claims))
        print(f"| the same with {stored_claims:,} stored | | | {await claim_ms(self.rows):.2f} | |")


@contextlib.contextmanager
def distant_server() -> Iterator[tuple[Postgres, DelayLine]]:
    """Start the server, and put this thread on the other end of its link."""
    network = netns.Network()
    with contextlib.ExitStack() as stack:
        stack.callback(network.down)
        network.up(["client"])
        link = network.add_distant("store", 0)
        with network.entered("store"):
            postgres = Postgres(stack.enter_context(servers(network.ip("store")))).create()
        # Full-page writes after a checkpoint would inflate the WAL of the next measurement.
        postgres.ask("ALTER SYSTEM SET checkpoint_timeout = '1h'")
        postgres.ask(f"SELECT pg_reload_conf(); SET ROLE shop; {TABLE}")
        with network.entered("client"):
            yield postgres, link


async def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=10, help="for each measurement")
    parser.add_argument("--stored-claims", type=int, default=1_000_000)
    options = parser.parse_args()
    if lack := netns.missing(distant=True):
        sys.exit(lack)
    with distant_server() as (postgres, link):
        url = postgres.url()
        for name in ("records", "rows"):
            convert_store(name, SEAFOAM_ARBITER=url, SEAFOAM_CLUSTER_NAME=name)
        records, rows = (
            seafoam.Cluster(arbiter=url, cluster_name=name, name="replica-1", listen_ip="127.0.0.1")
            for name in ("records", "rows")
        )
        async with records, rows:
            await Bench(postgres, link, records, rows, options.seconds).run(options.stored_claims)


if __name__ == "__main__":
    asyncio.run(main())
