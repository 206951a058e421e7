"""Measures locks beside `SET NX` on Redis, and the retry and the storage of tasks, with voters.

    PYTHONPATH=testing/lab python py/bench/locks.py [ATTEMPTS]

It needs redis-server. The three voters and Redis are processes of their own on this machine.
"""

import contextlib
import os
import statistics
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import redis
from seafoam.blocking import Cluster

from harness import Process, free_port
from stores import redis_server

ROUNDS, TRIALS, TASKS = 10, 6, 100
MEMBER = """
import sys, time, seafoam.blocking
with seafoam.blocking.Cluster() as cluster:
    def work(run):
        print("runs", flush=True)
        time.sleep(3600)
    for at in sys.argv[1:]:
        cluster.run_task(at, float(at), work, retries=1)
    sys.stdin.read()
"""

Attempt = Callable[[str], Callable[[], object] | None]
"""Tries a lock, and returns the function that releases it."""


def process(*words: str, **keys: str) -> Process:
    """Run a program with these configuration keys during a block."""
    env = os.environ | {f"SEAFOAM_{key.upper()}": value for key, value in keys.items()}
    return Process(words, env=env)


def configuration() -> tuple[dict[str, int], dict[str, str]]:
    """Return the ports of three voters, and the configuration that all members share."""
    ports = {name: free_port() for name in "abc"}
    voters = ",".join(f"{name}=127.0.0.1:{port}" for name, port in ports.items())
    keys = {"cluster_name": uuid.uuid4().hex, "lighthouses": voters, "listen_port": "0"}
    return ports, keys | {"multicast_enabled": "false", "log_level": "error"}


@contextlib.contextmanager
def cluster(directory: str = "") -> Iterator[tuple[Cluster, dict[str, str]]]:
    """Run three voters. Yield a member that is not one, and its configuration."""
    ports, keys = configuration()
    with contextlib.ExitStack() as stack:
        directory = directory or stack.enter_context(tempfile.TemporaryDirectory())
        for name, port in ports.items():
            own = {"name": name, "listen_port": str(port), "state_dir": str(Path(directory, name))}
            stack.enter_context(process(sys.executable, "-c", MEMBER, **keys | own))
        member = stack.enter_context(Cluster(**keys))  # type: ignore[arg-type]
        with member.try_lock("ready", timeout=60) as lock:
            assert lock
        yield member, keys


def micros(attempt: Attempt, name: str, *, succeeds: bool) -> float:
    """Return the time of an attempt, without that of the release."""
    begin = time.perf_counter()
    release = attempt(name)
    elapsed = time.perf_counter() - begin
    assert (release is not None) == succeeds
    if release:
        release()
    return elapsed * 1e6


def latency(attempts: int) -> None:
    """Print the medians of attempts, which take turns in several rounds."""
    with redis_server() as url, cluster() as (member, keys), Cluster(**keys) as other:  # type: ignore[arg-type]
        store = redis.Redis.from_url(url)

        def set_nx(name: str) -> Callable[[], object] | None:
            return partial(store.delete, name) if store.set(name, 1, nx=True, px=600_000) else None

        def try_lock(name: str) -> Callable[[], object] | None:
            lock = member.try_lock(name)
            return lock.release if lock else None

        assert set_nx("held")
        print("| the lock is | seafoam, µs | Redis, µs | ratio |\n| --- | --- | --- | --- |")
        cases: dict[str, Callable[[], str]] = {
            "free, and this node held it last": lambda: "own",
            "free, and new to this node": lambda: uuid.uuid4().hex,
            "held by another node": lambda: "held",
        }
        with other.lock("held"):
            for case, name in cases.items():
                times: dict[Attempt, list[float]] = {try_lock: [], set_nx: []}
                for attempt in [*times] * ROUNDS:
                    once = partial(micros, attempt, succeeds=name() != "held")
                    times[attempt] += [once(name()) for _ in range(attempts // ROUNDS)]
                own, rival = map(statistics.median, times.values())
                print(f"| {case} | {own:.0f} | {rival:.0f} | {own / rival:.1f} |")


def retry(keys: dict[str, str], pause: float) -> float:
    """Return the seconds from the kill of the process that runs a task, to the retry."""
    start = partial(process, sys.executable, "-c", MEMBER, str(time.time()), **keys)
    with start() as first:
        first.read_line()
        with start() as second:
            time.sleep(pause)
            killed = time.monotonic()
            first.kill()
            assert second.read_line()
            return time.monotonic() - killed


def storage() -> None:
    """Print the largest size of a voter's directory while the number of runs grows."""
    with tempfile.TemporaryDirectory() as directory, cluster(directory) as (member, _):
        first, largest = time.time() - 86_400, 0
        for minute in range(720):
            for task in range(TASKS):
                assert member.run_task(f"task-{task}", first + 60 * minute, id, grace=200_000)
            with contextlib.suppress(FileNotFoundError):  # the voter has just renamed a file
                files = Path(directory, "a").iterdir()
                largest = max(largest, sum(file.stat().st_size for file in files))
            if minute + 1 in (60, 720):
                print(f"{(minute + 1) * TASKS} runs: at most {largest} bytes", flush=True)


def main(attempts: str = "2000") -> None:
    """Print all measurements."""
    latency(int(attempts))
    with cluster() as (_, keys):
        times = [retry(keys, 2 + trial / 8) for trial in range(TRIALS)]
    print(f"retry after a kill: median {statistics.median(times):.2f} s, max {max(times):.2f} s")
    storage()


if __name__ == "__main__":
    main(*sys.argv[1:])
