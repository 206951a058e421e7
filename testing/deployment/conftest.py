"""Hosts in network namespaces, one of which runs PostgreSQL."""

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from harness import Process
from rig import netns
from stores import Postgres, call, servers

HOSTS = ("host1", "host2", "host3", "host4", "host5", "host6")


@dataclass
class Site:
    """The hosts and processes of one test."""

    network: netns.Network
    directory: Path
    cleanup: contextlib.ExitStack
    hosts: dict[Process, str] = field(default_factory=dict)

    def run(self, host: str, command: str, stdin: str = "") -> None:
        """Run a command that configures a host."""
        call(*self.network.inside(host), *command.split(), stdin=stdin)

    def start(
        self,
        host: str,
        command: Sequence[str | Path],
        env: Mapping[str, str],
        cwd: Path | None = None,
    ) -> Process:
        """Start a process that is killed after the test. In `cwd`, its children are killed too."""
        log = self.directory / f"{len(self.hosts)}.log"
        with self.network.entered(host):
            process = Process(command, log=log, env=env, cwd=cwd, own_group=cwd is not None)
        self.cleanup.enter_context(process)
        self.hosts[process] = host
        return process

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
        for process, host in made.hosts.items():
            print(f"--- {host}\n{process.output()}")
