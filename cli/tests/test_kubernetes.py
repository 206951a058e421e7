"""The Kubernetes API as the arbiter, with a real API server and the rights of the example."""

# Safety tests: never retried.

import base64
import http.server
import json
import shutil
import ssl
import struct
import threading
import time
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import seafoam
from fleet import Agents
from machine import replicas
from program import PROGRAM, environment, run
from seafoam.blocking import Cluster

from harness import Process, until
from stores import Kubernetes, find, servers

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not find("kube-apiserver"), reason="run tools/setup_kubernetes.sh"),
    pytest.mark.xdist_group("kubernetes"),
]

# Rejects the requests of the example's account when a few are in progress.
THROTTLE = """
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: { name: narrow }
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 1
    borrowingLimitPercent: 0
    limitResponse: { type: Reject }
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: { name: narrow }
spec:
  matchingPrecedence: 2
  priorityLevelConfiguration: { name: narrow }
  rules:
    - subjects: [{ kind: ServiceAccount, serviceAccount: { name: shop, namespace: shop } }]
      resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], namespaces: ["*"] }]
"""


@pytest.fixture(scope="module")
def kubernetes() -> Iterator[Kubernetes]:
    with servers() as made:
        yield Kubernetes(made).create()


def once(url: str, timeout: str = "20", **more: str) -> str:
    """Claim a name, and return "ran" or the error."""
    own = {"SEAFOAM_CLUSTER_NAME": "seafoam", "SEAFOAM_LISTEN_IP": "127.0.0.1", **more}
    env = environment(SEAFOAM_ARBITER=url, **own)
    _, output, errors = run("once", "job", f"--timeout={timeout}", "--", "echo", "ran", env=env)
    return (output + errors).strip()


def test_a_pod_finds_its_server_and_any_cluster_name_works(kubernetes: Kubernetes) -> None:
    pod = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(kubernetes.port)}
    url = f"kubernetes://?account={kubernetes.account}"
    for name in ("shop", "Shop", "../pods?x", 'ü"x', "a" * 255):
        assert [once(url, SEAFOAM_CLUSTER_NAME=name, **pod) for _ in range(2)] == ["ran", ""], name


def test_missing_rights_are_named(kubernetes: Kubernetes) -> None:
    errors = once(f"{kubernetes.url()}&namespace=default", timeout="2")
    assert "403 Forbidden" in errors, errors
    assert "needs get, create and update on leases" in errors


def test_replicas_survive_a_deleted_lease_a_new_token_and_a_restart(
    kubernetes: Kubernetes, tmp_path: Path
) -> None:
    with replicas(tmp_path, kubernetes.url(), SEAFOAM_LEADER_LEASE_MILLIS="4000") as made:
        for _ in range(3):
            made.program("all")
        made.workers(3)
        name = f"lease/seafoam.{made.variables['SEAFOAM_CLUSTER_NAME']}.leader"
        lease = json.loads(kubernetes.kubectl("get", name, "--output=json"))
        assert lease["spec"]["holderIdentity"].startswith("127.0.0.1:")
        kubernetes.delete_leader()
        until("it exists again", lambda: name[6:] in kubernetes.kubectl("get", "leases"))
        # A token ends with its account.
        kubernetes.kubectl("delete", "serviceaccount", "shop")
        until("the token is rejected", lambda: "401 Unauthorized" in made.log.read_text())
        until("the lease expires", lambda: "stopped leading" in made.log.read_text())
        first = made.latest()
        kubernetes.apply("rbac.yaml")
        kubernetes.renew_token()
        second = made.latest(after=first)
        kubernetes.stop()
        until("the lease expires", lambda: made.log.read_text().count("stopped leading") > 1)
        kubernetes.start()
        made.latest(after=second)
        made.workers(3)
    assert not made.overlaps()
    assert (kubernetes.account / "token").read_text() not in made.log.read_text()


def node(url: str, cluster_name: str) -> Cluster:
    """Start a node in this process."""
    return Cluster.start(
        arbiter=url, cluster_name=cluster_name, listen_ip="127.0.0.1", listen_port=0
    )


