"""Builds each network of docs/reference/deployment.md, and runs replicas with its settings."""

import itertools
import os
import re
import secrets
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from string import Template

import pytest
import sidecar

from conftest import HOSTS, Site
from harness import Process, until
from stores import POSTGRES, TOP, Postgres, call

REPLICAS = HOSTS[:2]
KEY = secrets.token_hex(32)
LEASE_S = 5
CALL_NUMBERS = itertools.count()


@dataclass
class Row:
    settings: dict[str, str]
    has_messages: bool


def read_rows() -> dict[str, Row]:
    section = (
        (TOP / "docs/reference/deployment.md")
        .read_text()
        .split("## Networks\n")[1]
        .split("\n## ")[0]
    )
    rows = {}
    for line in re.findall(r"(?m)^\| (.*) \|$", section)[2:]:
        name, _examples, settings, result = line.split(" | ")
        variables = dict(re.findall(r"`(SEAFOAM_\w+)=([^`]+)`", settings))
        rows[name] = Row(variables, result.startswith("everything"))
    return rows


ROWS = read_rows()


def private_ip(host: str) -> str:
    return f"fdaa::{host.removeprefix('host')}"


def add_rule(site: Site, host: str, hook: str, rule: str) -> None:
    chain = f"chain {hook.split()[-1]} {{ type {hook} priority 0; {rule}; }}"
    site.run(host, "nft -f -", f"table ip hosting {{ {chain}; }}")


def add_sidecars(site: Site) -> None:
    for host in REPLICAS:
        redirect = f"iifname eth0 tcp dport {sidecar.NODE_PORT} redirect to :{sidecar.PORT}"
        add_rule(site, host, "nat hook prerouting", redirect)
        site.start(host, [sys.executable, sidecar.__file__, site.network.ip(host)], {})


def isolate(site: Site) -> None:
    site.network.links([(host, "db") for host in REPLICAS])


def block_udp(site: Site) -> None:
    for host in REPLICAS:
        add_rule(site, host, "filter hook input", "iifname eth0 meta l4proto udp drop")


def use_equal_addresses(site: Site) -> None:
    """Translate between the host's address and that of its container, as published ports do."""
    container = "172.17.0.2"
    for host in REPLICAS:
        ip = site.network.ip(host)
        site.run(host, f"ip addr add {container}/16 dev eth0")
        site.run(host, f"ip route replace 10.77.0.0/16 dev eth0 src {container}")
        site.run(host, f"ip route add default dev eth0 src {container}")
        add_rule(site, host, "nat hook postrouting", f"oifname eth0 snat to {ip}")
        add_rule(site, host, "nat hook prerouting", f"iifname eth0 dnat to {container}")


def use_only_ipv6(site: Site) -> None:
    for host in (*REPLICAS, "db"):
        site.run(host, "ip -4 addr flush dev eth0")
        site.run(host, f"ip addr add {private_ip(host)}/64 dev eth0 nodad")


def use_private_ipv6(site: Site) -> None:
    """Add an IPv4 and a public IPv6 address, on which other replicas cannot reach a host."""
    use_only_ipv6(site)
    for number, host in enumerate(REPLICAS, 1):
        for address in (f"172.19.{number}.2/29", f"2001:db8:{number}::2/64"):
            site.run(host, f"ip addr add {address} dev eth0")
        site.run(host, f"ip route add default via 172.19.{number}.1")
        site.run(host, f"ip -6 route add default via 2001:db8:{number}::1")


NETWORKS: dict[str, Callable[[Site], None]] = {
    "Open": lambda _: None,
    "A TCP sidecar": add_sidecars,
    "No traffic between replicas": isolate,
    "UDP is blocked": block_udp,
    "Equal container addresses": use_equal_addresses,
    "IPv6 only": use_only_ipv6,
    "Private IPv6 beside other addresses": use_private_ipv6,
}
FROZEN, COPY, LAPTOP = "Frozen between requests", "A copy of the database", "A shared database"


