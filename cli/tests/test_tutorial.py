"""Follows the commands of docs/tutorial.md. Processes on loopback stand in for its containers."""

from __future__ import annotations

import contextlib
import itertools
import re
import signal
import subprocess
import sys
import uuid
from dataclasses import dataclass, field
from pathlib import Path

import pytest
import yaml
from program import LONG_S, TOP, environment, until
from stores import POSTGRES, Postgres, call, servers

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
]

EXAMPLE = TOP / "examples" / "tutorial"
PAGE = (TOP / "docs" / "tutorial.md").read_text()
# Other tests build and install the package.
PREPARATION = ("make wheels", "python3 -m venv", "cd examples/tutorial")


@dataclass
class Reader:
    """Does what each command of the page would do, and checks what the page says will follow."""

    directory: Path
    stack: contextlib.ExitStack
    database: Postgres
    key: str = ""
    replicas: dict[Path, subprocess.Popen[bytes]] = field(default_factory=dict)
    paused: subprocess.Popen[bytes] | None = None

    def start(self, program: Path, variables: dict[str, str]) -> Path:
        log = self.directory / f"{uuid.uuid4()}.log"
        own = {"SEAFOAM_CLUSTER_NAME": str(self.directory), "SEAFOAM_LISTEN_IP": "127.0.0.1"}
        env = environment(**own, **variables, SEAFOAM_LISTEN_PORT="0")
        out = self.stack.enter_context(log.open("wb"))
        process = subprocess.Popen([sys.executable, program], stdout=out, stderr=out, env=env)
        self.replicas[log] = self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return log

    def stop(self) -> None:
        for process in self.replicas.values():
            process.terminate()
        for process in self.replicas.values():
            process.wait(LONG_S)

    def two_terminals(self, program: str) -> None:
        first = self.start(TOP / program, {})
        until("the first sends mail", lambda: "sends mail" in first.read_text())
        address = re.findall(r"(\S+) sends mail", first.read_text())[0]
        second = self.start(TOP / program, {"SEAFOAM_INITIAL_HOSTS": address})
        until("the second waits", lambda: "waits for the job" in second.read_text())
        assert "sends mail" not in second.read_text()
        self.replicas[first].send_signal(signal.SIGINT)
        until("the second takes over", lambda: "sends mail" in second.read_text())
        self.stop()

    def up(self) -> None:
        self.stop()
        service = yaml.safe_load((EXAMPLE / "compose.yaml").read_text())["services"]["billing"]
        variables = {
            name: self.key if text.startswith("${SEAFOAM_KEYS") else self.database.url()
            for name, text in service["environment"].items()
        }
        assert service["environment"]["SEAFOAM_ARBITER"] == service["environment"]["DATABASE_URL"]
        for _ in range(service["deploy"]["replicas"]):
            # Containers cannot report each other's exit.
            self.start(EXAMPLE / "billing.py", {**variables, "SEAFOAM_LAST_WILL": "false"})

    def invoices(self) -> list[tuple[int, Path]]:
        lines = (
            (log, re.findall(r"issued invoice (\d+)\n", log.read_text())) for log in self.replicas
        )
        return sorted((int(number), log) for log, numbers in lines for number in numbers)

    def worker(self) -> subprocess.Popen[bytes]:
        """Wait for a new invoice, and return its process."""
        count = len(self.invoices())
        return self.replicas[until("an invoice", lambda: self.invoices()[count:])[-1][1]]

    def follow(self, line: str) -> None:
        match line.split():
            case [".tutorial/bin/python", program]:
                self.two_terminals(program)
            case ["export", "SEAFOAM_KEYS=$(openssl", *_]:
                self.key = call("sh", "-c", f"{line}; echo $SEAFOAM_KEYS")
            case ["docker", "compose", "up", *_]:
                self.up()
            case ["docker", "compose", "logs", *_] | ["sleep", _]:
                self.worker()
            case ["docker", "kill", "tutorial-billing-N"]:
                self.worker().kill()
            case ["docker", "pause", "tutorial-billing-N"]:
                self.paused = self.worker()
                state = Path(f"/proc/{self.paused.pid}/stat")
                until("it works again", lambda: state.read_text().rpartition(") ")[2][0] == "S")
                self.paused.send_signal(signal.SIGSTOP)
            case ["docker", "unpause", "tutorial-billing-N"] if self.paused:
                self.paused.send_signal(signal.SIGCONT)
                rejected = "was rejected: another process has the job"
                assert rejected in PAGE
                until(rejected, lambda: any(rejected in log.read_text() for log in self.replicas))
            case ["docker", "compose", "down", *_]:
                self.stop()
            case _:
                assert line.startswith(PREPARATION), line


def test_no_invoice_number_repeats(tmp_path: Path) -> None:
    with servers() as running, contextlib.ExitStack() as stack:
        database = Postgres(running).create()
        database.ask("SET ROLE shop;" + (EXAMPLE / "schema.sql").read_text())
        reader = Reader(tmp_path, stack, database)
        for block in re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL):
            for line in block.splitlines():
                reader.follow(line)
        invoices = reader.invoices()
    assert len({number for number, _ in invoices}) == len(invoices)
    assert len(list(itertools.groupby(log for _, log in invoices))) >= 4
