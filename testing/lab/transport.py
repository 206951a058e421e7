"""Measures the transport without UDP, and renewals of certificates, on loopback (Linux).

    transport.py size --nodes 100     agents with UDP and a key, TCP and a key, and certificates
    transport.py renewals             three voters that hold the lead and a lock, and send messages
    transport.py requests             the time of a request with certificates, and with a key

`size` counts all bytes on loopback, so run it in a network namespace of its own.
"""

import argparse
import contextlib
import itertools
import json
import os
import secrets
import statistics
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from certificates import Authority
from harness import LONG_S, Process, clean_environment, free_port, until
from stores import TOP

MODES = ("udp", "tcp", "certificates", "renewed")
FIRST_PORT, FIRST_ADMIN_PORT = 12_000, 14_000
RENEWAL_S, LIFETIME_S = 3, 60


def _stats(index: int) -> dict[str, int]:
    url = f"http://127.0.0.1:{FIRST_ADMIN_PORT + index}/metrics"
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            lines = response.read().decode().splitlines()
    except OSError:
        return {}
    pairs = (line.removeprefix("seafoam_").rpartition(" ") for line in lines if line[0] != "#")
    return {name: int(value) for name, _, value in pairs if value.isdigit()}


def _usage(agents: list[Process]) -> tuple[float, int]:
    """Return the processor seconds of the agents, and the bytes that loopback has carried."""
    fields = [Path(f"/proc/{it.pid}/stat").read_text().rpartition(") ")[2].split() for it in agents]
    ticks = sum(int(each[11]) + int(each[12]) for each in fields)
    carried = Path("/proc/net/dev").read_text().partition("lo:")[2].split()[0]
    return ticks / os.sysconf("SC_CLK_TCK"), int(carried)


@contextlib.contextmanager
def _credentials(mode: str, directory: Path) -> Iterator[dict[str, str]]:
    if mode == "renewed":
        with Authority(directory).renewing("shop/a", RENEWAL_S, LIFETIME_S) as variables:
            yield variables
    elif mode == "certificates":
        yield Authority(directory).issue("shop/a")
    else:
        yield {"SEAFOAM_KEYS": secrets.token_hex(32), "SEAFOAM_UDP": str(mode == "udp")}


def _size(mode: str, options: argparse.Namespace, directory: Path) -> dict[str, Any]:
    count, seconds = options.nodes, options.seconds
    with contextlib.ExitStack() as stack:
        env = clean_environment() | stack.enter_context(_credentials(mode, directory))
        common = [
            "--cluster-name=size",
            "--fallback",
            "--profile=patient",
            "--multicast-enabled=false",
        ]
        common.append(f"--initial-hosts=127.0.0.1:{FIRST_PORT}")
        agents = []
        for index in range(count):
            own = f"--admin-address=127.0.0.1:{FIRST_ADMIN_PORT + index}"
            command = [
                options.program,
                "agent",
                *common,
                f"--listen-port={FIRST_PORT + index}",
                own,
            ]
            log = directory / f"{index}.log"
            agents.append(stack.enter_context(Process(command, env=env, log=log)))
            time.sleep(options.interval)
        deadline = time.monotonic() + LONG_S
        while any(_stats(index).get("members_alive") != count for index in range(count)):
            if time.monotonic() > deadline:
                return {"mode": mode, "has_converged": False}
            time.sleep(2)  # the requests cost processor time too
        time.sleep(10)  # the gossip of the joins ends
        before, (cpu_s, carried) = [_stats(index) for index in range(count)], _usage(agents)
        time.sleep(seconds)
        (cpu_after_s, carried_after), after = _usage(agents), [_stats(at) for at in range(count)]
        descriptors = [len(list(Path(f"/proc/{it.pid}/fd").iterdir())) for it in agents]

        def added(name: str) -> int:
            return sum(new[name] - old[name] for old, new in zip(before, after, strict=True))

        agents[-1].kill()
        killed = time.monotonic()
        until("the death", lambda: _stats(0).get("members_dead"))
        return {
            "mode": mode,
            "core_percent_per_node": round(100 * (cpu_after_s - cpu_s) / seconds / count, 2),
            "bytes_per_second_per_node": round((carried_after - carried) / seconds / count),
            "connections_per_minute_per_node": round(
                60 * added("streams_opened_total") / seconds / count, 1
            ),
            "median_descriptors": statistics.median(descriptors),
            "most_descriptors": max(descriptors),
            "false_suspicions": added("refutations_total"),
            "kill_noticed_s": round(time.monotonic() - killed, 2),
        }


