"""Requests, messages and leaving a group, beside NATS."""

import itertools
import os
import subprocess

from measure import Bench, Side
from processes import WORK, Process
from report import Goal
from servers import start_nats
from team import Cluster, Variables, Worker, together

SIZES = {"small": 100, "medium": 50_000, "large": 20_000_000}
# The client of NATS for Python needs asyncio. Those of Go stand in for C, C++ and Rust.
NATS_LANGUAGES = {"c": "go", "cpp": "go", "rust": "go", "python": "asyncio"}
_ports = itertools.count(4222)


def _start_broker(is_secure: bool) -> tuple[Process, Variables]:
    """Return a NATS server, and the variables of its clients."""
    port = next(_ports)
    server = start_nats(port, is_secure, "max_payload: 64MB\nmax_pending: 256MB\n")
    if not is_secure:
        return server, {"WIDE_NATS": f"nats://app:app@127.0.0.1:{port}"}
    authority, store = str(WORK / "ca.pem"), WORK / "trusted.p12"
    keytool = [f"{os.environ['JDK']}/bin/keytool", "-importcert", "-noprompt"]
    options = ["-file", authority, "-keystore", str(store), "-storepass", "trusted"]
    subprocess.run([*keytool, *options], check=True, capture_output=True)
    trust = "-Djavax.net.ssl.trustStore"
    return server, {
        "WIDE_NATS": f"tls://app:app@127.0.0.1:{port}",
        "SSL_CERT_FILE": authority,
        "NODE_EXTRA_CA_CERTS": authority,
        "JDK_JAVA_OPTIONS": f"{trust}={store} {trust}Password=trusted",
    }


def _measure_rows(bench: Bench, rows: dict[str, tuple[str, int]], is_secure: bool) -> None:
    languages = bench.languages(*rows)
    if not languages:
        return
    server, variables = _start_broker(is_secure)
    for language in languages:
        with bench.part(f"messages in {language}"):
            cluster = Cluster(keys_file=WORK / "keys") if is_secure else Cluster()
            members = cluster.start(language, "ab")
            together(members, "group.join", 2)
            clients = [Worker(NATS_LANGUAGES.get(language, language), variables, it) for it in "ab"]
            together(clients, "nats.connect")
            label = "NATS with TLS" if is_secure else "NATS"
            for name, (operation, usual) in rows.items():
                size = bench.vary(usual)
                bench.compare(
                    name,
                    Goal(2 if operation == "request" and language in ("go", "java") else 1),
                    Side("seafoam", members[:1], operation, size, members[1:]),
                    Side(label, clients[:1], f"nats.{operation}", size, [clients[1], server]),
                    size=f"{'100 of ' if operation == 'post' else ''}{size:,} B",
                )


def measure_plain(bench: Bench) -> None:
    """Compare requests that are echoed, and bursts of messages to a handler."""
    rows = {f"request {word}": ("request", size) for word, size in SIZES.items()}
    _measure_rows(bench, rows | {"post": ("post", SIZES["small"])}, is_secure=False)


def measure_encrypted(bench: Bench) -> None:
    """Compare requests with a key, and with TLS."""
    rows = {f"request {word} encrypted": ("request", size) for word, size in SIZES.items()}
    _measure_rows(bench, rows, is_secure=True)


def measure_leaving(bench: Bench) -> None:
    """Compare the end of a node that reads a group with the drain of a subscriber."""
    if not bench.languages("leave", among=["go"]):
        return
    server, variables = _start_broker(is_secure=False)
    cluster = Cluster()
    members = cluster.start("go", "abc")
    together(members, "group.join", 3)
    guest, client = cluster.add("go", "guest", listen_port=0), Worker("go", variables)
    bench.compare(
        "leave",
        Goal(1, "elapsed"),
        Side("seafoam", [guest], "leave", 0, members, lambda: guest.do("guest", 4)),
        Side("NATS, drain", [client], "nats.drain", 0, [server], lambda: client.do("nats.connect")),
        Side("one request of seafoam", members[:1], "request", 1, members[1:]),
        size="3 others",
    )
