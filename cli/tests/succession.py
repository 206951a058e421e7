#!/usr/bin/env python3
"""Measures the arbiter and voters with default leases, beside client-go's election and etcd's lock.

    succession.py [TRIALS] [WORD]

Each trial has three processes, and ends the one that leads. No last will shortens the wait.
With WORD, only the cases whose names contain it run.
"""

import contextlib
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from machine import Machine, replicas, voters
from seafoam import blocking

from harness import Lines, Process
from stores import ENVIRONMENT, Kubernetes, Postgres, servers

Trial = Callable[[], float]
SETTLE_S = 3.0
REPLICAS, JOBS, REST_S = 100, 20, 30.0


def settle() -> None:
    """Let the processes find each other, and end at a random moment between two renewals."""
    time.sleep(SETTLE_S + random.uniform(0, 2))


@contextlib.contextmanager
def cluster(url: str) -> Iterator[Machine]:
    """Yield a cluster with the default lease."""
    settings = {"SEAFOAM_LAST_WILL": "false", "SEAFOAM_LEADER_LEASE_MILLIS": ""}
    with (
        tempfile.TemporaryDirectory() as directory,
        replicas(Path(directory), url, **settings) as made,
    ):
        yield made
        assert not made.overlaps(), made.overlaps()


def seafoam(url: str, subject: str, how: signal.Signals) -> float:
    """Return the seconds from a signal to the process that has everything, to its successor."""
    with cluster(url) as made:
        made.program("all")
        first = made.latest(subject)
        for _ in range(2):
            made.program("all")
        settle()
        assert made.latest().holder == made.latest("mailer").holder == first.holder
        sent = time.time_ns()
        made.processes[first.holder].send_signal(how)
        time.sleep(0.5)  # reading the book would compete with the successor for a processor
        return (made.latest(subject, after=first).begin - sent) / 1e9


def from_zero(url: str) -> float:
    """Return the seconds from the start of a process to its job, after all others have left."""
    with cluster(url) as made:
        old = made.program("all")
        first = made.latest("mailer")
        made.terminate(old)
        time.sleep(1)
        started = time.time_ns()
        made.program("all")
        time.sleep(0.5)
        return (made.latest("mailer", after=first).begin - started) / 1e9


def with_voters(case: str) -> float:
    """Return the seconds to the first job of three new voters, or from a kill to its successor."""
    settings = {"SEAFOAM_LEADER_LEASE_MILLIS": ""}
    with (
        tempfile.TemporaryDirectory() as directory,
        voters(Path(directory), **settings) as (made, start),
    ):
        started = time.time_ns()
        holder = start("a", "all", SEAFOAM_LEADER_ELIGIBLE=str(case != "holder").lower())
        for name in "bc":
            start(name, "work")
        first = made.latest("mailer")
        if case == "start from zero":
            return (first.begin - started) / 1e9
        made.program("lead", "--job=mailer")
        settle()
        assert case == "holder" or made.latest().holder == holder
        killed = made.kill(holder)
        time.sleep(2)
        moved = (made.latest("mailer", after=first).begin - killed) / 1e9
        assert not made.overlaps(), made.overlaps()
        return moved


def retry(url: str) -> float:
    """Return the seconds from the kill of the process that runs a task, to the retry."""
    with cluster(url) as made:
        at = f"--at={time.time()}"
        for _ in range(3):
            made.program("task", at)
        first = made.latest("run")
        settle()
        killed = made.kill(first.holder)
        time.sleep(0.5)
        return (made.latest("run", after=first).begin - killed) / 1e9


def rival(words: list[str], sign: str, how: signal.Signals) -> float:
    """Return the seconds from a signal to the leader until another process prints `sign`."""
    start = partial(Process, words, stderr=subprocess.STDOUT, env=ENVIRONMENT)
    with start() as first:
        first.read_line(sign)
        with start() as second, start() as third:
            others = Lines([second, third])
            settle()
            sent = time.monotonic()
            first.send_signal(how)
            others.next(sign)
            return time.monotonic() - sent


def client_go(kubernetes: Kubernetes, how: signal.Signals) -> float:
    """kube-controller-manager elects with client-go's defaults, and does not release its lease."""
    config = f"--kubeconfig={kubernetes.servers.directory}/kubeconfig"
    name = f"--leader-elect-resource-name=trial-{time.time_ns()}"
    words = ["kube-controller-manager", config, name, "--secure-port=0", "--controllers=ttl"]
    return rival(words, "uccessfully acquired lease", how)


def etcd(kubernetes: Kubernetes, how: signal.Signals, ttl: int = 5) -> float:
    """etcdctl holds a lock with a lease of `ttl` seconds."""
    name = f"trial-{time.time_ns()}"
    words = ["etcdctl", f"--endpoints={kubernetes.etcd}", "lock", f"--ttl={ttl}", name]
    return rival(words, name, how)


def load(url: str) -> float:
    """Return the requests per second of many replicas at rest. They run in this process."""
    name = f"load-{time.time_ns()}"
    with contextlib.ExitStack() as stack:
        nodes = [
            stack.enter_context(
                blocking.Cluster(
                    arbiter=url, cluster_name=name, listen_ip="127.0.0.1", listen_port=0
                )
            )
            for _ in range(REPLICAS)
        ]
        nodes[0].ready(REPLICAS, timeout=60)
        for number, node in enumerate(nodes[:JOBS]):
            stack.enter_context(node.leadership(job=f"job-{number}"))
        time.sleep(REST_S / 3)
        before = sum(node.stats()["arbiter_requests"] for node in nodes)
        time.sleep(REST_S)
        return (sum(node.stats()["arbiter_requests"] for node in nodes) - before) / REST_S


def rows(postgres: Postgres, kubernetes: Kubernetes) -> Iterable[tuple[str, Trial]]:
    """Yield each case with its name."""
    for how in (signal.SIGTERM, signal.SIGKILL):
        for store in (postgres, kubernetes):
            for subject in ("lead", "mailer"):
                name = f"{how.name}, {type(store).__name__}, {subject}"
                yield name, partial(seafoam, store.url(), subject, how)
        yield f"{how.name}, client-go", partial(client_go, kubernetes, how)
        yield f"{how.name}, etcd", partial(etcd, kubernetes, how)
    for store in (postgres, kubernetes):
        yield f"start from zero, {type(store).__name__}", partial(from_zero, store.url())
        yield f"SIGKILL, {type(store).__name__}, retry of a task", partial(retry, store.url())
    for case in ("holder", "holder that leads", "start from zero"):
        yield f"voters, {case}", partial(with_voters, case)
    yield "etcd with the lease of voters", partial(etcd, kubernetes, signal.SIGKILL, 3)


def main(trials: str = "6", word: str = "") -> None:
    """Print a table."""
    with servers() as running, ThreadPoolExecutor(2) as pool:
        postgres, kubernetes = Postgres(running).create(), Kubernetes(running).create()
        print("| case | median s | max s |\n| --- | --- | --- |")
        for name, trial in (it for it in rows(postgres, kubernetes) if word in it[0]):
            times = [it.result() for it in [pool.submit(trial) for _ in range(int(trials))]]
            print(f"| {name} | {statistics.median(times):.2f} | {max(times):.2f} |", flush=True)
        for store in () if word else (postgres, kubernetes):
            print(f"{type(store).__name__}: {load(store.url()):.1f} requests/s at rest", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
