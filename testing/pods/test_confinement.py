"""The hosts have no rights on the machine, and no link to its network."""

import json
from pathlib import Path

from confinement import FIRST_ID, IDS, NAMESPACES


def test_each_host_has_its_own_namespaces_and_no_id_of_the_machine(site) -> None:
    names = {"--mount": "mnt"}
    for host in (site.cluster.control, *(node.host for node in site.cluster.nodes)):
        for table in ("uid_map", "gid_map"):
            mapped = Path(f"/proc/{host.pid}/{table}").read_text().split()
            assert mapped == ["0", str(FIRST_ID), str(IDS)]
        for option in ("--user", *NAMESPACES):
            name = names.get(option, option[2:])
            assert not Path(f"/proc/{host.pid}/ns/{name}").samefile(f"/proc/self/ns/{name}")


def test_all_links_and_routes_end_at_the_nodes(site) -> None:
    control, inner = site.cluster.control, {node.name for node in site.cluster.nodes}
    links = json.loads(control.run("ip", "--json", "link", "show", "up"))
    assert {link["ifname"] for link in links} == {"lo", *inner}
    assert control.run("ip", "route", "show", "default") == ""
