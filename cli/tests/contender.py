"""A program of the tests of leadership on one machine, configured by SEAFOAM_...

    contender.py BOOK lead|work|all|task [OPTION]...

It leads, or works on KEYS exclusively. With `all`, it does both, leads the job `mailer`, claims
each half second, and leaves on SIGTERM. Whenever it finds that it may act, it appends a line to
BOOK: subject, process, number, and the times before and after the check.

With `task`, it runs one occurrence of a task that never ends, with a retry.

--resign ends each tenure after a moment. --fork starts a child that does nothing and outlives the
program. With --close, SIGTERM closes the node, but the program goes on with its keys for a moment.
--child starts a child that goes on as the leader for a second after the program was killed.
--job=NAME leads that job instead of the cluster.
--members=COUNT writes the subject `ready` when the cluster has that many members.
"""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial

import seafoam

# Enough for hashing to give each of four workers a key, in all but 4 of a million clusters.
KEYS = tuple(f"key-{number}" for number in range(48))
TICK_S = 0.01
SHORT_TENURE_S = 0.03
CLAIM_S = 0.5
LATE_S = 0.3
CHILD = 'read -r _; sleep 1; now=$(date +%s%N); echo "$0" $now $now >>"$BOOK"'


def value_of(name: str, options: tuple[str, ...]) -> str | None:
    """Return the value of an option."""
    return next((it.partition("=")[2] for it in options if it.startswith(f"{name}=")), None)


def note(book: int, subject: str, check: Callable[[], int | None]) -> int | None:
    """Write a line if `check` returns a number, and return that."""
    before = time.time_ns()
    if number := check():
        os.write(book, f"{subject} {os.getpid()} {number} {before} {time.time_ns()}\n".encode())
    return number


def fork() -> None:
    """Start a child that ends with the input of this program."""
    if os.fork() == 0:
        os.read(0, 1)
        os._exit(0)


def start_child(command: list[str]) -> subprocess.Popen[bytes]:
    """Start a child that inherits descriptors, and whose input ends with this program."""
    return subprocess.Popen(command, stdin=subprocess.PIPE, close_fds=False)


async def lead(cluster: seafoam.Cluster, book: int, options: tuple[str, ...]) -> None:
    """Lead whenever possible."""
    job = value_of("--job", options)
    children = []

    def term(tenure: seafoam.Tenure) -> int | None:
        return tenure.term if tenure.held() else None

    while True:
        try:
            async with cluster.leadership(job=job) as tenure:
                if "--fork" in options:
                    fork()
                if "--child" in options:
                    command = ["sh", "-c", CHILD, f"{job or 'lead'} {os.getpid()} {tenure.term}"]
                    children.append(start_child(command))
                end = time.monotonic() + SHORT_TENURE_S
                while "--resign" not in options or time.monotonic() < end:
                    note(book, job or "lead", partial(term, tenure))
                    await asyncio.sleep(TICK_S)
        except seafoam.LeadershipLost:
            pass


async def work(cluster: seafoam.Cluster, book: int, options: tuple[str, ...]) -> None:
    """Work on the keys that this process gets."""
    group = cluster.group("keys")
    numbers: dict[str, int | None] = {}

    def tick(*_changes: object) -> None:
        numbers.update({key: note(book, key, partial(group.fence, key)) for key in KEYS})

    closing = asyncio.Event()
    if "--close" in options:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, closing.set)
    group.share_exclusively(KEYS)
    serving = asyncio.create_task(group.serve(work=tick))
    while not closing.is_set():
        await asyncio.sleep(TICK_S)
        tick()
    await cluster.close()
    await asyncio.sleep(LATE_S)
    for key in KEYS:
        note(book, key, partial(numbers.get, key))
    serving.cancel()


async def claim(cluster: seafoam.Cluster, book: int) -> None:
    """Claim the number of each period."""
    while True:
        number = int(time.time() / CLAIM_S)
        with contextlib.suppress(seafoam.SeafoamError):
            if await cluster.claim(str(number), remember=86_400, timeout=CLAIM_S):
                os.write(book, f"claim {os.getpid()} {number} 0 {time.time_ns()}\n".encode())
        await asyncio.sleep(CLAIM_S - time.time() % CLAIM_S)


async def hold(book: int, run: seafoam.Run) -> None:
    """Work until the lease is lost."""
    while note(book, "run", lambda: run.token if run.held() else None):  # noqa: ASYNC110
        await asyncio.sleep(TICK_S)


async def task(cluster: seafoam.Cluster, book: int, options: tuple[str, ...]) -> None:
    """Run the occurrence of the time --at=SECONDS."""
    at = float(value_of("--at", options) or "")
    await cluster.run_task("long", at, partial(hold, book), retries=1)


async def everything(cluster: seafoam.Cluster, book: int, options: tuple[str, ...]) -> None:
    """Do all kinds of work until SIGTERM."""
    job, ending = lead(cluster, book, ("--job=mailer",)), asyncio.Event()
    parts = (lead(cluster, book, options), job, work(cluster, book, options), claim(cluster, book))
    tasks = [asyncio.create_task(part) for part in parts]
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, ending.set)
    await ending.wait()
    await cluster.leave()
    for each in tasks:
        each.cancel()


async def main(path: str, kind: str, *options: str) -> None:
    """Start the node, and lead or work."""
    book = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    async with seafoam.Cluster() as cluster:
        if members := value_of("--members", options):
            await cluster.ready(min_members=int(members))
            note(book, "ready", lambda: 1)
        kinds = {"lead": lead, "work": work, "all": everything, "task": task}
        await kinds[kind](cluster, book, options)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