def leases(kubernetes: Kubernetes, cluster_name: str) -> dict[str, Any]:
    """Return the metadata of a cluster's Leases by their names."""
    items = json.loads(kubernetes.kubectl("get", "leases", "--output=json"))["items"]
    found = {item["metadata"]["name"]: item["metadata"] for item in items}
    return {name: found[name] for name in found if name.startswith(f"seafoam.{cluster_name}.")}


def test_the_metadata_of_others_survives(kubernetes: Kubernetes) -> None:
    owner = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "name": "shop",
        "uid": "1",
        "controller": True,
    }
    added = {
        "labels": {"example.com/team": "shop", "app.kubernetes.io/managed-by": "Helm"},
        "annotations": {"note": 'ü "b"\n', "finalizers": ""},
        "ownerReferences": [owner],
        "finalizers": ["example.com/backup"],
    }
    with node(kubernetes.url(), "labels") as cluster, cluster.try_lock("migrate") as lock:
        until("the leader's Lease exists", lambda: len(leases(kubernetes, "labels")) == 2)
        for name in leases(kubernetes, "labels"):
            patch = f"--patch={json.dumps({'metadata': added})}"
            kubernetes.kubectl("patch", "lease", name, "--type=merge", patch)
        patched = leases(kubernetes, "labels").values()
        until(
            "both are renewed",
            lambda: all(lease not in patched for lease in leases(kubernetes, "labels").values()),
        )
        assert lock.held()
    for metadata in leases(kubernetes, "labels").values():
        del metadata["annotations"]["seafoam-record"]
        assert {key: metadata.get(key) for key in added} == added


def test_new_processes_share_the_write_budget(kubernetes: Kubernetes) -> None:
    def replace_rows() -> None:
        """Replace the claim by 2,000 others, and keep the other fields of its record."""
        expiry = int(time.time() + 3600) * 1000
        rows = b"".join(struct.pack("<4Q", number, 0, expiry, 0) for number in range(2000))
        for name, metadata in leases(kubernetes, "budget").items():
            fields, has_rows, _ = metadata["annotations"]["seafoam-record"].partition(" count=")
            if has_rows:
                record = f"{fields} count=2000 rows={base64.b64encode(rows).decode().rstrip('=')}"
                kubernetes.kubectl(
                    "annotate", "--overwrite", "lease", name, f"seafoam-record={record}"
                )

    # A claim in such a record takes the budget of 43 s, and 60 s are saved up.
    for _ in range(3):
        with node(kubernetes.url(), "budget") as cluster:
            assert cluster.claim("job", remember=86_400, timeout=5)
        replace_rows()
    with node(kubernetes.url(), "budget") as cluster:
        with pytest.raises(seafoam.SeafoamError, match="etcd") as caught:
            cluster.claim("job", remember=86_400, timeout=2)
        assert str(caught.value.code) == "busy"


@pytest.mark.parametrize("retry_after", ["3", "Thu, 01 Jan 2026 00:00:03 GMT"])
def test_retry_after_is_obeyed_and_named(kubernetes: Kubernetes, retry_after: str) -> None:
    times: dict[str, list[float]] = {}

    class Overloaded(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            times.setdefault(self.path, []).append(time.monotonic())
            self.send_response_only(429)
            self.send_header("Date", "Thu, 01 Jan 2026 00:00:00 GMT")
            self.send_header("Retry-After", retry_after)
            self.send_header("Content-Length", "0")
            self.end_headers()

    tls, directory = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), kubernetes.servers.directory
    tls.load_cert_chain(directory / "server.crt", directory / "server.key")
    with http.server.HTTPServer(("127.0.0.1", 0), Overloaded) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"kubernetes://127.0.0.1:{server.server_port}?account={kubernetes.account}"
        errors = once(url, timeout="6")
        server.shutdown()
    assert "429 Too Many Requests (pausing for 3 s because of Retry-After)" in errors
    pauses = [later - earlier for each in times.values() for earlier, later in pairwise(each)]
    assert min(pauses) >= 3


def own_account(kubernetes: Kubernetes, directory: Path) -> str:
    """Copy the files of the service account, and return a URL that uses the copies."""
    shutil.copytree(kubernetes.account, directory)
    return kubernetes.url().replace(str(kubernetes.account), str(directory))


