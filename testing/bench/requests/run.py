#!/usr/bin/env python3
"""Measure streams and short requests beside gRPC, and `owner` beside a hash ring.

`make bench-requests` builds this tree and runs this program.

Each language and system has a server and a client, which are processes on loopback without
encryption. gRPC has its default settings, and passes bytes without Protocol Buffers. In a round,
each row runs on one system after the other. Figures are medians of the rounds. A ratio is the
median of those within a round, and is above 1 if seafoam is better.

A worker gets its system and role as arguments. A client reads commands from its input, and prints
one result for each:

    parts COUNT SIZE   parts per second of one stream, whose bytes the client counts
    first COUNT SIZE   median microseconds from the call to the first of two parts
    short COUNT SIZE   median microseconds of a request that returns its own payload
    owner COUNT SIZE   lookups per second among SIZE members, over 1,024 keys

The payload of a request for a stream is `COUNT SIZE`.
"""

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from harness import Process

HERE = Path(__file__).resolve().parent
TREE = HERE.parents[2]
CLIENTS = Path(os.environ.get("CLIENTS", TREE / ".tools" / "requests"))
LANGUAGES = ("python-asyncio", "python-threads", "node", "go")
RINGS = dict(zip(LANGUAGES, ("uhashring", "uhashring", "hashring", "groupcache"), strict=True))
WARM_UP_ROUNDS = 1
TIMEOUT_SECONDS = 300
# A member can have a connection to each other one, and a process has few file descriptors.
MEMBERS_PER_PROCESS = 30


class Row(NamedTuple):
    """A measurement, and its command."""

    title: str
    command: str
    repeats: int
    size: int

    @property
    def is_rate(self) -> bool:
        """Whether more is better."""
        return self.command in ("parts", "owner")


SHORT = Row("request of 100 B, µs", "short", 2000, 100)
CALLS = (
    Row("parts of 16 B per second", "parts", 50_000, 16),
    Row("parts of 1 KiB per second", "parts", 30_000, 1 << 10),
    Row("parts of 64 KiB per second", "parts", 4000, 1 << 16),
    Row("first part, µs", "first", 1000, 16),
    SHORT,
)


class Worker(NamedTuple):
    """The program of one language, with the package of one tree."""

    command: list[str | Path]
    variables: dict[str, str]

    def start(self, *arguments: str, **settings: str) -> Process:
        """Start it, with these settings for seafoam."""
        settings |= {"listen_ip": "127.0.0.1", "listen_port": "0", "multicast_enabled": "false"}
        settings |= {"arbiter": "none", "log_level": "error"}
        own = {f"SEAFOAM_{key.upper()}": value for key, value in settings.items()}
        return Process([*self.command, *arguments], env=os.environ | self.variables | own)


def build_go(tree: Path, directory: Path) -> Path:
    """Build the worker with the module of a tree. Only this tree needs to have streams."""
    shutil.copytree(HERE / "go", directory)
    env = os.environ | {"CGO_ENABLED": "1", "GOTOOLCHAIN": "local", "GOFLAGS": ""}
    for command in (
        ["go", "mod", "edit", f"-replace=seafoam.internal/seafoam={tree / 'go'}"],
        ["go", "build", f"-tags={'streams' if tree == TREE else ''}", "-o", "worker", "."],
    ):
        subprocess.run(command, cwd=directory, env=env, check=True)
    return directory / "worker"


def worker_of(language: str, tree: Path, directory: Path) -> Worker:
    """Return a worker. It is built in `directory` if necessary."""
    if language == "node":
        variables = {"PACKAGE": str(tree / "node"), "NODE_PATH": str(CLIENTS / "node_modules")}
        return Worker(["node", HERE / "worker.mjs"], variables)
    if language == "go":
        library = tree / "target" / os.environ.get("PROFILE", "dist") / "libseafoam.so"
        program = build_go(tree, directory / uuid.uuid4().hex)
        return Worker([program], {"SEAFOAM_LIBRARY": str(library)})
    program = HERE / f"worker_{language.removeprefix('python-')}.py"
    return Worker([sys.executable, program], {"PYTHONPATH": str(tree / "py" / "python")})


def await_ready(process: Process) -> str:
    """Wait until a worker has started, and return the address that it has printed."""
    return process.read_line("ready", TIMEOUT_SECONDS).removeprefix("ready").strip()


