"""Certificates at the admin endpoint and in the command, and other clients at a member's port."""

import contextlib
import http.client
import json
import socket
import ssl
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from lone_agent import Agent, agent, key_file
from program import PROGRAM, environment, errors_of, run, running

from certificates import DOMAIN, Authority
from harness import LONG_S, free_port, until

TOKEN = "the-token-of-administrators"


@dataclass
class Node:
    agent: Agent
    authority: Authority
    port: int
    log: Path
    admins: Path


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Node]:
    authority, admins = Authority(tmp_path / "files"), tmp_path / "admins"
    admins.write_text(f"{DOMAIN}/ops/*\n")
    token = key_file(tmp_path / "token", TOKEN)
    options = ["--cluster-name=tls", f"--tls-admins=file:{admins}", f"--admin-token-file={token}"]
    variables = authority.issue("shop/a")
    with agent(tmp_path / "log", *options, **variables) as started:
        config = started.request("GET", "/config", TOKEN)
        port = int(json.load(config)["listen_port"])
        yield Node(started, authority, port, tmp_path / "log", admins)


def context(variables: dict[str, str] | None) -> ssl.SSLContext:
    """Return a client that trusts any server, so that only the node's checks can fail."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.check_hostname, made.verify_mode = False, ssl.CERT_NONE
    if variables:
        made.load_cert_chain(variables["SEAFOAM_TLS_CERT_FILE"], variables["SEAFOAM_TLS_KEY_FILE"])
    return made


def test_only_an_administrator_or_the_token_changes_anything(node: Node, tmp_path: Path) -> None:
    admin, member = node.authority.issue("ops/alice"), node.authority.issue("shop/b")
    assert node.agent.ask("tags", "role=x", **admin)[0] == 0
    until("the line", lambda: f"/tags by {DOMAIN}/ops/alice from" in node.log.read_text())
    assert "shop/b is not in tls_admins" in node.agent.ask("tags", "role=y", **member)[2]
    with_token = {"SEAFOAM_ADMIN_TOKEN_FILE": str(tmp_path / "token")}
    anonymous = {name: member[name] for name in ("SEAFOAM_TLS_CA_FILE", "SEAFOAM_TLS_MEMBERS")}
    assert node.agent.ask("tags", "role=z", **anonymous)[0] != 0
    assert node.agent.ask("tags", "role=z", **anonymous, **with_token)[0] == 0
    foreign = Authority(tmp_path / "other").issue("ops/alice") | anonymous
    for rejected in (foreign, node.authority.issue("ops/bob", -60)):
        assert "rejects the certificate" in node.agent.ask("tags", "role=y", **rejected)[2]
    assert json.load(node.agent.request("GET", "/tags", TOKEN)) == {"role": "z"}


def test_a_replaced_token_and_a_wrong_file_are_noticed(node: Node, tmp_path: Path) -> None:
    admin = node.authority.issue("ops/alice")
    key_file(tmp_path / "token", TOKEN.upper())
    until("the new token", lambda: node.agent.status("GET", "/tags", TOKEN.upper()) == 200)
    assert node.agent.status("GET", "/tags", TOKEN) == 401
    node.admins.unlink()
    until("the problem", lambda: "certificate" in node.agent.ask("status", **admin)[1])


def test_nodes_of_one_host_meet_without_seeds(tmp_path: Path) -> None:
    authority, first = Authority(tmp_path / "files"), free_port()
    admin = f"127.0.0.1:{free_port()}"
    words = ("agent", "--cluster-name=alone", f"--listen-port={first}-{first + 9}")
    with contextlib.ExitStack() as stack:
        for name, address in (("a", f"127.0.0.1:{free_port()}"), ("b", admin)):
            env = environment(**authority.issue(f"shop/{name}"), SEAFOAM_MULTICAST_ENABLED="true")
            stack.enter_context(
                running(*words, f"--admin-address={address}", log=tmp_path / name, env=env)
            )
        until("both", lambda: "All 2 members" in run("--admin", admin, "status")[1])


def test_the_command_sends_no_token_to_another_service(node: Node, tmp_path: Path) -> None:
    admin = node.authority.issue("ops/alice")
    for changes, cause in [
        ({"SEAFOAM_TLS_MEMBERS": f"{DOMAIN}/billing/*"}, "not in tls_members"),
        ({"SEAFOAM_TLS_MEMBERS": ""}, "is not for 127.0.0.1"),
        ({"SEAFOAM_TLS_CA_FILE": str(Authority(tmp_path / "other").file)}, "not signed by"),
        ({"SEAFOAM_TLS_CA_FILE": str(tmp_path / "missing")}, "tls_ca_file"),
    ]:
        code, _, errors = node.agent.ask("members", **admin | changes)
        assert code != 0
        assert cause in errors


def test_an_event_stream_ends_with_its_administrator(node: Node) -> None:
    client = context(node.authority.issue("ops/alice"))
    connection = http.client.HTTPSConnection(node.agent.address, timeout=LONG_S, context=client)
    with contextlib.closing(connection):
        connection.request("GET", "/events")
        response = connection.getresponse()
        assert response.status == 200
        node.admins.write_text("")
        with pytest.raises(http.client.IncompleteRead):
            response.read(3 * int(LONG_S))  # a comment of three bytes arrives each second


def preface_of(tmp_path: Path, node: Node) -> bytes:
    """Return the beginning of a member's connection: magic, key id and cluster tag."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(LONG_S)
        seed = f"--initial-hosts=127.0.0.1:{server.getsockname()[1]}"
        with agent(tmp_path / "log2", "--cluster-name=tls", seed, **node.authority.issue("shop/b")):
            while True:
                with server.accept()[0] as connection:
                    if (first := connection.recv(10, socket.MSG_WAITALL)).startswith(b"SFT2"):
                        return first


