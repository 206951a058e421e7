"""Shared maps, and the adapters of caches, beside Redis."""

from measure import Bench, Side
from processes import Process
from report import Goal
from servers import start_etcd, start_redis
from team import Cluster, Worker, client_of, start_etcd_clients

SIZES = {"small": 100, "large": 700_000}
ROWS = [f"map.{verb} {size}" for size in SIZES for verb in ("set", "get")]
MAP_KEYS = 16
"""Number of keys that a worker uses in turn."""
PLAIN_PORT, PRIMARY_PORT = 6379, 6380
RELAY_PORTS = (6390, 6391)


def _start_replicated_redis() -> list[Process]:
    servers = [start_redis(PRIMARY_PORT, "--repl-diskless-sync-delay", "0")]
    for port in (PRIMARY_PORT + 1, PRIMARY_PORT + 2):
        options = ["--replicaof", "127.0.0.1", str(PRIMARY_PORT), "--dbfilename", f"{port}.rdb"]
        servers.append(start_redis(port, *options))
    return servers


def _start_confirmed_reads(size: int) -> list[Side]:
    """Return etcd's linearizable read, and the packets of a read that a third process confirms."""
    servers, (client,) = start_etcd(), start_etcd_clients(1)
    client.do("etcd.put", size)
    caller, *relays = chain = [Worker("clients") for _ in range(1 + len(RELAY_PORTS))]
    for sender, receiver, port in zip(chain, relays, RELAY_PORTS, strict=False):
        receiver.do("relay.start", port)
        sender.do("relay.connect", port)
    return [
        Side("etcd from Go", [client], "etcd.get", size, servers),
        Side("four bare packets in C", [caller], "relay.ask", others=relays),
    ]


def _start_copies(language: str, opening: str) -> list[Worker]:
    """Start three voters with a copy each. The first is a backup, as two of three copies are."""
    members = Cluster("abc").start(language, "abc")
    for member in reversed(members):
        member.do(opening)
    return members


def _measure_map(
    bench: Bench, language: str, plain: Process, replicated: list[Process], confirmed: list[Side]
) -> None:
    caller, *others = _start_copies(language, "map.open")
    client, waiter = client_of(language), client_of(language)
    client.do("redis.connect", PLAIN_PORT)
    waiter.do("redis.connect", PRIMARY_PORT)
    for word, usual in SIZES.items():
        size = bench.vary(usual)
        bench.compare(
            f"map.set {word}",
            Goal(2),
            Side("seafoam", [caller], "map.set", size, others),
            Side("Redis, two replicas, WAIT", [waiter], "redis.wait", size, replicated),
            Side("plain Redis", [client], "redis.set", size, [plain]),
            size=f"{size:,} B",
        )
        caller.do("map.set", size, MAP_KEYS)
        client.do("redis.set", size, MAP_KEYS)
        bench.compare(
            f"map.get {word}",
            Goal(1),
            Side("seafoam", [caller], "map.get", size, others),
            Side("plain Redis", [client], "redis.get", size, [plain]),
            *(confirmed if word == "small" else ()),
            size=f"{size:,} B",
        )


def _measure_adapter(bench: Bench, language: str, plain: Process) -> None:
    caller, *others = _start_copies(language, "cache.open")
    client, size = client_of(language), bench.vary(100)
    client.do("cache.connect", PLAIN_PORT)
    for worker in (caller, client):
        worker.do("cache.fill", size)
    bench.compare(
        "cache.get_many",
        Goal(1),
        Side("seafoam", [caller], "cache.get_many", size, others),
        Side("Django or Keyv on Redis", [client], "cache.get_many", size, [plain]),
        size=f"{size} keys",
    )


def measure(bench: Bench) -> None:
    """Compare a write with one that two replicas confirm, and a read with one from a server."""
    languages = bench.languages(*ROWS)
    adapters = bench.languages("cache.get_many", among=["node", "python"])
    if not languages and not adapters:
        return
    plain, replicated = start_redis(PLAIN_PORT), _start_replicated_redis()
    confirmed = _start_confirmed_reads(bench.vary(SIZES["small"]))
    for language in languages:
        with bench.part(f"maps in {language}"):
            _measure_map(bench, language, plain, replicated, confirmed)
    for language in adapters:
        with bench.part(f"the adapter in {language}"):
            _measure_adapter(bench, language, plain)