def _renewals(count: int, directory: Path) -> dict[str, Any]:
    """Each certificate lasts 6 s, so connections expire all the time."""
    from seafoam import blocking

    authority, ports = Authority(directory), {name: free_port() for name in "abc"}
    voters = [f"{name}=127.0.0.1:{port}" for name, port in ports.items()]
    with contextlib.ExitStack() as stack:
        nodes = []
        for name, port in ports.items():
            variables = stack.enter_context(authority.renewing(f"shop/{name}", 1, 6))
            own: dict[str, Any] = {"name": name, "listen_port": port, "state_dir": directory / name}
            own |= {key.removeprefix("SEAFOAM_").lower(): text for key, text in variables.items()}
            node = blocking.Cluster(cluster_name="renewals", lighthouses=voters, **own)
            nodes.append(stack.enter_context(node))
        groups = [stack.enter_context(node.group("load")) for node in nodes]
        received: list[list[int]] = [[], []]
        for group, numbers in zip(groups[1:], received, strict=True):
            note: Callable[..., None] = lambda _, data, to=numbers: to.append(int(data[:12]))  # noqa: E731
            handlers = {"message": note, "request": lambda _, data: data}
            threading.Thread(target=group.serve, kwargs=handlers, daemon=True).start()
        groups[0].ready(3)
        (leader,) = until("a leader", lambda: [it for it in nodes if it.is_leader()])
        sent, lapses, slowest_s, expiries = 0, 0, 0.0, set[int]()
        with nodes[1].lock("held", timeout=LONG_S) as lock:
            while len(expiries) <= count:
                began = time.monotonic()
                groups[0].post(b"%12d" % sent + bytes(2000 * (sent % 2)))
                groups[0].request("bc"[sent % 2], b"x", timeout=LONG_S)
                slowest_s = max(slowest_s, time.monotonic() - began)
                sent, lapses = sent + 1, lapses + (not (leader.is_leader() and lock.held()))
                expiries.add(nodes[0].stats()["certificate_expiry_timestamp_seconds"])
                time.sleep(0.005)
        until("the last messages", lambda: all(it[-1] == sent - 1 for it in received))
        return {
            "renewals_per_node": count,
            "messages_and_requests": sent,
            "all_arrived_once_and_in_order": received == [list(range(sent))] * 2,
            "samples_without_lead_or_lock": lapses,
            "slowest_request_s": round(slowest_s, 3),
            "connections": sum(node.stats()["streams_opened"] for node in nodes),
        }


def _requests(directory: Path) -> dict[str, Any]:
    """Both pairs of nodes are in this process, and take turns. Returns medians in microseconds."""
    from seafoam import blocking

    with contextlib.ExitStack() as stack:
        callers = {}
        for mode in ("udp", "certificates"):
            variables = stack.enter_context(_credentials(mode, directory))
            own: dict[str, Any] = {"cluster_name": mode, "arbiter": "none", "listen_port": 0}
            own |= {key.removeprefix("SEAFOAM_").lower(): text for key, text in variables.items()}
            callee = stack.enter_context(blocking.Cluster(name="callee", **own))
            seeds = [callee.local_node().address]
            caller = stack.enter_context(blocking.Cluster(initial_hosts=seeds, **own))
            served = stack.enter_context(callee.group("load"))
            echo = {"request": lambda _, data: data}
            threading.Thread(target=served.serve, kwargs=echo, daemon=True).start()
            callers[mode] = stack.enter_context(caller.group("load", reads=False))
            callers[mode].ready(2)
        turns: dict[str, list[float]] = {}
        for _, size, mode in itertools.product(range(15), (100, 100_000), callers):
            payload, began = bytes(size), time.perf_counter()
            for _ in range(500):
                callers[mode].request("callee", payload)
            turns.setdefault(f"{mode} {size}", []).append((time.perf_counter() - began) / 500)
        return {name: round(1e6 * statistics.median(times)) for name, times in turns.items()}


def main() -> int:
    """Print one line of JSON for each run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["size", "renewals", "requests"])
    parser.add_argument("--nodes", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=30, help="of the rest that is measured")
    parser.add_argument("--interval", type=float, default=0.7, help="seconds between two starts")
    parser.add_argument("--modes", nargs="+", choices=MODES, default=MODES)
    parser.add_argument("--renewals", type=int, default=100)
    parser.add_argument("--program", type=Path, default=TOP / "target" / "debug" / "seafoam")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        if options.what == "requests":
            print(json.dumps(_requests(Path(directory))))
            return 0
        if options.what == "renewals":
            result = _renewals(options.renewals, Path(directory))
            print(json.dumps(result))
            is_whole = result["all_arrived_once_and_in_order"]
            return int(not is_whole or result["samples_without_lead_or_lock"] > 0)
        for mode in options.modes:
            (Path(directory) / mode).mkdir()
            print(json.dumps(_size(mode, options, Path(directory) / mode)), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
