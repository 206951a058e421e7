"""The address that a node with an arbiter advertises, in a network namespace without peers."""

import re
import subprocess
from pathlib import Path

import pytest
from program import PROGRAM, environment

from harness import Process, until

NAMESPACE = ("unshare", "--user", "--map-root-user", "--net", "sh", "-ec")
LINKS = """PATH=$PATH:/usr/sbin:/sbin
ip link add front type veth peer back
for link in lo front back; do ip link set $link up; done
for link in front back; do until ip link show $link | grep -q 'state UP'; do sleep 0.05; done; done
"""
IPV4 = "ip address add 10.1.0.2/24 dev front; ip address add 10.2.0.2/24 dev back;"
ROUTE = "ip route add default via 10.1.0.1;"
IPV6 = "ip address add fd00:1::2/64 dev front nodad;"


@pytest.mark.parametrize(
    ("network", "store", "option", "advertised"),
    [
        (IPV4 + ROUTE, "10.2.0.9", "", "10.2.0.2"),
        (IPV4 + ROUTE, "127.0.0.1", "", "10.1.0.2"),
        (IPV4, "10.1.0.9", "", "10.1.0.2"),
        (IPV4 + ROUTE + IPV6, "[fd00:1::9]", "", "10.1.0.2"),
        (IPV6, "[fd00:1::9]", "", "[fd00:1::2]"),
        (IPV6, "127.0.0.1", "", "[fd00:1::2]"),
        (IPV6, "[fd00:1::9]", "--listen-ip=0.0.0.0", "127.0.0.1"),
        ("", "[::1]", "", "127.0.0.1"),
    ],
)
def test_the_address_follows_the_route_to_the_store(
    tmp_path: Path, network: str, store: str, option: str, advertised: str
) -> None:
    if subprocess.run([*NAMESPACE, LINKS + IPV6], check=False).returncode:
        pytest.skip("needs ip, IPv6, and the right to create a network namespace")
    log, script = (
        tmp_path / "log",
        f'{LINKS}{network} exec "$0" agent --insecure --cluster-name=shop {option}',
    )
    env = environment(SEAFOAM_ARBITER=f"postgres://shop@{store}/shop", container="podman")
    with Process([*NAMESPACE, script, PROGRAM], log=log, env=env) as agent:
        found = until("the start", lambda: re.findall(r"advertised as (\S+):9999", agent.output()))
    assert found == [advertised]