@contextmanager
def connected(worker: Worker, system: str) -> Iterator[Process]:
    """Start a server and its client, and yield the client."""
    name = uuid.uuid4().hex
    with worker.start(system, "server", cluster_name=name, name="server") as server:
        seed = await_ready(server)
        with worker.start(system, "client", seed, cluster_name=name, initial_hosts=seed) as client:
            await_ready(client)
            yield client


@contextmanager
def crowd(count: int) -> Iterator[dict[str, str]]:
    """Start members of the group, and yield the settings with which another one joins them."""
    worker = worker_of("python-threads", TREE, HERE)
    settings = {"cluster_name": uuid.uuid4().hex}
    with ExitStack() as stack:
        for started in range(0, count, MEMBERS_PER_PROCESS):
            members = str(min(MEMBERS_PER_PROCESS, count - started))
            process = stack.enter_context(worker.start("seafoam", "crowd", members, **settings))
            settings.setdefault("initial_hosts", await_ready(process))
        yield settings


def measure(client: Process, row: Row, scale: float) -> float:
    """Run one command."""
    client.write_line(f"{row.command} {max(2, round(row.repeats * scale))} {row.size}")
    return float(client.read_line("result", TIMEOUT_SECONDS).split()[1])


def compare(
    language: str, row: Row, own: Process, rival: Process, name: str, given: argparse.Namespace
) -> None:
    """Measure two clients in turns, and print a line of the table."""
    rounds = []
    for number in range(WARM_UP_ROUNDS + given.rounds):
        order = (rival, own) if number % 2 else (own, rival)
        results = {client: measure(client, row, given.scale) for client in order}
        rounds.append((results[own], results[rival]))
    del rounds[:WARM_UP_ROUNDS]
    ratios = [ours / theirs if row.is_rate else theirs / ours for ours, theirs in rounds]
    medians = [f"{statistics.median(column):,.0f}" for column in zip(*rounds, strict=True)]
    ratio = f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    cells = (language, row.title, medians[0], name, medians[1], ratio)
    print(f"| {' | '.join(cells)} |", flush=True)


def compare_calls(language: str, worker: Worker, work: Path, given: argparse.Namespace) -> None:
    """Print the rows of streams and requests."""
    with connected(worker, "seafoam") as own:
        with connected(worker, "rival") as rival:
            for row in CALLS:
                compare(language, row, own, rival, "gRPC", given)
        if given.baseline is not None:
            with connected(worker_of(language, given.baseline, work), "seafoam") as baseline:
                compare(language, SHORT, own, baseline, "baseline", given)


def compare_owners(workers: dict[str, Worker], given: argparse.Namespace) -> None:
    """Print the rows of `owner`. The rings have their default number of points, groupcache 50."""
    row = Row(f"owner among {given.members}, per second", "owner", 200_000, given.members)
    with crowd(given.members - 1) as settings:
        for language, worker in workers.items():
            with (
                worker.start("seafoam", "lookup", name=language, **settings) as own,
                worker.start("rival", "lookup") as rival,
            ):
                await_ready(own)
                await_ready(rival)
                compare(language, row, own, rival, RINGS[language], given)


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--languages", nargs="+", choices=LANGUAGES, default=LANGUAGES)
    parts = ("calls", "owner")
    parser.add_argument("--parts", nargs="+", choices=parts, default=parts)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--scale", type=float, default=1.0, help="factor for all counts")
    parser.add_argument("--members", type=int, default=300)
    parser.add_argument(
        "--baseline",
        type=lambda text: Path(text).resolve(),
        help="another tree, built with the same PROFILE, whose short requests are compared",
    )
    given = parser.parse_args()
    if given.rounds < 1 or given.members < 2:
        parser.error("--rounds takes at least 1, and --members at least 2")
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        workers = {language: worker_of(language, TREE, work) for language in given.languages}
        print("| language | row | seafoam | rival | its figure | ratio (range) |")
        print("| --- | --- | --- | --- | --- | --- |")
        if "calls" in given.parts:
            for language, worker in workers.items():
                compare_calls(language, worker, work, given)
        if "owner" in given.parts:
            compare_owners(workers, given)


if __name__ == "__main__":
    main()
