"""The servers of the other systems, and the secrets of a run."""

import base64
import itertools
import json
import os
import socket
import subprocess
import time
import urllib.request
from contextlib import suppress

from processes import WORK, MeasurementError, Process

ETCD_PORT = 23_790
_numbers = itertools.count()


def make_secrets() -> None:
    """Write a key for seafoam, and certificates for the other systems."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    for options in (
        "-keyout ca.key -out ca.pem -subj /CN=bench -addext keyUsage=keyCertSign",
        "-keyout key.pem -out cert.pem -subj /CN=localhost -CA ca.pem -CAkey ca.key "
        "-addext subjectAltName=DNS:localhost,IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    ):
        subprocess.run(f"{new} {options}".split(), cwd=WORK, check=True, capture_output=True)
    (WORK / "keys").touch(0o600)
    (WORK / "keys").write_bytes(base64.b64encode(os.urandom(32)) + b"\n")


def start_redis(port: int, *options: str, secure: bool = False) -> Process:
    """Start a Redis server that never disconnects a slow subscriber."""
    tls = "--port 0 --tls-auth-clients no --tls-cert-file cert.pem --tls-key-file key.pem"
    listen = f"{tls} --tls-port {port}" if secure else f"--port {port}"
    common = ["--bind", "127.0.0.1", "--save", "", "--client-output-buffer-limit", "pubsub 0 0 0"]
    return _start_server(port, "redis-server", "--dir", WORK, *listen.split(), *common, *options)


def start_nats(port: int, secure: bool, settings: str = "") -> Process:
    """Start a NATS server with a system account, which reports lost clients."""
    config = WORK / f"nats-{port}.conf"
    tls = f'tls {{ cert_file: "{WORK}/cert.pem", key_file: "{WORK}/key.pem", timeout: 10 }}\n'
    config.write_text(
        f'listen: "127.0.0.1:{port}"\nsystem_account: SYS\n'
        "accounts { APP { users: [{user: app, password: app}] }, "
        "SYS { users: [{user: sys, password: sys}] } }\n" + (tls if secure else "") + settings
    )
    return _start_server(port, "nats-server", "-c", config)


def start_etcd() -> list[Process]:
    """Start three etcd servers, whose clients use the ports from `ETCD_PORT` on."""
    peers, servers = [f"http://127.0.0.1:{ETCD_PORT + 10 + i}" for i in range(3)], []
    members = ",".join(f"e{i}={peer}" for i, peer in enumerate(peers))
    for i, peer in enumerate(peers):
        client = f"http://127.0.0.1:{ETCD_PORT + i}"
        command = (
            f"etcd --name e{i} --listen-client-urls {client} --advertise-client-urls {client} "
            f"--listen-peer-urls {peer} --initial-advertise-peer-urls {peer} "
            f"--initial-cluster {members} --data-dir"
        )
        data = WORK / f"etcd{next(_numbers)}"
        servers.append(Process(f"etcd-{i}", [*command.split(), data], reports=False))
    return servers


def raft_leader() -> int:
    """Wait until etcd has a leader, and return its index."""
    for attempt in range(150):
        url = f"http://127.0.0.1:{ETCD_PORT + attempt % 3}/v3/maintenance/status"
        with suppress(OSError), urllib.request.urlopen(url, b"{}", 2) as response:
            status = json.load(response)
            if status.get("leader") == status["header"]["member_id"]:
                return attempt % 3
        time.sleep(0.1)
    raise MeasurementError("etcd has no leader")


def _start_server(port: int, *command: object) -> Process:
    server = Process(f"{command[0]}-{port}", command, reports=False)
    for _ in range(500):
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return server
        except OSError:
            time.sleep(0.02)
    raise MeasurementError(f"{command[0]} does not listen on port {port}")