def start(site: Site, host: str, url: str, settings: dict[str, str]) -> Process:
    own = {"HOST_IP": site.network.ip(host), "PRIVATE_IP": private_ip(host)}
    env = {"PYTHONPATH": os.environ.get("PYTHONPATH", "")}
    env |= {"SEAFOAM_CLUSTER_NAME": "shop", "SEAFOAM_ARBITER": url}
    if "SEAFOAM_PEERS_ENABLED" not in settings:
        env["SEAFOAM_KEYS"] = KEY
    env |= {name: Template(value).substitute(own) for name, value in settings.items()}
    return site.start(host, [sys.executable, Path(__file__).with_name("service.py")], env)


def ask(replica: Process, command: str) -> str:
    number = next(CALL_NUMBERS)
    replica.write_line(f"{number} {command}")
    return str(until(command, lambda: re.findall(f"result {number}: (.*)\n", replica.output()))[0])


def exclusive_calls(name: str) -> list[str]:
    return [f"lock {name}", f"claim {name}", f"task {time.time():.0f}"]


def check_exclusion(first: Process, second: Process, name: str) -> None:
    for command in exclusive_calls(name):
        assert (ask(first, command), ask(second, command)) == ("True", "False"), command


def start_pair(site: Site, kind: str, settings: dict[str, str]) -> tuple[Process, Process]:
    NETWORKS[kind](site)
    ip = private_ip("db") if "IPv6" in kind else site.network.ip("db")
    url = site.start_database(ip).url("", hosts=f"[{ip}]" if ":" in ip else ip)
    web = start(site, REPLICAS[0], url, settings)
    assert ask(web, "job web") == "True"
    return web, start(site, REPLICAS[1], url, settings)


def test_each_row_has_a_test() -> None:
    assert set(ROWS) == {*NETWORKS, FROZEN, COPY, LAPTOP}


@pytest.mark.parametrize("kind", NETWORKS)
def test_the_settings_of_the_row_work(site: Site, kind: str) -> None:
    web, worker = start_pair(site, kind, ROWS[kind].settings)
    assert ask(worker, "job mailer") == "True"
    check_exclusion(worker, web, "invoice")
    if ROWS[kind].has_messages:
        assert ask(web, "serve prices") == ask(worker, "request prices") == "True"
    else:
        assert "peers" in ask(worker, "request prices")
    deadline = time.monotonic() + 2 * LEASE_S
    while time.monotonic() < deadline:
        assert ask(worker, "has-job mailer") == "True"
        assert ask(web, "count members") == ("2" if ROWS[kind].has_messages else "1")
    worker.kill()
    assert ask(web, "job mailer") == "True"


@pytest.mark.parametrize("kind", ["Equal container addresses", "No traffic between replicas"])
def test_control_without_the_settings(site: Site, kind: str) -> None:
    web, worker = start_pair(site, kind, {})
    assert ask(web, "serve prices") == "True"
    assert ask(worker, "request prices").startswith("timeout")


def test_a_frozen_replica_works_when_it_wakes(site: Site) -> None:
    frozen, other = start_pair(site, "No traffic between replicas", ROWS[FROZEN].settings)
    frozen.send_signal(signal.SIGSTOP)
    assert ask(other, "job web") == "True"
    frozen.send_signal(signal.SIGCONT)
    assert ask(frozen, "has-job web") == "False"
    check_exclusion(frozen, other, "invoice")


def copy_of(database: Postgres) -> str:
    client = ("-h", database.servers.directory, "-U", "admin")
    database.ask("CREATE DATABASE staging OWNER shop")
    call(f"{POSTGRES}/psql", *client, "staging", stdin=call(f"{POSTGRES}/pg_dump", *client, "shop"))
    return database.url().replace("/shop?", "/staging?")


@pytest.mark.parametrize("kind", [COPY, LAPTOP])
def test_another_environment_leaves_production_alone(site: Site, kind: str) -> None:
    database = site.start_database(site.network.ip("db"))
    production = start(site, REPLICAS[0], database.url(), {})
    assert ask(production, "job mailer") == "True"
    url = copy_of(database) if kind == COPY else database.url()
    other = start(site, REPLICAS[1], url, ROWS[kind].settings)
    assert ask(other, "job mailer") == "True"
    for command in (*exclusive_calls("invoice"), "has-job mailer"):
        assert ask(other, command) == ask(production, command) == "True", command
    assert ask(production, "count members") == "1"
