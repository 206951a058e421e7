"""Three hosts that run `seafoam lead` with the same command, and what can happen to the leader.

The network is the relay of the lab, on loopback: it needs no root, and can be cut.
"""

import asyncio
import contextlib
import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from program import run, running

from harness import Process, is_running, until
from harness.holds import Period, merged, violations
from rig.relay import IP, Relay

HOSTS = ("a", "b", "c")
LEASE_MILLIS = 3000  # the default
SECOND = 1_000_000_000
WORKER = Path(__file__).with_name("worker.py")


@dataclass
class Hosts:
    """The processes of the hosts, and the network between them."""

    folder: Path
    relay: Relay
    options: tuple[str, ...]
    job: str | None = None
    lease_millis: int = LEASE_MILLIS
    processes: dict[str, Process] = field(default_factory=dict)
    _open: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    @property
    def book(self) -> Path:
        """Where the workers write."""
        return self.folder / "book"

    def endpoint(self, host: str) -> str:
        """Return the address at which a host answers commands."""
        return f"unix:/tmp/seafoam-lead-{os.getpid()}-{host}"

    def start(self, host: str) -> None:
        """Start `seafoam lead` on a host, which does not run it."""
        program = running(*self._arguments(host), log=self.folder / f"{host}.log")
        self.processes[host] = self._open.enter_context(program)

    def _arguments(self, host: str) -> list[str]:
        advertised = {name: f"{ip}:{port}" for name, (ip, port) in self.relay.advertised.items()}
        voters = ",".join(f"{name}={advertised[name]}" for name in HOSTS)
        return [
            "lead",
            f"--name={host}",
            f"--listen-ip={IP}",
            f"--listen-port={self.relay.listening[host][1]}",
            f"--advertise-address={advertised[host]}",
            f"--lighthouses={voters}",
            f"--leader-lease-millis={self.lease_millis}",
            f"--state-dir={self.folder / host}",
            f"--admin-address={self.endpoint(host)}",
            *([f"--job={self.job}"] if self.job else []),
            "--",
            *(sys.executable, str(WORKER), str(self.book), host, *self.options),
        ]

    def _lines(self) -> list[list[str]]:
        text = self.book.read_text() if self.book.exists() else ""
        return [line.split() for line in text.splitlines(keepends=True) if line.endswith("\n")]

    def spans(self) -> list[Period]:
        """Return each run of the command, from its start to its last sign of life, in ns."""
        lines = self._lines()
        return merged(
            Period("lead", host, int(term), int(at), int(at)) for host, term, _, at in lines
        )

    def workers(self) -> list[int]:
        """Return the processes of the command that still run."""
        pids = {int(pid) for _, _, pid, _ in self._lines()}
        return [pid for pid in pids if is_running(pid)]

    def after(self, term: int) -> Period:
        """Wait for a run with a higher term."""

        def later() -> list[Period]:
            return [span for span in self.spans() if span.token > term]

        return until(f"a run after term {term}", later)[0]

    def current(self) -> Period:
        """Wait for a run that has not ended. A stall of the machine can end one at any time."""
        until("a command runs", self.workers)
        return self.spans()[-1]

    def check(self) -> None:
        """No two runs overlap, and terms rise."""
        broken = Path(f"{self.book}.broken")
        assert not broken.exists(), broken.read_text()
        found = violations(self.spans())
        assert not found, found

    def is_ok(self, host: str) -> bool:
        """Return whether a host has a quorum and a leader, and finds that each voter can vote."""
        return run("status", "--admin", self.endpoint(host))[0] == 0

    def isolate(self, host: str) -> None:
        """Cut a host off from the others."""
        self.relay.cut([host], [other for other in HOSTS if other != host])

    def guard(self, host: str) -> int:
        """Return the process that watches the command of a host."""
        member = self.processes[host].pid
        children = Path(f"/proc/{member}/task/{member}/children")

        def found() -> list[str]:
            pids = children.read_text().split()
            return [pid for pid in pids if "lead-guard" in Path(f"/proc/{pid}/comm").read_text()]

        return int(until("a guard", found)[0])

    def close(self) -> None:
        """End all hosts as a crash does, and wait until their guards have ended the commands."""
        for process in self.processes.values():
            process.kill()
        self._open.close()
        until("the guards end all commands", lambda: not self.workers())


# What can happen to the leader. `repair` undoes it.


def member_killed(hosts: Hosts, leader: str) -> None:
    """The member is killed, as by the system when memory runs out."""
    hosts.processes[leader].kill()


def member_stopped(hosts: Hosts, leader: str) -> None:
    """The member hangs, and its guard does not."""
    hosts.processes[leader].send_signal(signal.SIGSTOP)


def cut_off(hosts: Hosts, leader: str) -> None:
    """No packet passes between the leader and the others."""
    hosts.isolate(leader)


def guard_killed(hosts: Hosts, leader: str) -> None:
    """The guard is killed, and the member is not."""
    os.kill(hosts.guard(leader), signal.SIGKILL)


def guard_stopped(hosts: Hosts, leader: str) -> None:
    """The guard hangs for so long that the socket to it is full, and then the leader is cut off."""
    os.kill(hosts.guard(leader), signal.SIGSTOP)
    deadline = time.monotonic() + 0.3
    while time.monotonic() < deadline:  # each signal is a message to the guard
        hosts.processes[leader].send_signal(signal.SIGUSR1)
        time.sleep(0.0002)  # those that arrive at once count as one
    hosts.isolate(leader)


def resigned(hosts: Hosts, leader: str) -> None:
    """The member gives up the lead while the command runs: the least time is left to end it."""
    assert run("resign", "--admin", hosts.endpoint(leader))[0] == 0


HARMS = (member_killed, member_stopped, cut_off, guard_killed, guard_stopped, resigned)


def repair(hosts: Hosts, leader: str) -> None:
    """Undo what has happened to a former leader, and wait until each host counts all voters.

    A host that has just returned could win the next election with outdated beacons. It would resign
    before its command starts, and the host that was harmed could lead again.
    """
    hosts.relay.heal()
    process = hosts.processes[leader]
    if process.poll() is None:
        process.send_signal(signal.SIGCONT)
    else:
        hosts.start(leader)
    until("all hosts are ok", lambda: all(map(hosts.is_ok, HOSTS)))


@contextlib.contextmanager
def hosts(
    folder: Path, *options: str, job: str | None = None, lease_millis: int = LEASE_MILLIS
) -> Iterator[Hosts]:
    """Run three hosts, and check at the end that no two commands ran at once."""
    with relay(HOSTS) as network:
        made = Hosts(folder, network, options, job, lease_millis)
        try:
            for host in HOSTS:
                made.start(host)
            yield made
        finally:
            made.close()
    made.check()


@contextlib.contextmanager
def relay(names: tuple[str, ...]) -> Iterator[Relay]:
    """Run the network on a thread of its own."""
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    network = Relay()
    try:
        asyncio.run_coroutine_threadsafe(network.open(names), loop).result(10)
        yield network
    finally:
        asyncio.run_coroutine_threadsafe(network.close(), loop).result(10)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()
