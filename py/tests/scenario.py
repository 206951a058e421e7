"""One reader of the scenario list (testing/scenarios/README.md), for both kinds of cluster."""

# What the two kinds of cluster return is told apart by their drivers alone.
# ruff: noqa: ANN401

import asyncio
import json
import math
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from functools import cache
from inspect import isasyncgen, isgenerator
from tempfile import TemporaryDirectory
from typing import Any
from uuid import uuid4

import seafoam
from seafoam import blocking
from story_handler import AsyncHandler, StoryHandler, ThreadHandler
from support import TREE, until

from harness import store_directory

SCHEDULED = time.time()
"""The time of all occurrences of tasks."""

FORMAT = 2
LIST: dict[str, Any] = json.loads(
    (TREE / "testing" / "scenarios" / "scenarios.json").read_text("utf-8")
)
SCENARIOS: dict[str, dict[str, Any]] = {entry["name"]: entry for entry in LIST["scenarios"]}
CONTROLS: dict[str, dict[str, Any]] = {entry["name"]: entry for entry in LIST["controls"]}
DEADLINE = LIST["deadline_millis"] / 1000

Step = dict[str, Any]
LONGEST = 1024  # bytes of a payload that are written in full
EXACT = 2**53  # a double holds all lower numbers exactly

PAYLOAD = "payload"
PLAIN_CALLS: dict[str, list[str]] = {
    "broadcast": [PAYLOAD],
    "set_meta": [PAYLOAD],
    "send": ["target", PAYLOAD],
    "announce": ["subject", "key", PAYLOAD],
    "withdraw": ["subject", "key"],
    "watch_presence": ["subject"],
    "unwatch_presence": ["subject"],
    "set_weight": ["weight"],
    "share": ["keys"],
    "share_exclusively": ["keys"],
    "set_tags": ["tags"],
    "set_max_requests": ["members"],
    "set": ["key", "value"],
    "remove_node": ["target"],
    "forget": ["target"],
    "update_node_status": ["target", "status"],
}
"""Steps that only make the call of their name, and the fields that are its arguments."""


def digits(payload: bytes) -> str:
    """Return a payload as the list writes it."""
    return f"{len(payload)} bytes" if len(payload) > LONGEST else payload.hex() or "-"


def code_of(error: str) -> str:
    return error.partition(":")[0]


def names_of(nodes: Iterable[seafoam.Node]) -> list[str]:
    return [node.name for node in nodes]


def entry_of(entry: seafoam.PresenceEntry | seafoam.PresenceEvent) -> str:
    return f"{entry.key} {entry.subject} {entry.node.name} {digits(entry.value)}"


def hours_of(ttl: float | None) -> int:
    return math.ceil((ttl or 0) / 3600)


def info_line(info: seafoam.MapInfo) -> str:
    sizes = f"{info.entries} {info.bytes} {info.max_bytes} {len(info.copies)}"
    return f"{info.name} {sizes} {info.has_copy} {info.resets} {info.problem is not None}".lower()


def ending_of(event: seafoam.Event) -> str:
    """Return the end of a line: the headers, or the sender in `lagged`."""
    if isinstance(event, seafoam.LaggedEvent):
        return f" {event.sender.name}" if event.sender else ""
    pairs = sorted(getattr(event, "headers", {}).items())
    return " " * bool(pairs) + ",".join(f"{name}={value}" for name, value in pairs)


