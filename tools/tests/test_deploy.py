"""The manifests of examples/deploy are YAML, and what they say of seafoam fits together."""

import json
import re
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import Any

import pytest
import yaml

TREE = Path(__file__).resolve().parents[2]
DEPLOY = TREE / "examples" / "deploy"
API = json.loads((TREE / "include" / "seafoam-api.json").read_text(encoding="utf-8"))
VARIABLES = {
    name
    for key in API["config_keys"]
    for name in (key["environment"], f"SEAFOAM_{key['name'].upper()}")
}
PORT = 9999
WORKLOADS = sorted(
    file.name for file in DEPLOY.glob("*.yaml") if "containers:" in file.read_text(encoding="utf-8")
)


def documents(name: str) -> list[Any]:
    return list(yaml.safe_load_all((DEPLOY / name).read_text(encoding="utf-8")))


@pytest.mark.parametrize("example", ["deploy", "tutorial"])
def test_an_image_chooses_its_wheel_among_those_of_all_platforms(
    example: str, tmp_path: Path
) -> None:
    project = (TREE / "py" / "pyproject.toml").read_text(encoding="utf-8")
    name = re.findall(r'^name = "(.+)"', project, re.MULTILINE)[0]
    stem = re.sub(r"[-.]+", "_", name).lower() + "-1.0"
    for tag in ("py3-none-any", "cp315-cp315t-win_amd64"):
        with zipfile.ZipFile(tmp_path / f"{stem}-{tag}.whl", "w") as wheel:
            metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n"
            wheel.writestr(f"{stem}.dist-info/METADATA", metadata)
            wheel.writestr(f"{stem}.dist-info/WHEEL", "Wheel-Version: 1.0\n")
    recipe = (TREE / "examples" / example / "Dockerfile").read_text(encoding="utf-8")
    directory, install = re.findall(r"COPY .* (\S+?)/?\nRUN (pip [^\\\n]+)", recipe)[0]
    line = f'"$0" -m {install.replace(directory, ".")} --dry-run --ignore-installed'
    output = subprocess.check_output(["sh", "-c", line, sys.executable], cwd=tmp_path, text=True)
    assert f"{stem}-py3-none-any.whl" in output
    assert "--no-index" in install, "the registry could offer another project of that name"


def test_compose_configures_what_there_is() -> None:
    (compose,) = documents("compose.yaml")
    for name, service in compose["services"].items():
        assert set(service["environment"]) <= VARIABLES
        assert service["environment"]["SEAFOAM_INITIAL_HOSTS"] == name


def test_compose_has_a_service_and_a_volume_for_each_voter() -> None:
    (compose,) = documents("compose-voters.yaml")
    services = compose["services"]
    (voters,) = {each["environment"]["SEAFOAM_LIGHTHOUSES"] for each in services.values()}
    names = [volume.removeprefix("state-") for volume in compose["volumes"]]
    assert voters.split(",") == [f"{name}={name}:{PORT}" for name in names]
    assert {name for each in services.values() for name in each["environment"]} <= VARIABLES
    for name in names:
        assert services[name]["environment"]["SEAFOAM_NAME"] == name
        assert services[name]["volumes"] == [f"state-{name}:{services[name]['command'][-1]}"]


def test_the_examples_with_an_arbiter_set_it_a_name_and_a_key() -> None:
    account, _, binding = documents("rbac.yaml")
    pods, _ = documents("deployment.yaml")
    pod = pods["spec"]["template"]["spec"]
    assert (
        pod["serviceAccountName"] == account["metadata"]["name"] == binding["subjects"][0]["name"]
    )
    (compose,) = documents("compose-postgres.yaml")
    of_pod = {row["name"] for row in pod["containers"][0]["env"]}
    for names in (of_pod, set(compose["services"]["shop"]["environment"])):
        assert {"SEAFOAM_ARBITER", "SEAFOAM_CLUSTER_NAME", "SEAFOAM_KEYS"} <= names <= VARIABLES


@pytest.mark.parametrize("name", WORKLOADS)
def test_a_workload_uses_a_local_image_has_a_probe_and_keeps_its_rights(name: str) -> None:
    kinds = {document["kind"]: document for document in documents(name)}
    assert not {"ServiceAccount", "Role", "RoleBinding"} & set(kinds)
    (kind,) = {"Deployment", "StatefulSet", "Job"} & set(kinds)
    template = kinds[kind]["spec"]["template"]
    (container,) = template["spec"]["containers"]
    assert container["imagePullPolicy"] == "IfNotPresent"
    assert {row["name"] for row in container["env"]} <= VARIABLES
    assert kind == "Job" or "readinessProbe" in container
    if "Service" in kinds:
        assert kinds["Service"]["spec"]["selector"] == template["metadata"]["labels"]


