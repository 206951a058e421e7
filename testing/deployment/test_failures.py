"""Causes each failure in the table of docs/reference/guarantees.md, and checks what callers see."""

import itertools
import os
import re
import secrets
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import pytest

from conftest import HOSTS, Site
from harness import LONG_S, Process, until
from stores import TOP

FAULT_S = 110
"""Longer than each time in the table."""
TOLERANCE_S = 3


def read_table() -> dict[str, dict[str, str]]:
    page = (TOP / "docs/reference/guarantees.md").read_text()
    section = page.split("\n## What a caller sees\n")[1].split("\n## ")[0]
    header, _, *rows = (line.split(" | ") for line in re.findall(r"(?m)^\| (.*) \|$", section))
    return {name: dict(zip(header[1:], cells, strict=True)) for name, *cells in rows}


TABLE = read_table()
UPDATE, CRASH, ALL_CRASH, OUTAGE, CUT_OFF, NOT_CUT_OFF = TABLE
FEATURES = list(TABLE[UPDATE])


def seen(replicas: Sequence[Process], feature: str, since: float) -> list[tuple[float, str]]:
    found = re.findall(rf"saw (\S+) {feature} (\w+)\n", "".join(it.output() for it in replicas))
    return sorted((float(at), outcome) for at, outcome in found if float(at) > since)


def await_progress(replicas: Sequence[Process], features: Sequence[str]) -> None:
    now = time.monotonic()
    until(
        f"progress of {features}",
        lambda: all("ok" in dict(seen(replicas, it, now)).values() for it in features),
    )


def check(row: str, replicas: Sequence[Process], begin: float) -> None:
    """Compare the time and the codes of each cell with what the replicas have seen."""
    end, wrong = time.monotonic(), []
    for feature, cell in TABLE[row].items():
        outcomes = seen(replicas, feature, begin)
        times = [begin, *(at for at, outcome in outcomes if outcome == "ok")]
        codes = {outcome for _, outcome in outcomes} - {"ok"}
        stated = re.match(r"continues?|stops? immediately|(pauses? for|stops? after) (\d+) s", cell)
        assert stated, cell
        if cell.startswith("stop"):
            actual_s = times[-1] - begin
        else:
            actual_s = max(b - a for a, b in itertools.pairwise([*times, end]))
        print(f"{row}, {feature}: {actual_s:.1f} s, {codes}")
        is_on_time = actual_s == pytest.approx(int(stated[2] or 0), abs=TOLERANCE_S, rel=0.1)
        if not is_on_time or codes != set(re.findall(r"`(\w+)`", cell)):
            wrong.append(feature)
    assert not wrong, row


class Service:
    """Three replicas. The first has the job, the task, the lock and the map's primary copy."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.database = site.start_database(site.network.ip("db"))
        self.variables = {
            "PYTHONPATH": os.environ.get("PYTHONPATH", ""),
            "SEAFOAM_CLUSTER_NAME": "shop",
            "SEAFOAM_ARBITER": self.database.url(),
            "SEAFOAM_KEYS": secrets.token_hex(32),
        }
        self.replicas: list[Process] = []
        await_progress([self.start()], ["job", "task", "lock", "map"])
        for _ in range(2):
            await_progress([self.start()], ["messages", "map"])
        time.sleep(10)  # new members follow other rules for `lagged`
        self.begin = time.monotonic()

    def start(self) -> Process:
        command = [sys.executable, str(Path(__file__).with_name("caller.py"))]
        self.replicas.append(self.site.start(HOSTS[len(self.replicas)], command, self.variables))
        return self.replicas[-1]


def test_a_rolling_update(site: Site) -> None:
    service = Service(site)
    for old in service.replicas[:3]:
        await_progress([service.start()], ["messages", "map"])
        old.terminate()
        assert old.wait(LONG_S) == 0
    await_progress(service.replicas, FEATURES)
    check(UPDATE, service.replicas, service.begin)


@pytest.mark.parametrize(("row", "count"), [(CRASH, 1), (ALL_CRASH, 3)])
def test_a_crash(site: Site, row: str, count: int) -> None:
    service = Service(site)
    for replica in service.replicas[:count]:
        replica.kill()
    for _ in range(count):
        service.start()
    time.sleep(FAULT_S)
    check(row, service.replicas[count:], service.begin)


def test_a_database_outage(site: Site) -> None:
    service = Service(site)
    service.database.stop()
    time.sleep(FAULT_S)
    check(OUTAGE, service.replicas, service.begin)
    with site.network.entered("db"):
        service.database.start()
    await_progress(service.replicas, FEATURES)
    assert "reset" not in dict(seen(service.replicas, "map", service.begin)).values()


def test_a_network_cut(site: Site) -> None:
    service = Service(site)
    site.network.split([*HOSTS[1:], "db"])
    time.sleep(FAULT_S)
    check(CUT_OFF, service.replicas[:1], service.begin)
    check(NOT_CUT_OFF, service.replicas[1:], service.begin)
    site.network.heal()
    await_progress(service.replicas[:1], ["messages", "map"])