def line_of(event: seafoam.Event) -> str | None:
    """Return the event as the list writes it, or None for kinds that it leaves out.

    Work has a line for each key.
    """
    match event:
        case seafoam.StatusEvent(node=node, status=status, previous=previous):
            return f"status {node.name} {previous}>{status}"
        case seafoam.BroadcastEvent(origin=origin, bytes=data):
            return f"broadcast {origin.name} {digits(data)}"
        case seafoam.MessageEvent(sender=sender, bytes=data):
            return f"message {sender.name} {digits(data)}"
        case seafoam.RequestEvent(sender=sender, bytes=data):
            return f"request {sender.name} {digits(data)}"
        case seafoam.SubjectMessageEvent() | seafoam.SubjectRequestEvent():
            return f"{event.kind} {event.sender.name} {event.subject} {digits(event.bytes)}"
        case seafoam.PresenceEvent(joined=joined):
            return f"presence {entry_of(event)} {'joined' if joined else 'gone'}"
        case seafoam.AnswerEvent(node=node, bytes=data, error=error):
            return f"answer {node.name} {code_of(error) if error else digits(data)}"
        case seafoam.StateEvent(node=node, bytes=data):
            return f"state {node.name if node else '-'} {digits(data)}"
        case seafoam.WorkEvent(added=added, removed=removed):
            lines = [f"work {key} added" for key in added]
            return "\n".join(lines + [f"work {key} removed" for key in removed])
        case seafoam.MemberEvent(node=node, joined=joined):
            return f"member {node.name} {'joined' if joined else 'gone'}"
        case seafoam.NodeEvent(node=node):
            tags = ",".join(f"{name}={value}" for name, value in sorted(node.tags.items()))
            return f"node {node.name} {tags or '-'}"
        case seafoam.ConflictEvent(node=node):
            return f"conflict {node.name}"
        case seafoam.DatacenterEvent(number=number, lost=lost):
            return f"datacenter {number} {'lost' if lost else 'back'}"
        case seafoam.ValidityEvent(state=state, seen=seen, missing=missing):
            lists = f" {','.join(seen)} {','.join(missing)}" if str(state) == "invalid" else ""
            return f"validity {event.basis} {state} {event.needed}{lists}"
        case seafoam.LeaderEvent(leader=leader):
            return f"leader {leader.name if leader else '-'}"
        case seafoam.LaggedEvent(missed=missed):
            return f"lagged {missed}"
        case seafoam.ClosedEvent(error=None):
            return "closed"
        case seafoam.ClosedEvent(error=error):
            return f"closed {code_of(str(error))}"
        case _:
            return None


def topic_of(line: str) -> str:
    """Return whom a line is about: LAGGED sorts before all nodes, CLOSED behind them."""
    kind, _, rest = line.partition(" ")
    return {"lagged": "", "closed": "~"}.get(kind) or rest.partition(" ")[0]


def normalised(lines: Iterable[str]) -> list[str]:
    """Remove the lines that depend on timing, and group the others by topic."""
    held: dict[str, str] = {}
    kept: list[str] = []
    for line in lines:
        if line.startswith(("validity ", "leader ")):
            continue
        if not line.startswith("status "):
            kept.append(line)
            continue
        _, topic, change = line.split(" ")
        previous, _, now = change.partition(">")
        before = held.pop(topic, previous) if previous == "suspected" else previous
        if now == "suspected":
            held[topic] = before
        elif now != before:
            kept.append(f"status {topic} {before}>{now}")
    return sorted(kept, key=topic_of)


def seconds_of(step: Step) -> float:
    """Return how long a call may wait."""
    return float(step.get("within_millis", DEADLINE * 1000) / 1000)


@cache
def filled(length: int) -> bytes:
    """Return a payload for all runs: it takes long to make one of 64 MiB."""
    return b"x" * length


def headers_of(step: Step) -> dict[str, Any]:
    return {"headers": step["headers"]} if "headers" in step else {}


def payload_of(step: Step) -> str | bytes:
    """Return what a step sends."""
    if "text" in step:
        return str(step["text"])
    return bytes.fromhex(step["hex"]) if "hex" in step else filled(step["fill"])


class Driver(ABC):
    """How the steps are made with one kind of cluster."""

    @abstractmethod
    def start(self, config: dict[str, Any]) -> Any:
        """Start a node."""

    @abstractmethod
    def call(self, call: Callable[..., Any], *given: Any, **named: Any) -> Any:
        """Make a call of a cluster or a group, and wait for its result, or for all answers."""

    @abstractmethod
    def begin(self, call: Callable[..., Any], *given: Any, **named: Any) -> Future[Any]:
        """Begin a call without waiting for it."""

    @abstractmethod
    def next(self, events: Any, seconds: float) -> seafoam.Event | None:
        """Return the next event; None where none came in time or none will come."""

    @abstractmethod
    def lead(self, cluster: Any, job: str, seconds: float) -> Any:
        """Wait for a tenure of a job, and keep it."""

    @abstractmethod
    def run_block(self, locking: Any, *, loses: bool) -> Any:
        """Return whether the block of a lock holds it. This is a call for `begin`."""

    @abstractmethod
    def watch(self, shared: Any, prefix: str) -> Callable[[], Any]:
        """Return a function that waits for the next event of a map."""

    @abstractmethod
    def serve(self, group: Any) -> StoryHandler:
        """Serve a group in the background."""

    @abstractmethod
    def begin_cancellable(self, group: Any, *given: Any) -> Callable[[], object]:
        """Begin a request, and return the function that cancels it."""

    @abstractmethod
    def next_part(self, parts: Any) -> bytes | None:
        """Return the next part of a response, or None at its end."""

    @abstractmethod
    def close_parts(self, parts: Any) -> None:
        """Cancel the request of a stream."""

    @abstractmethod
    def end(self) -> None:
        """Release what the driver itself holds."""