@pytest.mark.parametrize("name", ["kubernetes.yaml", "voters.yaml"])
def test_the_probes_and_the_budget_protect_the_quorum(name: str) -> None:
    _, pods, budget = documents(name)
    assert budget["spec"] == {"maxUnavailable": 1, "selector": pods["spec"]["selector"]}
    (container,) = pods["spec"]["template"]["spec"]["containers"]
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    values = {row["name"]: row.get("value", "") for row in container["env"]}
    for probe, path in (("readinessProbe", "/readyz?rollout=true"), ("livenessProbe", "/healthz")):
        request = container[probe]["httpGet"]
        assert request["path"] == path
        assert values["SEAFOAM_ADMIN_ADDRESS"] == f"0.0.0.0:{ports[request['port']]}"
    assert "SEAFOAM_ADMIN_TOKEN_FILE" in values  # required beyond loopback
    assert values["SEAFOAM_METRICS_TOKEN_FILE"] != values["SEAFOAM_ADMIN_TOKEN_FILE"]


@pytest.mark.parametrize("file", ["kubernetes.yaml", "voters.yaml"])
def test_the_pods_find_each_other(file: str) -> None:
    service, pods, _ = documents(file)
    assert (service["kind"], pods["kind"]) == ("Service", "StatefulSet")
    spec = service["spec"]
    assert (spec["clusterIP"], spec["publishNotReadyAddresses"]) == ("None", True)
    assert {(port["protocol"], port["port"]) for port in spec["ports"]} == {
        ("UDP", PORT),
        ("TCP", PORT),
    }
    labels = pods["spec"]["template"]["metadata"]["labels"]
    assert spec["selector"] == pods["spec"]["selector"]["matchLabels"] == labels
    assert pods["spec"]["serviceName"] == service["metadata"]["name"]
    assert pods["spec"]["podManagementPolicy"] == "Parallel"

    name, subdomain = pods["metadata"]["name"], pods["spec"]["serviceName"]
    (container,) = pods["spec"]["template"]["spec"]["containers"]
    values = {row["name"]: row.get("value") for row in container["env"]}
    assert {name for name in values if name.startswith("SEAFOAM_")} <= VARIABLES
    names = [f"{name}-{number}" for number in range(pods["spec"]["replicas"])]
    assert values["SEAFOAM_LIGHTHOUSES"].split(",") == [
        f"{each}={each}.{subdomain}:{PORT}" for each in names
    ]


def test_the_members_work_with_either_ip_version() -> None:
    (container,) = documents("kubernetes.yaml")[1]["spec"]["template"]["spec"]["containers"]
    rows = {row["name"]: row for row in container["env"]}
    assert rows["SEAFOAM_LISTEN_IP"]["valueFrom"] == {"fieldRef": {"fieldPath": "status.podIP"}}
    assert "SEAFOAM_ADVERTISE_ADDRESS" not in rows
    assert '"--host", ""' in (DEPLOY / "Dockerfile").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", ["seafoam.service", "mailer.service"])
def test_the_units_use_nothing_that_is_newer_than_systemd_247(name: str) -> None:
    lines = (DEPLOY / name).read_text(encoding="utf-8").splitlines()
    unit = dict(line.split("=", 1) for line in lines if "=" in line)
    known = {"Wants", "After", "Type", "ExecStart", "ExecReload", "KillMode", "Restart", "WantedBy"}
    assert set(unit) <= known | {"Environment"}
    assert unit.get("Type", "simple") in ("simple", "notify")  # notify-reload is of version 253
    assert ("ExecReload" in unit) == (" agent " in unit["ExecStart"])


def test_the_keys_are_for_their_owner_alone() -> None:
    pod = documents("kubernetes.yaml")[1]["spec"]["template"]["spec"]
    (volume,) = pod["volumes"]
    assert volume["secret"]["defaultMode"] == 0o400
    mounts = {mount["name"]: mount["mountPath"] for mount in pod["containers"][0]["volumeMounts"]}
    values = {row["name"]: row.get("value", "") for row in pod["containers"][0]["env"]}
    assert values["SEAFOAM_KEYS_FILE"] == f"{mounts['keys']}/keys"
    assert values["SEAFOAM_STATE_DIR"].startswith(f"{mounts['state']}/")


def test_alerts_and_dashboard_have_the_form_that_their_programs_read() -> None:
    (alerts,) = documents("alerts.yaml")
    rules = [rule for group in alerts["groups"] for rule in group["rules"]]
    assert all({"alert", "expr", "annotations"} <= set(rule) for rule in rules)
    assert len({rule["alert"] for rule in rules}) == len(rules)
    dashboard = json.loads((DEPLOY / "grafana.json").read_text(encoding="utf-8"))
    areas = [panel["gridPos"] for panel in dashboard["panels"]]
    cells = [
        (x, y)
        for a in areas
        for x in range(a["x"], a["x"] + a["w"])
        for y in range(a["y"], a["y"] + a["h"])
    ]
    assert len(set(cells)) == len(cells), "panels overlap"
    assert max(x for x, _ in cells) < 24  # the width of Grafana's grid
