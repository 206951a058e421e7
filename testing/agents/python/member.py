"""The role `member`: a node that reports when it leads."""

import os
import socket
import threading
import time

from seafoam import blocking

from load import Load
from output import report

SAMPLE_S = 0.005
GAP_NS = 1_000_000_000  # a longer gap between samples is a pause
TICK_NS = 20_000_000  # interval between writes, and between calls of leader()


class Register:
    """The store that accepts writes with a term. Without a path, writes are dropped."""

    def __init__(self, path: str | None) -> None:
        """Connect to the Unix socket."""
        self._socket = None
        if path:
            self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
            self._socket.connect(path)

    def write(self, how: str, name: str, term: int) -> None:
        """Send a write. The register records the result."""
        if self._socket is not None:
            self._socket.sendall(f"{how} {name} {term}\n".encode())


def ask(cluster: blocking.Cluster) -> tuple[int, int, int]:
    """Return the term in which this node leads, or 0, between two readings of the clock."""
    before = time.monotonic_ns()
    lease = cluster.lease() if cluster.is_leader() else None
    return before, lease.term if lease else 0, time.monotonic_ns()


def watch(cluster: blocking.Cluster, register: Register, ended: threading.Event) -> None:
    """Take samples until the commands have ended."""
    name = cluster.local_node().name
    held = ticked = 0
    leader = reported = None
    last = time.monotonic_ns()
    while not ended.wait(SAMPLE_S):
        before, term, after = ask(cluster)
        if after - last > GAP_NS:
            if after - before > GAP_NS:  # paused between two calls, so ask again
                before, term, after = ask(cluster)
            report("woke", at=after, gap=after - last, leads=bool(term))
            if held:  # like a thread paused between check and write
                register.write("late", name, held)
        is_tick = after - ticked > TICK_NS or term != held
        if is_tick:
            ticked, node = after, cluster.leader()
            leader = node.name if node else None
        valid = cluster.is_valid()
        if term or held or (valid, leader) != reported:
            report("sample", before=before, at=after, term=term, valid=valid, leader=leader)
        if term and is_tick:
            register.write("write", name, term)
        held, last, reported = term, after, (valid, leader)


def main() -> None:
    """Run one node, configured by the SEAFOAM_* variables."""
    with blocking.Cluster() as cluster:
        local = cluster.local_node()
        report("started", at=time.monotonic_ns(), node=local.name, generation=local.generation)
        register = Register(os.environ.get("LAB_REGISTER"))
        load = Load(cluster, "LAB_WORK" in os.environ)
        ended = threading.Event()
        threading.Thread(target=load.obey, args=(ended,), daemon=True).start()
        watch(cluster, register, ended)


main()
