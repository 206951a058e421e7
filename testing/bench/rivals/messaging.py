"""Rates, delays and costs of messages, with one sender and many receivers for each system."""

import itertools
import sys
import time
from argparse import Namespace
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from statistics import median
from time import monotonic_ns as now
from typing import NamedTuple

from processes import HERE, NETWORK, TOOLS, WORK, MeasurementError, Process, collect, cpu
from results import APART, OURS, PEERS, Table, footprint
from servers import start_nats, start_redis

SLICE_SECONDS = 0.2
LEAD_IN = 20
"""Number of messages that a worker sends in one burst before a stream."""
FRAMEWORKS = ("channels", "socketio")
SYSTEMS = {
    "asyncio": ["seafoam", "zenoh", "nats", "redis", "sockets"],
    "blocking": ["seafoam", "zenoh", "redis", "sockets"],
    "go": ["seafoam", "nats", "sockets"],
    "node": ["seafoam", "nats", "redis"],
    "channels": ["seafoam", "redis"],
    "socketio": ["seafoam", "redis"],
}
_ports = itertools.cycle(range(10_000, 24_000, 256))

Values = dict[str, float]


class Round(NamedTuple):
    """The time until all receivers had all messages, and the delays at the median receiver."""

    seconds: float
    median_micros: float
    p99_micros: float


