#!/usr/bin/env python3
"""Replicas with a real arbiter go through deployments and faults, and no two may do the same work.

    PYTHONPATH=testing/lab cli/tests/rounds.py [ROUNDS] [SEED] [postgres|kubernetes]

It ends with 1 if two processes have done the same work together, or if the work has not resumed.
"""

from __future__ import annotations

import collections
import contextlib
import random
import signal
import socket
import socketserver
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from contender import KEYS
from hosts import relay
from machine import Machine, replicas
from program import until
from stores import Kubernetes, Postgres, servers

from rig.relay import PORT, Relay

LEASE_S = 1.0
HOSTS = tuple(f"host-{number}" for number in range(12))
SUBJECTS = {"lead", "mailer", "claim", "run", "lock", *KEYS}


class Cable(socketserver.ThreadingTCPServer):
    """The way from one host to the store. While it is cut, bytes wait, as in a lossy network."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        """Listen on any port of loopback, and forward to this one."""
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self._port, self.is_whole = port, threading.Event()
        self.is_whole.set()
        threading.Thread(target=self.serve_forever, args=(60,), daemon=True).start()

    def finish_request(self, request: object, _address: object) -> None:
        """Forward one connection."""
        assert isinstance(request, socket.socket)
        with (
            contextlib.suppress(OSError),
            socket.create_connection(("127.0.0.1", self._port)) as to,
        ):
            threading.Thread(target=self._copy, args=(to, request), daemon=True).start()
            self._copy(request, to)

    def _copy(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                self.is_whole.wait()
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


@dataclass
class Platform:
    """Runs the replicas, each on one of the hosts."""

    made: Machine
    store: Postgres | Kubernetes
    network: Relay
    cables: dict[str, Cable]
    random: random.Random
    hosts: dict[int, str] = field(default_factory=dict)

    def start(self) -> None:
        """Start a replica on a vacant host."""
        host = self.random.choice([it for it in HOSTS if it not in self.hosts.values()])
        cable = self.cables[host].server_address[1]
        process = self.made.program(
            "all",
            "--tasks",
            SEAFOAM_ARBITER=self.store.url().replace(f":{self.store.port}", f":{cable}"),
            SEAFOAM_LISTEN_IP=self.network.listen_ip(host),
            SEAFOAM_LISTEN_PORT=str(PORT),
            SEAFOAM_ADVERTISE_ADDRESS=self.network.advertised(host),
            SEAFOAM_LAST_WILL=self.random.choice(["true", "false"]),
        )
        self.hosts[process] = host

    def recent(self) -> dict[str, tuple[int, int]]:
        """Return the process and the time of the last line of each subject."""
        with self.made.book.open("rb") as book:
            book.seek(max(0, self.made.book.stat().st_size - 100_000))
            lines = [line.split() for line in book.read().decode().split("\n")[1:-1]]
        return {line[0]: (int(line[1]), int(line[4])) for line in lines}

    def victim(self) -> int:
        """Return the leader, the holder of the job, or any replica."""
        last = self.recent().get(self.random.choice(["lead", "lead", "mailer", "any"]), (0, 0))[0]
        return last if last in self.hosts else self.random.choice(list(self.hosts))

    def linger(self) -> None:
        """Let a fault last for up to two leases."""
        time.sleep(self.random.uniform(0, 2 * LEASE_S))

    def await_progress(self) -> None:
        """Wait until all kinds of work are done again."""
        since = time.time_ns()

        def is_working() -> bool:
            time.sleep(0.1)
            return {name for name, (_, at) in self.recent().items() if at > since} >= SUBJECTS

        until("all work is done", is_working)

    def deploy(self) -> None:
        """Replace a replica gracefully."""
        old = self.victim()
        self.start()
        time.sleep(self.random.uniform(0, 0.5))
        self.made.terminate(old)
        del self.hosts[old]

    def scale(self) -> None:
        """Change the number of replicas. From zero, start some again."""
        wanted = self.random.choice([0, 0, 1, 2, 3, 3, 4, 10])
        surplus = self.random.sample(list(self.hosts), max(0, len(self.hosts) - wanted))
        for process in surplus:
            self.made.processes[process].terminate()
        for process in surplus:
            self.made.processes[process].wait()
            del self.hosts[process]
        for _ in range((wanted or 3) - len(self.hosts)):
            self.start()

    def kill(self) -> None:
        """Kill a replica, and start another."""
        process = self.victim()
        self.made.kill(process)
        del self.hosts[process]
        self.start()

    def pause(self) -> None:
        """Pause a replica."""
        process = self.made.processes[self.victim()]
        process.send_signal(signal.SIGSTOP)
        self.linger()
        process.send_signal(signal.SIGCONT)

    def partition(self) -> None:
        """Cut a replica off from the others, from the store, or from both."""
        host, kind = self.hosts[self.victim()], self.random.choice(["others", "store", "both"])
        if kind != "store":
            self.network.cut([host], [other for other in HOSTS if other != host])
        if kind != "others":
            self.cables[host].is_whole.clear()
        self.linger()
        self.network.heal()
        self.cables[host].is_whole.set()

    def delete_record(self) -> None:
        """Delete the record of the leader during a deployment."""
        self.store.delete_leader()
        self.deploy()

    def stall_store(self) -> None:
        """Pause the store."""
        with self.store.servers.paused(self.store.name):
            self.linger()

    def restart_store(self) -> None:
        """Kill the store, and start it again."""
        self.store.stop()
        self.store.start()


@contextlib.contextmanager
def platform(kind: str, seed: int) -> Iterator[Platform]:
    """Yield a store and a network without replicas."""
    variables = {"SEAFOAM_LEADER_LEASE_MILLIS": f"{LEASE_S * 1000:.0f}", "SEAFOAM_KEYS": "11" * 32}
    with servers() as running, relay(HOSTS) as network, tempfile.TemporaryDirectory() as directory:
        store = (Postgres(running) if kind == "postgres" else Kubernetes(running)).create()
        cables = {host: Cable(store.port) for host in HOSTS}
        with replicas(Path(directory), store.url(), **variables) as made:
            try:
                yield Platform(made, store, network, cables, random.Random(seed))
            except AssertionError:
                print(*made.log.read_text().splitlines()[-60:], sep="\n")
                raise


def run(kind: str, rounds: str, seed: str) -> bool:
    """Run the rounds, print what has happened, and return whether all was well."""
    with platform(kind, int(seed)) as it:
        faults: list[Callable[[], None]] = [
            it.deploy,
            it.scale,
            it.kill,
            it.pause,
            it.partition,
        ] * 4
        faults += [it.delete_record, it.stall_store] * 2 + [it.restart_store]
        counts = collections.Counter[str]()
        it.start()
        for number in range(1, int(rounds) + 1):
            it.await_progress()
            fault = it.random.choice(faults)
            counts[fault.__name__] += 1
            fault()
            if number % 50 == 0:
                print(f"{kind}: {number} of {rounds} rounds", flush=True)
        it.await_progress()
        overlaps, spans = it.made.overlaps(), it.made.spans()
    print(*overlaps, f"{kind}, seed {seed}: {dict(sorted(counts.items()))}", sep="\n")
    tenures = {name: len(spans[name]) for name in sorted(SUBJECTS - {*KEYS})}
    print(f"{tenures}, {sum(len(spans[key]) for key in KEYS)} on keys, {len(overlaps)} overlaps")
    return not overlaps


def main(rounds: str = "500", seed: str = "1", *kinds: str) -> int:
    """Run the rounds with each store, side by side."""
    with ProcessPoolExecutor() as pool:
        runs = [
            pool.submit(run, kind, rounds, seed) for kind in kinds or ("postgres", "kubernetes")
        ]
        results = [each.result() for each in runs]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