class Blocking(Driver):
    """Steps as a program with threads makes them."""

    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor()

    def start(self, config: dict[str, Any]) -> blocking.Cluster:
        return blocking.Cluster.start(**config)

    def call(self, call: Callable[..., Any], *given: Any, **named: Any) -> Any:
        result = call(*given, **named)
        return list(result) if isgenerator(result) else result

    def begin(self, call: Callable[..., Any], *given: Any, **named: Any) -> Future[Any]:
        return self._threads.submit(self.call, call, *given, **named)

    def next(self, events: blocking.Events, seconds: float) -> seafoam.Event | None:
        return events.next(seconds)

    def lead(self, cluster: blocking.Cluster, job: str, seconds: float) -> blocking.Tenure:
        with cluster.leadership(job=job, timeout=seconds, resign=False) as tenure:
            return tenure

    def run_block(self, locking: blocking.Locking, *, loses: bool) -> bool:
        with locking as lock:
            if loses:
                lock.extend(at_most=0.05)
                lock.wait_lost()
            return lock.held()

    def watch(self, shared: blocking.Map, prefix: str) -> Callable[[], Any]:
        return shared.watch(prefix, timeout=DEADLINE).__next__

    def serve(self, group: blocking.Group) -> StoryHandler:
        handler = ThreadHandler()
        handler.serving = self.begin(group.serve, any_request=handler.handle)
        return handler

    def begin_cancellable(self, group: blocking.Group, *given: Any) -> Callable[[], object]:
        # Only Ctrl-C cancels a blocking request, and only on the main thread. It makes this call.
        return group._native.request(given[0], None, *given[1:], None).give_up

    def next_part(self, parts: blocking.Parts) -> bytes | None:
        return next(parts, None)

    def close_parts(self, parts: blocking.Parts) -> None:
        parts.close()

    def end(self) -> None:
        self._threads.shutdown()


