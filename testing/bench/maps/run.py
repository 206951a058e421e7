"""Measures a shared map with one backup beside a Redis server without one.

`make bench-maps` runs it. Each column has its own Python process, and all take turns on loopback,
without encryption. An entry has a key of 20 bytes, a value of 100 bytes and an expiry.
"""

from __future__ import annotations

import argparse
import os
import shutil
import statistics
import sys
from dataclasses import dataclass
from pathlib import Path

from processes import WORK, Process, collect, kill_children, start_redis
from redis.utils import HIREDIS_AVAILABLE

from harness import free_port

CLIENT = Path(__file__).with_name("client.py")
TURNS = 5


def start_clients(redis_port: int, sizes: list[int]) -> list[Process]:
    """Start a process for each column. The first member creates the maps, and so is the primary."""
    clients, seed_port = [], free_port()
    for role in ("redis", "primary", "backup", "client"):
        variables = {
            "SEAFOAM_NAME": role,
            "SEAFOAM_CLUSTER_NAME": f"bench-{os.getpid()}",
            "SEAFOAM_ARBITER": "none",
            "SEAFOAM_STORE_DIR": str(WORK / "store"),
            "SEAFOAM_LISTEN_PORT": str(seed_port if role == "primary" else 0),
            "SEAFOAM_INITIAL_HOSTS": f"127.0.0.1:{seed_port}",
            "SEAFOAM_MULTICAST_ENABLED": "false",
        }
        command = [sys.executable, CLIENT, role, redis_port, *sizes]
        clients.append(Process(f"map-{role}", command, variables=variables))
        collect(clients[-1:], "ready", seconds=60)
    return clients


def report(what: str, values: list[float], digits: int = 1) -> None:
    """Print a line of the table, with the ratio of each value to that of Redis."""
    rival, *own = values
    cells = [f"{value:,.{digits}f} ({value / rival:.3g})" for value in own] + [""] * (3 - len(own))
    print(f"| {what} | {rival:,.{digits}f} | {' | '.join(cells)} |", flush=True)


@dataclass
class Bench:
    """The Redis server, and the clients in the order of the columns."""

    server: Process
    clients: list[Process]
    seconds: float

    def fill(self, entries: int) -> list[float]:
        """Write the entries, and return the growth per entry of each process that stores them."""
        holders, writers = [self.server, *self.clients[1:3]], [self.clients[0], self.clients[3]]
        before = [holder.sizes()["private MiB"] for holder in holders]
        for writer in writers:
            writer.tell("fill", entries, 0)
        collect(writers, "done", seconds=600)
        after = [holder.sizes()["private MiB"] for holder in holders]
        return [(new - old) * 2**20 / entries for old, new in zip(before, after, strict=True)]

    def measure(self, call: str, *sizes: int) -> list[list[float]]:
        """Return the median of the turns for each size, and in that for each client."""
        clients = self.clients[:3] if call == "peek" else self.clients
        samples = {(client, size): list[int]() for client in clients for size in sizes}
        for _ in range(TURNS):
            for (client, size), values in samples.items():
                client.tell(call, size, self.seconds / TURNS)
                values.extend(collect([client], "done", seconds=self.seconds + 60)[client])
        return [[statistics.median(samples[client, size]) for client in clients] for size in sizes]

    def run(self, small: int, large: int) -> None:
        """Print all measurements."""
        print(
            "| | Redis | in the primary | in the backup | without a copy |\n" + "| --- " * 5 + "|"
        )
        self.fill(small)
        report(f"bytes per entry, of {large:,}", self.fill(large), 0)
        for call, what in (
            ("write", "a blocking write"),
            ("write_async", "a write with asyncio"),
            ("get", "a blocking `get`"),
            ("peek", "`peek`, beside `GET`"),
        ):
            few, many = self.measure(call, small, large)
            report(f"median µs of {what}, with {small:,} entries", [ns / 1000 for ns in few])
            growth = [slow / fast for fast, slow in zip(few, many, strict=True)]
            report(f"the factor by which {large:,} entries increase that", growth, 2)
        for call, what in (("tasks", "64 tasks"), ("batches", "a pipeline or `gather` of 64")):
            report(f"writes per second, {what}", self.measure(call, small)[0], 0)
        parser = "with" if HIREDIS_AVAILABLE else "without"
        print(f"\nIn parentheses: divided by the value of Redis. redis-py ran {parser} hiredis.")


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=1, help="for each measurement")
    parser.add_argument("--entries", type=int, default=1_000_000, help="of the larger map")
    options = parser.parse_args()
    if not shutil.which("redis-server"):
        sys.exit("redis-server is not on the PATH")
    WORK.mkdir(parents=True, exist_ok=True)
    sizes, port = [options.entries // 10, options.entries], free_port()
    try:
        Bench(start_redis(port), start_clients(port, sizes), options.seconds).run(*sizes)
    finally:
        kill_children()


if __name__ == "__main__":
    main()