def test_a_member_completes_no_handshake_without_a_valid_certificate(
    node: Node, tmp_path: Path
) -> None:
    preface = preface_of(tmp_path, node)
    hello = bytes([1, 0, 0, 0, 0, 24, 0, 0, 0]) + b"".join(
        it.to_bytes(8, "little") for it in (9, 0, 1)
    )

    def is_admitted(variables: dict[str, str] | None, protocols: list[str]) -> bool:
        client = context(variables)
        client.set_alpn_protocols(protocols)
        with socket.create_connection(("127.0.0.1", node.port), LONG_S) as plain:
            plain.sendall(preface)
            try:
                with client.wrap_socket(plain) as tunnel:
                    # The node acknowledges the datagram of an open tunnel.
                    tunnel.sendall(hello + b"\x0b\x00127.0.0.1:9" + b"\x01\x00\x09")
                    return bool(tunnel.recv(1))
            except ssl.SSLError, ConnectionError:
                return False

    issue, own = node.authority.issue, ["seafoam/1"]
    foreign = Authority(tmp_path / "other").issue("shop/c")
    for stranger in (None, foreign, issue("shop/old", -60), issue("ops/alice")):
        assert not is_admitted(stranger, own)
    assert not is_admitted(issue("shop/c"), [])
    assert not is_admitted(issue("shop/c"), ["h2"])
    assert is_admitted(issue("shop/c"), own)


def findings(output: str) -> list[tuple[str, str]]:
    rows = map(json.loads, output.splitlines())
    return [(row["result"], row["text"]) for row in rows if row["check"] == "certificate"]


def test_the_doctor_and_a_metric_show_the_expiry(node: Node) -> None:
    admin = node.authority.issue("ops/alice") | {"SEAFOAM_ADMIN_ADDRESS": node.agent.address}
    metrics = node.agent.request("GET", "/metrics", TOKEN).read().decode()
    assert "\nseafoam_certificate_expiry_timestamp_seconds 1" in metrics
    env = environment(SEAFOAM_CLUSTER_NAME="tls", **admin)
    ((result, text),) = findings(run("doctor", "--json", env=env)[1])
    assert (result, text[-6:]) == ("ok", " hours")
    unused = {"SEAFOAM_CLUSTER_NAME": "other", "SEAFOAM_ADMIN_ADDRESS": f"127.0.0.1:{free_port()}"}
    env = environment(**unused, **node.authority.issue("shop/old", -60))
    ((result, text),) = findings(run("doctor", "--json", env=env)[1])
    assert result == "problem"
    assert "has expired" in text


def test_a_command_does_not_inherit_the_private_key(tmp_path: Path) -> None:
    env = environment(SEAFOAM_CLUSTER_NAME="tls", **Authority(tmp_path).issue("shop/a"))
    result = run("lead", "--listen-port=0", "--", str(PROGRAM), "agent", env=env)
    assert result[0] != 0
    assert "the private key was withheld" in errors_of(result, result[0])


@pytest.mark.parametrize(
    "algorithm", ["rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-384"]
)
def test_the_keys_of_openssl_work(algorithm: str, tmp_path: Path) -> None:
    request = (
        f"req -x509 -config /dev/null -noenc -subj /CN=a -keyout key -out crt -newkey {algorithm}"
    )
    command = ["openssl", *request.split(), "-addext", "subjectAltName=DNS:localhost"]
    subprocess.run(command, cwd=tmp_path, check=True, capture_output=True)
    trust = {"SEAFOAM_TLS_CA_FILE": str(tmp_path / "crt")}
    options = [f"--tls-cert-file={tmp_path}/crt", f"--tls-key-file={tmp_path}/key"]
    options += ["--cluster-name=tls", "--tls-members=localhost"]
    with agent(tmp_path / "log", *options, **trust) as started:
        by_name = Agent(started.address.replace("127.0.0.1", "localhost"))
        assert by_name.ask("members", **trust)[0] == 0
