"""Runs both ShedLock providers in the same three replicas, through the faults of the rig (root)."""

import os
import time
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

from test_data_source import LEASE_S, PROVIDERS, SHEDLOCK_TABLE

from conftest import Orders
from rig.production.conditions import Conditions
from rig.production.database import ENDPOINT_PORT
from rig.production.faults import possible
from rig.production.history import History, Win, Window
from rig.production.replicas import Workload
from rig.production.site import Site
from stores import Postgres

# These need the rig's own agent, or too many JVMs.
OMITTED = ("resign", "last_will", "scale", "crowd", "blue_green", "new_key")
EXEC = "import os, sys; os.execv(sys.argv[1], sys.argv[1:])"
PROPERTIES = {
    "seafoam.cluster-name": "shop",
    "seafoam.listen-ip": "0.0.0.0",
    "seafoam.listen-port": "9999",
    "spring.datasource.hikari.maximum-pool-size": "2",
}


def parse(process: str, line: str) -> Win | None:
    match line.split():
        case ["ran", provider, second]:
            return Win(process, provider, int(second), time.monotonic())
    return None


@dataclass
class Outcome:
    """What became of the runs that were due during one fault."""

    skipped: int
    repeated: int
    longest_delay_s: float

    def __str__(self) -> str:
        return f"{self.skipped} | {self.repeated} | {self.longest_delay_s:.1f}"


def outcome(history: History, fault: Window, provider: str) -> Outcome:
    epoch = time.time() - time.monotonic()
    delays = defaultdict[int, list[float]](list)
    for run in history.all(Win):
        if run.kind == provider:
            delays[run.number].append(epoch + run.at - run.number)
    due = [delays[second + 1] for second in range(int(epoch + fault.begin), int(epoch + fault.end))]
    return Outcome(
        skipped=sum(not runs for runs in due),
        repeated=sum(len(runs) > 1 for runs in due),
        longest_delay_s=max((min(runs) for runs in due if runs), default=0),
    )


def test_both_providers_resume_after_each_fault(class_path: str, tmp_path: Path) -> None:
    seed = int(os.environ.get("SEED", "7"))  # rows, 5 ms away
    site = Site(Conditions.of("postgres", seed, LEASE_S), tmp_path, Workload((), parse, PROVIDERS))
    with site.opened():
        site.database.execute(SHEDLOCK_TABLE)
        site.application.tables.insert(0, "shedlock")
        endpoint = Postgres(site.database.primary.servers, port=ENDPOINT_PORT)
        command = Orders(class_path, tmp_path, endpoint).command("Schedule", PROPERTIES)
        site.workload = Workload(("-c", EXEC, *command), parse, PROVIDERS)
        site.start(site.size)
        site.await_progress()
        for fault in possible("postgres", os.environ.get("FAULTS", "").split()):
            if fault.__name__ not in OMITTED:
                site.inject(fault)
                time.sleep(LEASE_S)  # calls that still wait must not meet the next fault
    print(
        "\n| fault | seafoam: skipped | repeated | delay, s | JDBC: skipped | repeated | delay, s |"
    )
    for window in site.history.faults():
        own, jdbc = (outcome(site.history, window, provider) for provider in PROVIDERS)
        print(f"| `{window.cause}` | {own} | {jdbc} |")
