"""Failover of a leader, and claims, on seafoam, etcd and Redis."""

import itertools
import json
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from time import monotonic_ns as now
from typing import NamedTuple

from harness.pauses import pausing

from processes import HERE, WORK, Process, collect, cpu
from results import Table, footprint
from servers import ETCD_PORT, raft_leader, start_etcd, start_redis

PAUSED_SECONDS_PER_TURN = 20
_numbers = itertools.count()


class Service(NamedTuple):
    """The servers or voters of a system, and the settings of their clients."""

    system: str
    servers: list[Process]
    settings: dict[str, object]

    def start(self, role: str, **more: object) -> Process:
        """Start a client or a voter."""
        settings = json.dumps(self.settings | more)
        command = [sys.executable, HERE / "coordinator.py", self.system, role, settings]
        return Process(f"{self.system}-{role}-{next(_numbers)}", command)


def _voters(port: int, lead: bool = False, **settings: object) -> Service:
    voters = [f"v{i}=127.0.0.1:{port + i}" for i in range(3)]
    settings |= {"cluster_name": f"c{port}", "lighthouses": voters, "listen_port": 0}
    service = Service("seafoam", [], settings)
    for i in range(3):
        own = {"name": f"v{i}", "listen_port": port + i, "leader_eligible": lead}
        state_dir = str(WORK / f"voter-{port + i}")
        service.servers.append(service.start("voter", **own, state_dir=state_dir))
    return service


def _redis(port: int, *options: str) -> Service:
    return Service("redis", [start_redis(port, *options)], {"port": port})


def _etcd() -> Service:
    return Service("etcd", start_etcd(), {"port": ETCD_PORT + (raft_leader() + 1) % 3})


def _failover(table: Table, turns: int, variant: str, service: Service) -> None:
    row = f"leader killed, lease of 3 s{variant}"
    candidates = [service.start("candidate") for _ in range(3)]
    with table.trying(f"{service.system}, {row}"):
        collect(candidates, "up", seconds=30)
        (leader,) = collect(candidates, "leads", seconds=30, first=True)
        for turn in range(turns):
            time.sleep(1 + random.random())
            candidates.remove(leader)
            killed = now()
            leader.kill()
            ((leader, (at,)),) = collect(candidates, "leads", seconds=15, first=True).items()
            table.note(row, service.system, turn, {"ms": (at - killed) / 1e6})
            candidates.append(service.start("candidate"))
            collect(candidates[-1:], "up", seconds=15)
    for process in candidates:
        process.kill()


def _paused(table: Table, turns: int, service: Service) -> None:
    system, row = service.system, "pauses of up to 2 s, lease of 3 s"
    ports = [{"port": ETCD_PORT + i % 3} if system == "etcd" else {} for i in range(turns + 3)]
    candidates = [service.start("candidate", **port) for port in ports]
    tenures: dict[int, int] = {}  # the last report of each, by its start

    def leader_after(moment: float) -> tuple[Process, int]:
        while True:
            ((leader, (since, at)),) = collect(candidates, "holds", seconds=30, first=True).items()
            tenures[since] = at
            if at > moment:
                return leader, at

    with table.trying(f"{system}, {row}"):
        collect(candidates, "up", seconds=30)
        _, start = leader_after(now())
        with pausing([it.send_signal for it in service.servers + candidates]):
            _, end = leader_after(start + turns * PAUSED_SECONDS_PER_TURN * 1e9)
            led = [last - max(first, start) for first, last in tenures.items() if last >= start]
            values = {"% of the time": 100 * sum(led) / (end - start), "changes": len(led) - 1}
            table.note(f"{row}: a leader", system, 0, values)
            for turn in range(turns):
                leader, _ = leader_after(now() + (1 + random.random()) * 1e9)
                candidates.remove(leader)
                killed = now()
                leader.kill()
                _, at = leader_after(killed)
                table.note(f"{row}: leader killed", system, turn, {"ms": (at - killed) / 1e6})
        overlaps = sum(b < tenures[a] for a, b in itertools.pairwise(sorted(tenures)))
        table.note(f"{row}: two leaders", system, 0, {"times": overlaps})


def measure_paused(table: Table, turns: int) -> None:
    """Pause the servers or voters and the candidates, of both systems concurrently."""
    services = [_voters(25_070, last_will=False), _etcd()]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda service: _paused(table, turns, service), services))


def _claims(table: Table, turns: int, where: str, services: list[Service]) -> None:
    claimers = {service.start("claimer"): service for service in services}
    collect(claimers, "up", seconds=30)
    for turn, callers, claimer in itertools.product(range(turns), (1, 64), claimers):
        system, servers, _ = claimers[claimer]
        before = cpu([claimer, *servers])
        claimer.tell("claims", callers, 200)
        number, nanos, _ = collect([claimer], "claimed")[claimer]
        micros = (cpu([claimer, *servers]) - before) / 1000 / number
        values = {"claims/s": number / nanos * 1e9, "processor µs/claim": micros}
        table.note(f"claims {where}, {callers} at a time", system, turn, values)


def _lose_server(table: Table, service: Service) -> None:
    table.note("a voter or server", service.system, 0, footprint(service.servers))
    victim = raft_leader() if service.system == "etcd" else 0
    survivor = {"port": ETCD_PORT + (victim + 1) % 3} if service.system == "etcd" else {}
    claimer = service.start("claimer", **survivor)
    collect([claimer], "up", seconds=30)
    claimer.tell("claims", 1, 1000)
    time.sleep(0.3)
    service.servers[victim].kill()
    longest = collect([claimer], "claimed", seconds=10)[claimer][2]
    row = "longest claim while a voter or the Raft leader is killed"
    table.note(row, service.system, 0, {"ms": longest / 1e6})


def measure(table: Table, turns: int) -> None:
    """Run all rows. The failovers mostly wait, so they run concurrently."""
    etcd, redis = _etcd(), _redis(26_000)
    seeds = [f"127.0.0.1:{25_050 + i}" for i in range(3)]
    store = {"cluster_name": "machine", "arbiter": "none", "store_dir": str(WORK / "store")}
    machine = Service(
        "seafoam", [], {**store, "listen_port": "25050-25059", "initial_hosts": seeds}
    )
    kinds = [
        ("", _voters(25_000, last_will=False)),
        ("", etcd),
        ("", redis),
        (" [job]", _voters(25_010, lead=True, last_will=False, job="j", leader_eligible=False)),
        (" [last will]", _voters(25_020)),
        (" [one machine]", machine),
    ]
    with ThreadPoolExecutor(len(kinds)) as pool:
        list(pool.map(lambda kind: _failover(table, turns, *kind), kinds))
    durable = _voters(25_030, lead=True)
    synced = _redis(26_001, "--appendonly", "yes", "--appendfsync", "always")
    _claims(table, turns, "on disk", [durable, etcd, synced])
    for service in (durable, etcd):
        _lose_server(table, service)