class Fleet:
    """One sender and the receivers of one system, and its server if it has one."""

    def __init__(self, part: str, name: str, secure: bool, size: int) -> None:
        """Start the processes, and wait until every subscription has reached the sender."""
        self.name, system = name, name.removesuffix(APART)
        self._build = TOOLS / (system if system in OURS else "seafoam")
        self.system = "seafoam" if system in OURS else system
        program: list[object] = [sys.executable, HERE / "worker.py"]
        if part in ("node", "socketio"):
            program = ["node", HERE / "worker.mjs"]
        elif part == "go":
            program = [self._build / "worker-go"]
        self._kind = (*program, f"{part}-{self.system}")
        self._size, self._secure, self._port = size, secure, next(_ports)
        self._rounds, self._newcomers = itertools.count(1), itertools.count(size + 1)
        self._servers = []
        if system == "nats":
            self._servers.append(start_nats(self._port, secure))
        if system == "redis":
            self._servers.append(start_redis(self._port, secure=secure))
        self._sender = self._worker("sender", size)
        collect([self._sender], "up", seconds=30)
        self._receivers = [self._worker("receiver", index) for index in range(size)]
        collect(self._receivers, "up", seconds=90)
        for topic in ["own"] if part in FRAMEWORKS else ["all", "t8", "t1", "own"]:
            self._warm_up(topic)
        if part not in FRAMEWORKS:  # Zenoh sets up its shared memory at the first large message
            self._round("burst", "own", 20_000, 2 * size, seconds=30)
        if part == "socketio":  # lets the compiler of Node finish
            for _ in range(40):
                self._round("burst", "own", 100, 25 * size)
                self._round("burst", "all", 100, 25)

    def rate(self, topic: str, size: int, number: int) -> Values:
        """Send bursts."""
        if topic == "mesh":
            self._round("burst", topic, size, 1, seconds=30)  # opens the connections
        rounds = list[Round]()
        before, end = self._cpu(topic), now() + SLICE_SECONDS * 1e9
        while now() < end or not rounds:
            rounds.append(self._round("burst", topic, size, number))
        sent = number * (self._size if topic == "mesh" else 1)
        return {
            "messages/s": sent / median(each.seconds for each in rounds),
            "median µs": median(each.median_micros for each in rounds),
            "processor µs": (self._cpu(topic) - before) / 1000 / sent / len(rounds),
        }

    def steady(self, topic: str, rate: int, number: int) -> Values:
        """Send single messages, which no system can batch."""
        before = self._cpu(topic)
        result = self._round("paced", topic, 100, number, 1_000_000 // rate)
        micros = (self._cpu(topic) - before) / 1000 / number
        return {"processor µs": micros, "median µs": result.median_micros}

    def stream(self, topic: str) -> Values:
        """Send 5,000 messages per second after a short burst, which can make a system batch."""
        if topic == "named" and self.system != "seafoam":
            return {}
        number = 1500
        result = self._round("paced", topic, 100, number, 200)
        rate = number / result.seconds  # a sender that falls behind hides its delay
        return {"messages/s": rate, "median µs": result.median_micros, "p99 µs": result.p99_micros}

    def requests(self) -> Values:
        """Send one request at a time."""
        processes = [*self._servers, self._sender, self._receivers[0]]
        before = cpu(processes)
        self._sender.tell("rtt", "t1", int(SLICE_SECONDS * 1000))
        number, middle, p99 = collect([self._sender], "rtt")[self._sender]
        micros = (cpu(processes) - before) / 1000 / number
        return {"median µs": middle / 1000, "p99 µs": p99 / 1000, "processor µs": micros}

    def changes(self, concurrency: int) -> Values:
        """Replace subscriptions in a receiver that has 100,000, and wait for each new one."""
        if self.system != "seafoam":
            return {}
        process = self._receivers[2]
        process.tell("change", "own", concurrency)
        return {"changes/s": collect([process], "changed", seconds=60)[process][0]}

    def rest(self) -> Values:
        """Send nothing for one interval of Zenoh's keep-alives."""
        before, start = self._cpu("all"), now()
        time.sleep(2.5)
        share = (self._cpu("all") - before) / (now() - start) / (self._size + 1)
        return {"processor µs/s": share * 1e6, **footprint(self._receivers)}

    def newcomer(self) -> Values:
        """Start a process that sends one message."""
        index, first = next(self._newcomers), self._receivers[0]
        process = self._worker("newcomer", index)
        try:
            return {"ms": (collect([first], "hello", index)[first][0] - process.started) / 1e6}
        finally:
            process.kill()

    def victim(self) -> Values:
        """Kill the last receiver. Redis and plain sockets do not report lost members."""
        if self.system in ("redis", "sockets") or len(self._receivers) == 1:
            return {}
        first, killed = self._receivers[0], now()
        self._receivers.pop().kill()
        return {"ms": (collect([first], "gone", len(self._receivers))[first][0] - killed) / 1e6}

    def _worker(self, role: str, index: int) -> Process:
        secrets = [WORK] if self._secure else []
        command = [*self._kind, role, index, self._port, self._size, *secrets]
        return Process(
            f"{self.name}-{self._port + index}", command, variables=self._variables(index)
        )

    def _variables(self, index: int) -> dict[str, str]:
        variables = {
            "PYTHONPATH": str(self._build / "py" / "python"),
            "RIVALS_BUILD": str(self._build),
            "SEAFOAM_LIBRARY": str(self._build / "libseafoam.so"),
            "SEAFOAM_NAME": f"n{index}",
            "SEAFOAM_CLUSTER_NAME": f"bench{self._port}",
            "SEAFOAM_ARBITER": "none",  # in a container, groups need the setting
            "SEAFOAM_LISTEN_PORT": str(self._port + index),
        }
        seed_ip = "127.0.0.1"
        if self.name.endswith(APART):
            seed_ip = f"{NETWORK}.{self._size + 1}"
            variables["RIVALS_NETWORK"] = NETWORK
            variables["SEAFOAM_LISTEN_IP"] = f"{NETWORK}.{index + 1}"
            variables["SEAFOAM_INSECURE"] = "false" if self._secure else "true"
        if index != self._size:
            variables["SEAFOAM_INITIAL_HOSTS"] = f"{seed_ip}:{self._port + self._size}"
        if self._secure:
            variables["SEAFOAM_KEYS_FILE"] = str(WORK / "keys")
        return variables

    def _warm_up(self, topic: str) -> None:
        for _ in range(20):
            with suppress(MeasurementError):
                self._round("burst", topic, 100, self._size, seconds=0.5)
                return
        self._round("burst", topic, 100, self._size)

    def _receivers_of(self, topic: str) -> list[Process]:
        return self._receivers[: {"t1": 1, "stream": 1, "named": 1, "t8": 8}.get(topic)]

    def _cpu(self, topic: str) -> int:
        return cpu([*self._servers, self._sender, *self._receivers_of(topic)])

    def _round(
        self, command: str, topic: str, size: int, number: int, *more: int, seconds: float = 8.0
    ) -> Round:
        """Send once, and wait for all receivers."""
        turn = next(self._rounds)
        senders = self._receivers if topic == "mesh" else [self._sender]
        each = {"own": number // self._size, "mesh": number * (self._size - 1)}.get(topic, number)
        each += LEAD_IN if topic in ("stream", "named") else 0
        for sender in senders:
            sender.tell(command, topic, size, number, turn, *more)
        reports = collect(self._receivers_of(topic), "got", turn, seconds=seconds)
        counts, ends, medians, p99s = zip(*reports.values(), strict=True)
        start = min(words[0] for words in collect(senders, "sent", turn).values())
        if set(counts) != {each}:
            raise MeasurementError(f"receivers got {set(counts)} messages instead of {each}")
        return Round((max(ends) - start) / 1e9, median(medians) / 1000, median(p99s) / 1000)


class Row(NamedTuple):
    """A scenario, and the parts in which `--brief` runs it."""

    name: str
    measure: Callable[[Fleet], Values]
    brief: str = ""


def _phases(part: str, n: int) -> list[list[Row]]:
    """Return the rows. Those of one phase take turns; later phases change the fleets for good."""

    def rate(name: str, topic: str, size: int, number: int, brief: str = "") -> Row:
        return Row(name, lambda it: it.rate(topic, size, number), brief)

    if part in FRAMEWORKS:
        name = f"to a room in 1 of {n}, 200 per second"
        rows = [Row(name, lambda it: it.steady("own", 200, 400 // n * n), part)]
        if part == "socketio":
            name = f"io.emit to all {n}, 100 per second"
            rows.append(Row(name, lambda it: it.steady("all", 100, 200), part))
        return [rows]
    python = "asyncio blocking"
    stream = "to a subject, 5,000 per second"
    first = [
        rate("1 to 1, 100 B", "t1", 100, 20_000),
        rate("1 to 8, 100 B", "t8", 100, 5000),
        rate(f"1 to all {n}, 100 B", "all", 100, 1000, python),
        rate("1 to 1, 20 kB", "t1", 20_000, 500),
        rate("1 to 8, 20 kB", "t8", 20_000, 150),
        rate(f"1 to all {n}, 20 kB", "all", 20_000, 50, f"{python} go"),
        rate(f"1 of {n} wants it, 100 B", "own", 100, 100 * n, python),
        rate(f"1 of {n} wants it, 20 kB", "own", 20_000, 4 * n, python),
        Row("1 to 1, 500 per second", lambda it: it.steady("t1", 500, 100)),
        Row("1 to 8, 20 per second", lambda it: it.steady("t8", 20, 20)),
        Row(f"1 to all {n}, 100 per second", lambda it: it.steady("all", 100, 50), f"{python} go"),
        Row("request", Fleet.requests, f"{python} go"),
        Row(stream, partial(Fleet.stream, topic="stream"), python),
    ]
    if part in python.split():
        first.append(Row(f"{stream} [by name]", partial(Fleet.stream, topic="named"), python))
    last = [
        Row(f"subscriptions, {k} at a time", partial(Fleet.changes, concurrency=k))
        for k in (1, 100)
    ]
    return [
        first,
        [rate(f"all {n} send, 100 B", "mesh", 100, 20, "go")],
        [Row("a process at rest", Fleet.rest)],
        [Row("process start to first delivery", Fleet.newcomer, "blocking")],
        [Row("kill -9 until a peer is told", Fleet.victim, "asyncio")],
        last if part == "asyncio" else [],
    ]


def measure(table: Table, part: str, secure: bool, options: Namespace) -> None:
    """Run each row on all systems, one right after the other, in an order that rotates."""
    fleets = []
    for system in options.systems or SYSTEMS[part]:
        if system not in (*OURS, *SYSTEMS[part]):
            continue
        for name in [system, system + APART] if system in PEERS else [system]:
            with table.trying(f"start of {name}"):
                fleets.append(Fleet(part, name, secure, options.receivers))
    for phase in _phases(part, options.receivers):
        rows = [row for row in phase if any(text in row.name for text in options.only)]
        rows = [row for row in rows if not options.brief or part in row.brief.split()]
        if rows:
            time.sleep(1.5)  # the members of seafoam need a second to watch new neighbours
        for turn in range(options.turns):
            for row, fleet in itertools.product(rows, fleets):
                with table.trying(f"{fleet.name}, {row.name}"):
                    table.note(row.name, fleet.name, turn, row.measure(fleet))
            fleets = fleets[1:] + fleets[:1]
