"""The role `member`: a node that reports when it leads."""

import os
import socket
import sys
import threading
import time

import seafoam
from seafoam import blocking

from load import Load
from output import report

SAMPLE_S = 0.005
GAP_NS = 1_000_000_000  # a longer gap between samples is a pause
REPORT_NS = 20_000_000
LOOK_NS = 20_000_000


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


class Watch:
    """Samples is_leader(), is_valid() and leader()."""

    def __init__(self, cluster: blocking.Cluster, register: Register) -> None:
        """Begin without having seen anything."""
        self._cluster = cluster
        self._register = register
        self._name = cluster.local_node().name
        self._term = 0  # 0 while this node does not lead
        self._from = self._to = self._told = self._looked = 0
        self._valid: bool | None = None
        self._leader: str | None = ""
        self._last = time.monotonic_ns()

    def sample(self) -> None:
        """Take a sample. A tenure begins after the first true result and ends before the last."""
        before, term, after = self._ask()
        if after - self._last > GAP_NS:
            held = self._term
            if after - before > GAP_NS:  # paused between two calls, so ask again
                before, term, after = self._ask()
            report("woke", at=after, gap=after - self._last, leads=bool(term))
            if held:  # like a thread paused between check and write
                self._register.write("late", self._name, held)
        self._last = after
        if self._term and term != self._term:
            self._tell(ended=True)
            self._term = 0
        if term:
            if not self._term:
                self._term, self._from = term, after
            self._to = max(before, self._from)
            if after - self._told > REPORT_NS:
                self._tell(ended=False)
                self._told = after
                self._register.write("write", self._name, term)
        self._look(after)

    def _ask(self) -> tuple[int, int, int]:
        before = time.monotonic_ns()
        leads = self._cluster.is_leader()
        lease = self._cluster.lease() if leads else None
        return before, lease.term if lease else 0, time.monotonic_ns()

    def _tell(self, ended: bool) -> None:
        fields = {"term": self._term, "from": self._from, "to": self._to, "ended": ended}
        report("lead", **fields)

    def _look(self, now: int) -> None:
        valid = self._cluster.is_valid()
        if valid != self._valid:
            self._valid = valid
            report("valid", at=now, valid=valid)
        if now - self._looked > LOOK_NS:
            self._looked = now
            node = self._cluster.leader()
            leader = node.name if node else None
            if leader != self._leader:
                self._leader = leader
                report("leader", at=now, leader=leader)


def obey(cluster: blocking.Cluster, load: Load, ended: threading.Event) -> None:
    """Run commands until `quit` or the end of the input."""
    for line in sys.stdin:
        command, _, name = line.strip().partition(" ")
        if command == "quit":
            break
        if load.obey(command, name):
            continue
        try:
            asked = time.monotonic_ns()
            if command == "transfer":
                cluster.transfer_leadership(name)
            else:
                cluster.resign()
            report("resigned", at=asked)
        except seafoam.SeafoamError as error:
            report("error", text=str(error))
    ended.set()


def main() -> None:
    """Run one node, configured by the SEAFOAM_* variables."""
    with blocking.Cluster() as cluster:
        local = cluster.local_node()
        report("started", at=time.monotonic_ns(), node=local.name, generation=local.generation)
        watch = Watch(cluster, Register(os.environ.get("LAB_REGISTER")))
        load = Load(cluster, "LAB_WORK" in os.environ)
        ended = threading.Event()
        threading.Thread(target=obey, args=(cluster, load, ended), daemon=True).start()
        while not ended.wait(SAMPLE_S):
            watch.sample()


main()