def test_a_rejected_token_is_retried_rarely_until_its_file_changes(
    kubernetes: Kubernetes, tmp_path: Path
) -> None:
    def rejections() -> int:
        log = kubernetes.servers.directory / f"{kubernetes.name}.log"
        return log.read_text().count("Unable to authenticate the request")

    url = own_account(kubernetes, tmp_path / "account")
    (tmp_path / "account" / "token").write_text("outdated")
    with node(url, "rejected") as cluster:
        counts = []
        for seconds in (20, 25):
            with pytest.raises(TimeoutError, match="401 Unauthorized"):
                cluster.claim("invoices", remember=86_400, timeout=seconds)
            counts.append(rejections())
        assert 0 < counts[1] - counts[0] <= 3
        shutil.copy(kubernetes.account / "token", tmp_path / "account")
        assert cluster.claim("invoices", remember=86_400, timeout=20)


def test_an_untrusted_certificate_is_reported_while_the_connection_works(
    kubernetes: Kubernetes, made: Agents, tmp_path: Path
) -> None:
    url, directory = own_account(kubernetes, tmp_path / "account"), kubernetes.servers.directory
    made.start(
        "north",
        SEAFOAM_ARBITER=url,
        SEAFOAM_CLUSTER_NAME="roots",
        SEAFOAM_LISTEN_IP="127.0.0.1",
    )
    made.await_output("north leads", "status")
    kubernetes.servers.certificate("other", issuer=None)
    shutil.copy(directory / "other.crt", tmp_path / "account" / "ca.crt")
    until("the warning", lambda: "cannot log in again" in made.log("north"), 90)
    code, status, _ = made.ask("status")
    assert (code, "invalid peer certificate" in status, "north leads" in status) == (1, True, True)
    shutil.copy(directory / "ca.crt", tmp_path / "account")
    until("the repair", lambda: made.ask("status")[0] == 0, 90)


def test_claims_are_decided_by_a_server_that_throttles(kubernetes: Kubernetes) -> None:
    kubernetes.kubectl("apply", "--filename=-", stdin=THROTTLE)
    try:
        own = {"SEAFOAM_CLUSTER_NAME": "seafoam", "SEAFOAM_LISTEN_IP": "127.0.0.1"}
        env = environment(SEAFOAM_ARBITER=kubernetes.url(), **own)

        def is_throttled() -> bool:
            metrics = kubernetes.kubectl("get", "--raw=/metrics")
            return 'rejected_requests_total{flow_schema="narrow"' in metrics

        def race() -> bool:
            with kubernetes.servers.paused("etcd"):  # requests pile up meanwhile
                name = f"job {len(winners)}"
                words = [str(PROGRAM), "once", name, "--timeout=50", "--", "echo", "ran"]
                callers = [Process(words, env=env) for _ in range(12)]
                once(kubernetes.url(), timeout="1")
            winners.append("".join(caller.communicate()[0] for caller in callers).count("ran"))
            assert [caller.returncode for caller in callers] == [0] * 12
            return is_throttled()

        winners: list[int] = []
        until("the server throttles", race)
        assert set(winners) == {1}
    finally:
        kubernetes.kubectl("delete", "--filename=-", stdin=THROTTLE)


def test_doctor_tests_the_rights_and_changes_nothing(kubernetes: Kubernetes) -> None:
    def doctor(url: str) -> str:
        own = {"SEAFOAM_CLUSTER_NAME": "examined", "SEAFOAM_LISTEN_IP": "127.0.0.1"}
        env = environment(SEAFOAM_ARBITER=url, **own)
        return " ".join(run("doctor", "--time=0.1", env=env)[1].split())

    assert "grants all that a node needs" in doctor(kubernetes.url())
    assert "examined" not in kubernetes.kubectl("get", "leases")
    create = ("create", "--namespace=default")
    kubernetes.kubectl(*create, "role", "few", "--verb=get,create", "--resource=leases")
    kubernetes.kubectl(*create, "rolebinding", "few", "--role=few", "--serviceaccount=shop:shop")
    until("the hint", lambda: "cannot update" in doctor(f"{kubernetes.url()}&namespace=default"))
