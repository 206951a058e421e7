"""Evaluates examples/deploy/alerts.yaml with promtool, on the metrics of real nodes."""

import asyncio
import contextlib
import json
import re
import shutil
import subprocess
import time
import uuid
from collections import defaultdict
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
import seafoam

from harness import free_port
from stores import POSTGRES, TOP, Postgres, servers

PROMTOOL = shutil.which("promtool") or shutil.which(TOP / ".tools/promtool/usr/bin/promtool")
RULES = TOP / "examples/deploy/alerts.yaml"
NODES = ("north", "south", "west", "replaced")
SETTLING_ROUNDS = 5
SCRAPES = 15
"""They are a second apart, and are replayed a minute apart."""
# For each rule, a metric and its values in a fault, in promtool's notation.
FAULTS = {
    "MemberDead": ("members_dead", "1x15"),
    "NoQuorum": ("valid", "0x15"),
    "NoLeader": ("leader", "0x15"),
    "ArbiterFailing": ("arbiter_failing", "1x15"),
    "ArbiterLoginFailing": ("arbiter_login_failing", "1x15"),
    "VoterCannotVote": ("voter_unable", "1x15"),
    "VoterListsDiffer": ("voter_list_differs", "1x15"),
    "TableNearlyFull": ("table_fill_ratio", "0.8x15"),
    "MapUnavailable": ("map_available", "0x15"),
    "GroupBacklog": ("group_trouble", "1x15"),
    "KeysWithoutWorker": ("keys_idle", "1x15"),
    "JobWithoutWorker": ("job_idle", "1x15"),
    "JobFailing": ("job_failing", "1x15"),
    "JobVanished": ("job_(held|idle)", "1 stale"),
    "LockHeldLong": ("lock_age_seconds", "3000+60x15"),
    "TaskFailing": ("task_last_failure_timestamp_seconds", "900x15"),
    "TaskNotRunning": ("task_last_start_timestamp_seconds", "-100000x15"),
    "CertificateFailing": ("certificate_files_failing", "1x15"),
    "NameConflict": ("conflicts_total", "0 1x14"),
    "WrongConfiguration": ("dropped_sealed_total", "0+60x15"),
    "ForgedPackets": ("dropped_forged_total", "0 1x14"),
    "UnhealthyNode": ("health", "3x15"),
    "Stalls": ("stalls_total", "0+2x15"),
}

pytestmark = pytest.mark.skipif(
    not (PROMTOOL and POSTGRES), reason="needs PostgreSQL, and tools/setup_promtool.sh"
)


class Series:
    """What Prometheus would have stored."""

    def __init__(self) -> None:
        """Begin at promtool's time 0."""
        self.values = defaultdict[str, list[str]](lambda: ["stale"] * SCRAPES)
        self.declared = set[str]()
        self._begin = time.time()

    def scrape(self, address: str, index: int) -> None:
        """Store the samples of a node that the rules use."""
        with contextlib.closing(HTTPConnection(address, timeout=30)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        self.declared.update(re.findall(r"# TYPE seafoam_(\w+)", text))
        used = "|".join(re.findall(r"seafoam_\w+", RULES.read_text()))
        for name, labels, number in re.findall(rf"(?m)^({used})(?:{{(.*)}})? (\S+)$", text):
            value = float(number)
            if name.endswith("_age_seconds"):
                value *= 3600  # what lasts through this test would last for hours
            elif name.endswith("_timestamp_seconds"):
                value -= self._begin
            self.values[f'{name}{{job="shop",instance="{address}",{labels}}}'][index] = f"{value:f}"

    def case(self, alert: str | None) -> dict[str, object]:
        """Return a test for promtool: the fault of this alert fires it, and no other one."""
        series = {name: " ".join(values) for name, values in self.values.items()}
        if alert:
            metric, values = FAULTS[alert]
            names = [name for name in series if re.match(rf"seafoam_{metric}{{", name)]
            assert names or metric in self.declared
            series |= dict.fromkeys(names or [f'seafoam_{metric}{{job="shop"}}'], values)
        fired = {
            "expr": 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))',
            "eval_time": f"{SCRAPES - 1}m",
            "exp_samples": [{"labels": f'{{alertname="Seafoam{alert}"}}', "value": 1}]
            if alert
            else [],
        }
        inputs = [{"series": name, "values": values} for name, values in series.items()]
        return {"interval": "1m", "input_series": inputs, "promql_expr_test": [fired]}


