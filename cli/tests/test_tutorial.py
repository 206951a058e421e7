"""Runs the application of docs/guide/tutorial.md. Hosts of the rig stand in for containers."""

# Safety tests: never retried.

import itertools
import re
import signal
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
import yaml
from program import TOP

from harness import LONG_S, process_state, until
from rig.production import faults
from rig.production.conditions import Conditions
from rig.production.history import Win
from rig.production.replicas import Replica, Workload
from rig.production.site import HOSTS, Site, missing
from rig.production.summary import summarize
from stores import call

pytestmark = pytest.mark.slow

EXAMPLE = TOP / "examples" / "tutorial"
PAGE = (TOP / "docs/guide/tutorial.md").read_text()
SERVICE = yaml.safe_load((EXAMPLE / "compose.yaml").read_text())["services"]["billing"]
# Other tests build and install the package.
PREPARATION = ("rm -f dist", "python3 -m venv", "cd ", "unset SEAFOAM_KEYS")


def parse_invoice(process: str, line: str) -> Win | None:
    issued = re.match(r"issued invoice (\d+)", line)
    return Win(process, "invoice", int(issued[1]), time.monotonic()) if issued else None


BILLING = Workload(
    [EXAMPLE / "billing.py"],
    parse_invoice,
    subjects=["invoice"],
    reports_readiness=False,
    restarts_on_failure=SERVICE.get("restart") == "on-failure",
)


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    """Yield a rig whose replicas get only the variables of compose.yaml."""
    if lack := missing("postgres"):
        pytest.skip(lack)
    conditions = Conditions("postgres", seed=1, round_trip_ms=30, lease_s=5)
    with Site(conditions, tmp_path, BILLING).opened() as site:
        site.database.execute("SET ROLE shop", (EXAMPLE / "schema.sql").read_text())
        variables = SERVICE["environment"]
        actual = {
            variables["DATABASE_URL"]: site.database.url,
            variables["SEAFOAM_KEYS"]: site.variables["SEAFOAM_KEYS"],
        }
        site.variables = {name: actual.get(text, text) for name, text in variables.items()}
        site.size = SERVICE["deploy"]["replicas"]
        yield site


def await_line(replica: Replica, text: str) -> None:
    until(f"{replica.name} prints {text}", lambda: text in replica.log.read_text())


def tenures(site: Site) -> int:
    return len(list(itertools.groupby(win.process for win in site.history.all(Win))))


@dataclass
class Reader:
    """Does what each command of the page would do, and checks what the page says will follow."""

    site: Site
    paused: Replica | None = None

    def two_terminals(self, program: str) -> None:
        mailer = replace(BILLING, arguments=[TOP / program])
        # The terminals of the guide have these, the second one inside a container.
        variables = {"SEAFOAM_CLUSTER_NAME": "shop", "SEAFOAM_ARBITER": "none"}
        first = self.site.spawn(HOSTS[-1], mailer, variables)
        await_line(first, "sends mail")
        second = self.site.spawn(HOSTS[-1], mailer, variables)
        await_line(second, "waits for the job")
        assert "sends mail" not in second.log.read_text()
        first.process.send_signal(signal.SIGINT)
        await_line(second, "sends mail")
        second.process.terminate()
        for terminal in (first, second):
            terminal.process.wait(LONG_S)

    def worker(self) -> Replica:
        """Wait for a new invoice, and return its process."""
        count = len(self.site.history.all(Win))
        name = until("an invoice", lambda: self.site.history.all(Win)[count:])[-1].process
        return next(replica for replica in self.site.running if replica.name == name)

    def follow(self, line: str) -> None:
        site = self.site
        match line.split():
            case [".tutorial/bin/python", program]:
                self.two_terminals(program)
            case ["export", "SEAFOAM_KEYS=$(openssl", *_]:
                site.variables["SEAFOAM_KEYS"] = call("sh", "-c", f"{line}; echo $SEAFOAM_KEYS")
            case ["docker", "compose", "up", *_]:
                site.stop(*site.running)
                site.start(site.size)
            case ["docker", "compose", "logs", *_] | ["sleep", _]:
                self.worker()
            case ["docker", "kill", "tutorial-billing-N"]:
                site.kill(self.worker())
            case ["docker", "pause", "tutorial-billing-N"]:
                self.paused = self.worker()
                pid = self.paused.process.pid
                until("it works again", lambda: process_state(pid) == "S")
                self.paused.process.send_signal(signal.SIGSTOP)
            case ["docker", "unpause", "tutorial-billing-N"] if self.paused:
                self.paused.process.send_signal(signal.SIGCONT)
                rejected = "was rejected: another process has the job"
                assert rejected in PAGE
                await_line(self.paused, rejected)
            case ["docker", "compose", "down", *_]:
                site.stop(*site.running)
            case _:
                assert line.startswith(PREPARATION), line


def test_the_commands_of_the_page_issue_each_invoice_once(site: Site) -> None:
    reader = Reader(site)
    for block in re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL):
        for line in block.splitlines():
            reader.follow(line)
    assert not summarize("tutorial", site.history).violations
    assert tenures(site) >= 4


def test_each_invoice_is_issued_once_in_production(site: Site) -> None:
    site.start(site.size)
    site.await_progress()
    for fault in (faults.blue_green, faults.migration, faults.backup):
        site.inject(fault)
    assert len(site.all) == 2 * site.size, "only the failover may make a replica restart"
    site.inject(faults.failover)
    assert not summarize("tutorial", site.history).violations
    assert tenures(site) >= 3
    numbers = [win.number for win in site.history.all(Win)]
    assert numbers == sorted(numbers)
    assert site.database.execute("SELECT last_number FROM invoices")[0][0] >= numbers[-1]
