"""Hosts in network namespaces, one of which runs PostgreSQL."""

import contextlib
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from rig import netns
from stores import Postgres, call, servers

HOSTS = ("host1", "host2", "host3", "host4", "host5", "host6")


@dataclass
class Process:
    """A process, and the file with its output."""

    host: str
    child: subprocess.Popen[bytes]
    log: Path

    def output(self) -> str:
        """Return all that the process has printed."""
        return self.log.read_text()


@dataclass
class Site:
    """The hosts and processes of one test."""

    network: netns.Network
    directory: Path
    cleanup: contextlib.ExitStack
    processes: list[Process] = field(default_factory=list)

    def run(self, host: str, command: str, stdin: str = "") -> None:
        """Run a command that configures a host."""
        call(*self.network.inside(host), *command.split(), stdin=stdin)

    def start(self, host: str, command: Sequence[str | Path], env: Mapping[str, str]) -> Process:
        """Start a process that is killed after the test."""
        log = self.directory / f"{len(self.processes)}.log"
        with self.network.entered(host), log.open("w") as output:
            child = subprocess.Popen(
                command, env=env, stdin=subprocess.PIPE, stdout=output, stderr=output, bufsize=0
            )
        self.cleanup.enter_context(child)
        self.cleanup.callback(child.kill)
        self.processes.append(Process(host, child, log))
        return self.processes[-1]

    def start_database(self, ip: str) -> Postgres:
        """Start PostgreSQL at this address of the host `db`."""
        with self.network.entered("db"):
            return Postgres(self.cleanup.enter_context(servers(ip)), port=5432).create()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    """Yield connected hosts that have no route to other networks."""
    if reason := netns.missing():
        pytest.skip(reason)
    with contextlib.ExitStack() as cleanup:
        made = Site(netns.Network(), tmp_path, cleanup)
        cleanup.callback(made.network.down)
        made.network.up([*HOSTS, "db"])
        yield made
        for process in made.processes:
            print(f"--- {process.host}\n{process.output()}")