class Asyncio(Driver):
    """Steps as a program with an event loop makes them."""

    def __init__(
        self, new_loop: Callable[[], asyncio.AbstractEventLoop] = asyncio.new_event_loop
    ) -> None:
        self._loop = new_loop()
        self._thread = threading.Thread(target=self._loop.run_forever)
        self._thread.start()

    def start(self, config: dict[str, Any]) -> Any:
        return self.call(seafoam.Cluster.start, **config)

    def call(self, call: Callable[..., Any], *given: Any, **named: Any) -> Any:
        return self.begin(call, *given, **named).result(2 * DEADLINE)

    def begin(self, call: Callable[..., Any], *given: Any, **named: Any) -> Future[Any]:
        async def made() -> Any:
            result = call(*given, **named)
            if isasyncgen(result):
                return [event async for event in result]
            return await result if asyncio.iscoroutine(result) else result

        return asyncio.run_coroutine_threadsafe(made(), self._loop)

    def next(self, events: seafoam.Events, seconds: float) -> seafoam.Event | None:
        async def one() -> seafoam.Event | None:
            try:
                # With a timeout of 0, it would not take an event that is there.
                return await asyncio.wait_for(events.__anext__(), max(seconds, 0.001))
            except TimeoutError, StopAsyncIteration:
                return None

        event: seafoam.Event | None = self.call(one)
        return event

    def lead(self, cluster: seafoam.Cluster, job: str, seconds: float) -> Any:
        async def enter() -> seafoam.Tenure:
            async with cluster.leadership(job=job, resign=False) as tenure:
                return tenure

        async def limited() -> seafoam.Tenure:
            try:
                return await asyncio.wait_for(enter(), seconds)
            except TimeoutError:
                raise seafoam.SeafoamTimeoutError("the tenure did not come") from None

        return self.call(limited)

    async def run_block(self, locking: seafoam.Locking, *, loses: bool) -> bool:
        async with locking as lock:
            if loses:
                await lock.extend(at_most=0.05)
                await asyncio.Event().wait()
            return lock.held()

    def watch(self, shared: seafoam.Map, prefix: str) -> Callable[[], Any]:
        events = shared.watch(prefix)
        return lambda: self.call(events.__anext__)

    def serve(self, group: seafoam.Group) -> StoryHandler:
        handler = AsyncHandler(self._loop)
        handler.serving = self.begin(group.serve, any_request=handler.handle)
        return handler

    def begin_cancellable(self, group: seafoam.Group, *given: Any) -> Callable[[], object]:
        return self.begin(group.request, *given).cancel

    def next_part(self, parts: seafoam.Parts) -> bytes | None:
        async def read() -> bytes | None:
            return await anext(parts, None)

        part: bytes | None = self.call(read)
        return part

    def close_parts(self, parts: seafoam.Parts) -> None:
        self.call(parts.aclose)

    def end(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()


class Stream:
    """One subscription, what was read of it, and how far the steps have looked."""

    def __init__(self, driver: Driver, events: Any) -> None:
        self._driver = driver
        self._events = events
        self._seen: dict[str, int] = {}
        self.lines: list[str] = []
        self.asked = 0
        """Id of the last event that the program can answer."""

    def read(self, seconds: float) -> bool:
        """Take one event in; False where there was none."""
        event = self._driver.next(self._events, seconds)
        if event is None:
            return False
        self.asked = getattr(event, "id", self.asked)
        line = line_of(event)
        line = line and line + ending_of(event)
        if line is not None:
            self.lines += line.split("\n")
        return True

    def until(self, done: Callable[[], bool]) -> bool:
        """Read until something holds."""
        deadline = time.monotonic() + DEADLINE
        while not done():
            left = deadline - time.monotonic()
            if left <= 0 or not self.read(left):
                return done()
        return True

    def find(self, line: str) -> None:
        """Wait for a line behind the last one that was found about the same topic."""
        topic = topic_of(line)
        begin = self._seen.get(topic, 0)

        def found() -> bool:
            return line in self.lines[begin:]

        assert self.until(found), f"{line!r} did not come; seen: {self.lines}"
        self._seen[topic] = self.lines.index(line, begin) + 1


class Answers(Stream):
    """The answers to a question, which are read when all of them are there."""

    def read(self, seconds: float) -> bool:
        """Take all answers in; False if that is done."""
        if self.lines:
            return False
        answers = self._events.result(max(seconds, DEADLINE))
        self.lines = [*(f"{line_of(it)}{ending_of(it)}" for it in answers), "closed"]
        return True


class Run:
    """One scenario, from its first step to the comparison."""

    def __init__(self, scenario: dict[str, Any], driver: Driver) -> None:
        self.scenario = scenario
        self.driver = driver
        self.group = f"{scenario['name']}-{uuid4()}"
        self.clusters: dict[str, Any] = {}
        self.addresses: dict[str, str] = {}
        self.streams: dict[str, Stream] = {}
        self.groups: dict[str, Any] = {}
        self.requests: dict[str, Future[bytes]] = {}
        self.parts: dict[str, Future[Any]] = {}
        self.cancellers: dict[str, Callable[[], object]] = {}
        self.handlers: dict[str, StoryHandler] = {}
        self.tenures: dict[str, Any] = {}
        self.numbers: dict[str, int] = {}
        self.maps: dict[str, Any] = {}
        self.watches: dict[str, Callable[[], Any]] = {}
        self.disks = ExitStack()

    def all(self) -> None:
        """Make every step, then compare."""
        try:
            for number, step in enumerate(self.scenario["steps"], start=1):
                try:
                    self.step(step)
                except AssertionError as error:
                    raise AssertionError(f"step {number} {step}: {error}") from None
            for name, lines in self.scenario["expect"].items():
                self.compare(name, lines)
        finally:
            for cluster in self.clusters.values():
                self.driver.call(cluster.abort)
            self.disks.close()
        for handler in self.handlers.values():
            handler.serving.result(DEADLINE)
        for name, stream in self.streams.items():
            while stream.read(DEADLINE):
                pass
            closed = [line.startswith("closed") for line in stream.lines]
            assert closed.index(True) == len(closed) - 1, f"{name} ended wrongly: {stream.lines}"
        for names in self.scenario.get("same", []):
            first, *others = [self.streams[name].lines for name in names]
            assert all(other == first for other in others), f"{names} differ: {first} {others}"

    def compare(self, name: str, lines: list[str]) -> None:
        stream = self.streams[name]
        stream.until(lambda: len(normalised(stream.lines)) >= len(lines))
        while stream.read(0):
            pass
        assert normalised(stream.lines) == normalised(lines), (name, stream.lines)

    def step(self, step: Step) -> None:
        """Make one step; where it names an error, exactly that one must come."""
        make = self.call_plain if step["do"] in PLAIN_CALLS else getattr(self, f"do_{step['do']}")
        failure = None
        try:
            make(step)
        except seafoam.SeafoamError as error:
            failure = error
        if failure is None:
            assert "error" not in step, "did not fail"
            return
        assert str(failure.code) == step.get("error"), f"failed with {failure}"
        said = f"{failure.message} [gone {failure.is_member_gone:d}]"
        said += f" [code {failure.application_code or 0}]"
        missing = [text for text in step.get("says", []) if text not in said]
        assert not missing, f"{said!r} does not say {missing}"

    def do_start(self, step: Step) -> None:
        node = step["node"]
        config = {
            "name": node,
            "cluster_name": self.group,
            "listen_port": "0",
            "multicast_enabled": "false",
            "arbiter": "none",
            "store_dir": store_directory(),
            "initial_hosts": ",".join(self.addresses[seed] for seed in step.get("join", [])),
            **self.scenario.get("config", {}),
            **self.scenario["nodes"][node],
            **step.get("config", {}),
        }
        if step.get("disk"):
            config["state_dir"] = self.disks.enter_context(TemporaryDirectory())
        cluster = self.driver.start(config)
        self.clusters[node] = cluster
        self.addresses[node] = cluster.local_node().address
        self.open(node, node, initial=True)

    def open(self, node: str, name: str, **options: Any) -> None:
        events = self.driver.call(self.clusters[node].events, **options)
        self.streams[name] = Stream(self.driver, events)

    def do_subscribe(self, step: Step) -> None:
        options = {key: step[key] for key in ("kinds", "capacity", "initial") if key in step}
        self.open(step["node"], step["as"], **options)

    def do_await(self, step: Step) -> None:
        self.streams[step["on"]].find(step["line"])

    def do_ready(self, step: Step) -> None:
        quorum = {"valid": step["valid"]} if "valid" in step else {}
        self.made(step, "ready", step.get("members"), timeout=seconds_of(step), **quorum)

    def do_healthy(self, step: Step) -> None:
        assert names_of(self.made(step, "healthy_nodes")) == step["names"]

    def do_receipt(self, step: Step) -> None:
        receipt = self.made(step, "broadcast_with_receipt", payload_of(step), seconds_of(step))
        assert names_of(receipt.confirmed) == step["names"]
        assert names_of(receipt.missing) == step.get("missing", [])
        assert receipt.is_complete == (not receipt.missing)
        assert receipt.label.startswith(f"{self.addresses[step['node']]}:")

    def do_join(self, step: Step) -> None:
        addresses = [self.addresses[label] for label in step.get("join", [])]
        addresses += [step["address"]] if "address" in step else []
        joined = self.made(step, "join", addresses, timeout=DEADLINE)
        assert names_of(joined.members) == step["names"]
        failures = [(it.address, str(it.reason), bool(it.message)) for it in joined.failures]
        assert failures == ([(step["address"], step["reason"], True)] if "reason" in step else [])

    def do_owners(self, step: Step) -> None:
        key, tags = payload_of(step), step.get("tags")
        owners = self.made(step, "owners", key, step["members"], tags=tags)
        assert names_of(owners) == step["names"]
        owner = self.made(step, "owner", key, tags=tags)
        assert ([owner.name] if owner else []) == step["names"][:1]

    def do_meta(self, step: Step) -> None:
        payload = payload_of(step)
        expected = payload.encode() if isinstance(payload, str) else payload
        assert self.made(step, "node", step["target"]).meta == expected

    def do_is_valid(self, step: Step) -> None:
        assert self.made(step, "is_valid") == step["valid"]
        assert (str(self.made(step, "validity").state) == "valid") == step["valid"]

    def do_leader(self, step: Step) -> None:
        leader, lease = self.made(step, "leader"), self.made(step, "lease")
        assert (leader and leader.name) == step["target"]
        leads = step["node"] == step["target"]
        assert (self.made(step, "is_leader"), lease is not None) == (leads, leads)
        if lease is not None:
            self.check_number(step, lease.term)

    def do_transfer(self, step: Step) -> None:
        self.made(step, "transfer_leadership", step["target"])

    def do_set_lighthouses(self, step: Step) -> None:
        def has_list(cluster: Any) -> bool:
            try:
                cluster.set_lighthouses(step["value"].split(","))
            except seafoam.SeafoamError as error:
                if str(error.code) not in {"not_leader", "busy"}:
                    raise
            return bool(cluster.get("lighthouses") == step["value"])

        clusters = [self.clusters[name] for name in step["names"]]
        assert until(lambda: sum(map(has_list, clusters)) == len(clusters)), "the list did not come"

    def do_join_group(self, step: Step) -> None:
        options = {key: step[key] for key in ("shares_state", "reads", "weight") if key in step}
        group = self.made(step, "group", step["group"], **options)
        self.groups[step["as"]] = group
        self.streams[step["as"]] = Stream(self.driver, group.events())

    def do_publish(self, step: Step) -> None:
        limit = {"timeout": seconds_of(step)} if "within_millis" in step else {}
        receipt = self.made(
            step,
            "publish",
            payload_of(step),
            to=step.get("to"),
            subject=step.get("subject"),
            **limit,
        )
        assert names_of(receipt.missing) == step.get("missing", [])

    def do_post(self, step: Step) -> None:
        self.made(step, "post", payload_of(step), to=step.get("to"), subject=step.get("subject"))

    def do_subscribe_subject(self, step: Step) -> None:
        self.made(step, "subscribe", step["subject"])

    def do_unsubscribe_subject(self, step: Step) -> None:
        self.made(step, "unsubscribe", step["subject"])

    def do_presence(self, step: Step) -> None:
        entries = self.made(step, "presence", step["subject"])
        assert list(map(entry_of, entries)) == step.get("entries", [])

    def do_owner(self, step: Step) -> None:
        owner = self.made(step, "owner", step["key"])
        assert (owner and owner.name) == step.get("target")

    def do_group_owners(self, step: Step) -> None:
        order = {"nearest_first": step.get("nearest_first", False)}
        owners = self.made(step, "owners", step["key"], step["members"], **order)
        assert names_of(owners) == step["names"]

    def do_request(self, step: Step) -> None:
        group = self.groups[step["on"]]
        call = getattr(
            group, "request" + "_subject" * ("subject" in step) + "_event" * ("headers" in step)
        )
        given = (step.get("subject", step.get("target")), payload_of(step), seconds_of(step))
        if {"do": "cancel", "on": step["as"]} in self.scenario["steps"]:
            self.cancellers[step["as"]] = self.driver.begin_cancellable(group, *given)
        else:
            self.requests[step["as"]] = self.driver.begin(call, *given, **headers_of(step))

    def do_stream(self, step: Step) -> None:
        given = (step["target"], payload_of(step), seconds_of(step))
        call = self.groups[step["on"]].stream
        begun = self.parts[step["as"]] = self.driver.begin(call, *given, **headers_of(step))
        begun.exception(DEADLINE)  # the step `parts` reports it
        self.cancellers[step["as"]] = lambda: self.driver.close_parts(begun.result())

    def do_parts(self, step: Step) -> None:
        parts = self.parts[step["on"]].result()
        for entry in step.get("entries", []):
            try:
                part = self.driver.next_part(parts)
            except seafoam.SeafoamError as error:
                raise AssertionError(f"{error} came in place of {entry}") from error
            assert ("end" if part is None else digits(part)) == entry, part
        if "error" in step:
            self.driver.next_part(parts)

    def do_cancel(self, step: Step) -> None:
        self.cancellers[step["on"]]()

    def do_serve(self, step: Step) -> None:
        del self.streams[step["on"]]
        self.handlers[step["on"]] = self.driver.serve(self.groups[step["on"]])

    def do_handler(self, step: Step) -> None:
        states, payload = self.handlers[step["on"]].states, step["text"].encode()
        has_state = until(lambda: states.get(payload, "none") == step["value"])
        assert has_state, f"the state did not come: {states}"

    def do_release(self, step: Step) -> None:
        self.handlers[step["on"]].release()

    def do_answer(self, step: Step) -> None:
        answer = self.requests[step["on"]].result(2 * DEADLINE)
        is_event = isinstance(answer, seafoam.AnswerEvent)
        text = answer.bytes.decode() + ending_of(answer) if is_event else answer.decode()
        assert text == step["text"]

    def do_ask(self, step: Step) -> None:
        given = (payload_of(step), seconds_of(step))
        answers = self.driver.begin(
            self.groups[step["on"]].ask, *given, subject=step.get("subject"), **headers_of(step)
        )
        self.streams[step["as"]] = Answers(self.driver, answers)

    def do_reply(self, step: Step) -> None:
        self.made(step, "reply", self.streams[step["on"]].asked, payload_of(step))

    def do_set_state_interval(self, step: Step) -> None:
        self.made(step, "set_state_interval", seconds_of(step))

    def do_refuse(self, step: Step) -> None:
        self.made(step, "refuse", self.streams[step["on"]].asked, step["text"])

    def do_token(self, step: Step) -> None:
        token = self.made(step, "token", step["key"])
        assert (token is not None) == step["held"], f"the token is {token}"
        if token is not None:
            assert token == self.made(step, "fence", step["key"]) // 2048
            self.check_number(step, token)

    def do_lead(self, step: Step) -> None:
        tenure = self.driver.lead(self.clusters[step["node"]], step["job"], seconds_of(step))
        self.tenures[step["as"]] = tenure
        self.check_number(step, tenure.term)

    def do_leads(self, step: Step) -> None:
        assert self.made(step, "is_leader", job=step["job"]) == step["held"]
        assert (self.made(step, "lease", job=step["job"]) is not None) == step["held"]

    def do_step_down(self, step: Step) -> None:
        self.driver.call(self.tenures[step["on"]].resign)

    def do_claim(self, step: Step) -> None:
        options: dict[str, object] = {"timeout": DEADLINE}
        if step.get("remember_forever"):
            options["remember"] = "forever"
        elif "remember_millis" in step:
            options["remember"] = step["remember_millis"] / 1000
        self.contend(step, **options)

    def do_run_task(self, step: Step) -> None:
        self.contend(step, SCHEDULED, id, grace=86_400)

    def do_try_lock(self, step: Step) -> None:
        for lock in self.contend(step, at_least=3600, timeout=DEADLINE):
            self.driver.call(lock.release)

    def do_lock(self, step: Step) -> None:
        self.run_blocks(step, loses=False, lease=60, at_least=0.02, timeout=seconds_of(step))

    def do_lose_lock(self, step: Step) -> None:
        self.run_blocks(step, loses=True, at_most=3600)

    def do_lose_try_lock(self, step: Step) -> None:
        (name,) = step["names"]
        try_lock = self.clusters[name].try_lock
        lock = self.driver.call(try_lock, step["key"], at_most=3600, timeout=DEADLINE)
        assert lock
        self.driver.begin(self.driver.run_block, lock, loses=True).result(2 * DEADLINE)

    def run_blocks(self, step: Step, *, loses: bool, **options: float) -> None:
        blocks = [self.clusters[name].lock(step["key"], **options) for name in step["names"]]
        begun = [self.driver.begin(self.driver.run_block, block, loses=loses) for block in blocks]
        assert sum(call.result(2 * DEADLINE) for call in begun) == step["winners"]

    def do_find_task(self, step: Step) -> None:
        found = [
            task
            for name in step["names"]
            for task in self.driver.call(self.clusters[name].tasks)
            if (task.name, task.last_failure_millis) == (step["key"], None)
            and (task.last_run.outcome, task.last_run.attempt) == ("done", 1)
            and task.last_run.scheduled_millis == task.last_success_millis
        ]
        assert len(found) == step["winners"]

    def contend(self, step: Step, *given: object, **options: object) -> list[Any]:
        """Make the call of a step on all its nodes concurrently, and return the results."""
        calls = [getattr(self.clusters[name], step["do"]) for name in step["names"]]
        begun = [self.driver.begin(call, step["key"], *given, **options) for call in calls]
        won = [call.result(2 * DEADLINE) for call in begun]
        assert sum(map(bool, won)) == step["winners"], f"the results are {won}"
        return won

    def check_number(self, step: Step, number: int) -> None:
        """Check a token or a term, and keep it for later steps."""
        least = self.numbers[step["above"]] if "above" in step else 0
        assert least < number < EXACT, f"{number} is not between {least} and 2**53"
        if "as" in step:
            self.numbers[step["as"]] = number

    def do_open_map(self, step: Step) -> None:
        options = {key: step[key] for key in ("max_bytes", "evict", "copy") if key in step}
        self.maps[step["as"]] = self.made(step, "map", step["map"], timeout=DEADLINE, **options)
        self.driver.call(self.maps[step["as"]].ready, DEADLINE)

    def do_maps(self, step: Step) -> None:
        infos = self.clusters[step["node"]].maps
        assert until(lambda: list(map(info_line, infos())) == step["entries"]), infos()

    def do_map_set(self, step: Step) -> None:
        version = self.call_map(step, payload_of(step))
        self.check_lines(step, {} if version is None else {"written": version})

    def do_map_touch(self, step: Step) -> None:
        version = self.call_map(step) if "ttl_millis" in step else self.call_map(step, None)
        self.check_lines(step, {} if version is None else {"written": version})

    def do_map_add(self, step: Step) -> None:
        counter = self.call_map(step, step["amount"])
        self.check_lines(step, {f"{counter.value} {hours_of(counter.ttl)}": counter.version})

    def do_map_entries(self, step: Step) -> None:
        found = self.call_map(step)
        versions = {
            f"{entry.key} {digits(entry.value)} {hours_of(entry.ttl)}": entry.version
            for entry in (found if isinstance(found, list) else [found])
            if entry is not None
        }
        self.check_lines(step, versions)

    do_map_get = do_map_scan = do_map_peek = do_map_delete = do_map_entries

    def do_map_watch(self, step: Step) -> None:
        if step["on"] not in self.watches:
            self.watches[step["on"]] = self.driver.watch(self.maps[step["on"]], step["key"])
        for line in step["entries"]:
            event = self.watches[step["on"]]()
            entry = f" {event.entry.key} {digits(event.entry.value)}" if event.entry else ""
            assert f"{event.kind}{entry}" == line, event

    def call_map(self, step: Step, *given: object) -> Any:
        options = {"ttl": step["ttl_millis"] / 1000} if "ttl_millis" in step else {}
        if "if_version" in step:
            options["if_version"] = self.numbers.get(step["if_version"], 0)
        call = getattr(self.maps[step["on"]], step["do"].removeprefix("map_"))
        return self.driver.call(call, step["key"], *given, **options)

    def check_lines(self, step: Step, versions: dict[str, int]) -> None:
        """Check the lines of a result, and the version of each."""
        assert list(versions) == step.get("entries", []), f"the result is {versions}"
        for version in versions.values():
            self.check_number(step, version)

    def do_leave_group(self, step: Step) -> None:
        self.made(step, "leave")

    def do_leave(self, step: Step) -> None:
        self.made(step, "leave", timeout=DEADLINE)

    def do_add_node(self, step: Step) -> None:
        self.made(step, "add_node", step.get("address") or self.addresses[step["target"]])

    def do_ping_node(self, step: Step) -> None:
        assert self.made(step, "ping_node", step["target"]) >= 0

    def call_plain(self, step: Step) -> None:
        fields = PLAIN_CALLS[step["do"]]
        self.made(
            step, step["do"], *(payload_of(step) if it == PAYLOAD else step[it] for it in fields)
        )

    def do_close(self, step: Step) -> None:
        self.made(step, "abort")

    def do_flush(self, step: Step) -> None:
        self.made(step, "close")

    def do_call(self, step: Step) -> None:
        self.made(step, step["call"])

    def made(self, step: Step, name: str, *given: Any, **named: Any) -> Any:
        """Make a call of the step's group or cluster."""
        on = self.groups[step["on"]] if "on" in step else self.clusters[step["node"]]
        return self.driver.call(getattr(on, name), *given, **named, **headers_of(step))