async def use_features(
    cluster: seafoam.Cluster, group: seafoam.Group | None, scheduled: float
) -> None:
    await cluster.claim(str(scheduled), remember=86_400, timeout=60)
    await cluster.run_task("report", scheduled, lambda _: asyncio.sleep(0.1), retries=1)
    async with cluster.lock("order"):
        if group is not None:
            await cluster.map("visits").add("home")
            await cluster.broadcast_with_receipt(b"news")
            await group.request_subject("prices", b"tea")
            group.post(b"sold")


async def observe(
    settings: dict[str, dict[str, Any]], log: pytest.LogCaptureFixture, *, has_peers: bool
) -> Series:
    """Run a cluster through its start, a leave and ordinary work, none of which may warn."""
    series, is_working = Series(), {job: asyncio.Event() for job in (None, "mailer")}

    async def work(job: str | None, _: seafoam.Run) -> None:
        is_working[job].set()
        await asyncio.Event().wait()

    async with contextlib.AsyncExitStack() as stack:
        nodes = [
            await stack.enter_async_context(seafoam.Cluster(name=name, **own))
            for name, own in settings.items()
        ]
        groups = {node: node.group("shop") for node in nodes if has_peers}
        for node in nodes:
            for job in is_working:
                node.run_as_leader(partial(work, job), job=job)
            if has_peers:
                group = groups[node]
                group.share_exclusively(["tea", "coffee"])
                serving = group.serve(work=lambda *_: None, subject_request=lambda *_: b"")
                stack.callback(asyncio.create_task(serving).cancel)
                await group.subscribe("prices")
                await group.announce("clerks", "present")
                await node.map("visits").ready()
        await nodes.pop().leave()
        for event in is_working.values():
            await event.wait()
        for index in range(-SETTLING_ROUNDS, SCRAPES):
            scheduled = time.time() + 1
            await asyncio.gather(*(use_features(it, groups.get(it), scheduled) for it in nodes))
            for name in NODES[:-1] if index >= 0 else ():
                await asyncio.to_thread(series.scrape, settings[name]["admin_address"], index)
        assert not log.messages
    return series


@pytest.mark.parametrize("setup", ["postgres", "without peers", "voters"])
def test_only_faults_raise_alerts(
    setup: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    ports, has_peers = {name: free_port() for name in NODES}, setup != "without peers"
    common: dict[str, Any] = {"cluster_name": uuid.uuid4().hex, "peers_enabled": has_peers}
    common |= {"keys": seafoam.generate_key(), "listen_ip": "127.0.0.1", "multicast_enabled": False}
    with servers() as running:
        if setup == "voters":
            common["lighthouses"] = [f"{name}=127.0.0.1:{ports[name]}" for name in NODES[:-1]]
        else:
            common["arbiter"] = Postgres(running).create().url()
        settings = {
            name: {
                **common,
                "listen_port": port,
                "admin_address": f"127.0.0.1:{free_port()}",
                "state_dir": str(tmp_path / name),
            }
            for name, port in ports.items()
        }
        series = asyncio.run(asyncio.wait_for(observe(settings, caplog, has_peers=has_peers), 300))
    assert re.findall(r"alert: Seafoam(\w+)", RULES.read_text()) == list(FAULTS)
    alerts = [alert for alert in FAULTS if setup == "voters" or not alert.startswith("Voter")]
    cases = tmp_path / "cases.json"
    cases.write_text(
        json.dumps({"rule_files": [str(RULES)], "tests": [*map(series.case, [None, *alerts])]})
    )
    subprocess.run([str(PROMTOOL), "test", "rules", cases], check=True)
