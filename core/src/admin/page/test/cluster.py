"""The state of a cluster that does not exist, and stories of what happens to it."""

import base64
import queue
import random
import threading
import time
from collections.abc import Callable
from typing import Any

Json = dict[str, Any]
NO_DATACENTER = 255
VOTERS = 3
ROLES = ("api", "worker", "cache", "db")
DAY_MS = 86_400_000


class UnknownNodeError(Exception):
    """No member has this name."""


def now_ms() -> int:
    """Return the wall clock."""
    return int(time.time() * 1000)


def about(node: Json) -> Json:
    """Return the process of a member. A third of them is upgraded already."""
    number = int(node["ip"].rpartition(".")[2])
    return {
        "program": "shop 2.15" if number % 3 == 0 else "shop 2.14",
        "language": "python 3.12",
        "version": "0.1.0",
        "host": f"host-{number}",
        "pid": 4000 + number,
        "started_millis": node["generation"],
    }


class Cluster:
    """Members, leader and quorum, as one node sees them."""

    def __init__(self, size: int, datacenters: int) -> None:
        """Create healthy members. The first three vote, and the second one leads."""
        self.random = random.Random(size)
        self.lock = threading.RLock()
        self.subscribers: list[queue.Queue[Json | None]] = []
        self.reasons: dict[str, Json] = {}
        self.links: dict[str, str] = {}
        self.stuck: dict[str, list[str]] = {}
        self.name = "shop"
        self.is_closed = False
        self.broadcasts = 0
        self.nodes = {node["name"]: node for node in self._create(size, datacenters)}
        self.local = next(iter(self.nodes))
        self.voters = [name for name, node in self.nodes.items() if node["is_lighthouse"]]
        self.leader_name: str | None = self.voters[min(1, size - 1)]
        self.term = (now_ms() - 2 * 3_600_000) * 16
        self.nodes[self.leader_name]["rank"] = "leader"
        self.validity = self._count("valid")

    def _create(self, size: int, datacenters: int) -> list[Json]:
        counts: dict[str, int] = {}
        nodes = []
        for index in range(size):
            kind = "db" if index < VOTERS else ROLES[index % 3]
            counts[kind] = counts.get(kind, 0) + 1
            datacenter = index % datacenters + 1 if datacenters else NO_DATACENTER
            ip = f"10.{datacenter % 255}.{index // 200}.{index % 200 + 10}"
            nodes.append(
                {
                    "name": f"{kind}-{counts[kind]}",
                    "address": f"{ip}:9999",
                    "ip": ip,
                    "port": 9999,
                    "status": "alive",
                    "rank": "lighthouse" if index < VOTERS else "normal",
                    "is_lighthouse": index < VOTERS,
                    "datacenter": datacenter,
                    "generation": now_ms() - 3 * DAY_MS - index * 60_000,
                    "incarnation": 0,
                    "ping_millis": round(self.random.uniform(0.2, 2.5), 2),
                    "age_millis": self.random.randrange(1500),
                    "timestamp_millis": now_ms(),
                    "emit_counter": 0,
                    "status_source": f"{kind}-{counts[kind]}",
                    "tags": {"role": kind, "zone": f"eu-{index // 3 % 4 + 1}"},
                }
            )
        return nodes

    def _count(self, state: str, missing: tuple[str, ...] = ()) -> Json:
        seen = [name for name in self.voters if name not in missing]
        needed = len(self.voters) // 2 + 1
        return {
            "state": state,
            "basis": "listed",
            "seen": seen,
            "needed": needed,
            "missing": list(missing),
        }

    def member(self, name: str) -> Json:
        """Return a member by its name or address."""
        for node in self.nodes.values():
            if name in (node["name"], node["address"]):
                return node
        raise UnknownNodeError(name)

    def members(self) -> Json:
        """Answer GET /members."""
        with self.lock:
            nodes = sorted(self.nodes.values(), key=lambda node: str(node["name"]))
            members = [{**node, "about": about(node)} for node in nodes]
            groups = {"chat": [node["name"] for node in members if node["status"] == "alive"][:3]}
            return {
                "local": self.local,
                "members": members,
                "links": dict(self.links),
                "groups": groups,
                "stuck_groups": dict(self.stuck),
            }

    def health(self) -> Json:
        """Answer GET /status with samples of findings. Only a real endpoint has all rules."""
        with self.lock:
            dead = [name for name, node in self.nodes.items() if node["status"] == "dead"]
            found = [
                ("groups", "warning", f"{name} does not read from a group", "")
                for name in self.stuck
            ]
        if len(dead) > 1:
            found.insert(
                0, ("dead", "problem", f"{len(dead)} members are dead", ", ".join(dead[:5]))
            )
        elif dead:
            found.insert(0, ("dead", "problem", f"{dead[0]} is dead", ""))
        found = found or [("healthy", "ok", f"All {len(self.nodes)} members are healthy", "")]
        fields = ("check", "state", "title", "detail")
        return {"headlines": [dict(zip(fields, row, strict=True)) for row in found]}

    def leader(self) -> Json:
        """Answer GET /leader."""
        leads = self.leader_name == self.local
        lease = {"term": self.term, "remaining_millis": 2400, "term_quality": "durable"}
        node = self.nodes[self.leader_name] if self.leader_name else None
        return {
            "leader": node,
            "since": self.term // 16 if node else None,
            "is_leader": leads,
            "lease": lease if leads else None,
        }

    def quorum(self) -> Json:
        """Answer GET /quorum."""
        return {"is_valid": self.validity["state"] == "valid", **self.validity}

    def config(self) -> Json:
        """Answer GET /config."""
        return {"name": self.local, "cluster_name": self.name, "max_broadcast_bytes": "256"}

    def keys(self) -> list[Json]:
        """Answer GET /keys."""
        return [{"id": "d2a5", "seals": True}, {"id": "71fe", "seals": False}]

    def why(self, member: Json) -> Json | None:
        """Return why a member is suspected or dead, with times that grow."""
        reason = self.reasons.get(member["name"])
        if reason is None or member["status"] not in ("suspected", "dead"):
            return None
        passed = now_ms() - reason["at"]
        times = ("since_millis", "suspected_millis", "heard_millis")
        return {
            **{key: value for key, value in reason.items() if key != "at"},
            **{key: max(0, reason[key] + passed) for key in times},
            "witness_millis": [millis + passed for millis in reason["witness_millis"]],
        }

    def subscribe(self) -> queue.Queue[Json | None]:
        """Return a queue that begins with the present state, as `?initial=true` does."""
        events: queue.Queue[Json | None] = queue.Queue()
        with self.lock:
            for node in self.nodes.values():
                events.put(self._status(node, "unknown"))
            events.put(self._leader_event())
            events.put({"kind": "validity", "validity": self.validity})
            self.subscribers.append(events)
        return events

    def unsubscribe(self, events: queue.Queue[Json | None]) -> None:
        """Forget a queue."""
        with self.lock:
            if events in self.subscribers:
                self.subscribers.remove(events)

    def emit(self, event: Json | None) -> None:
        """Send an event to every page. None ends their streams."""
        with self.lock:
            for events in self.subscribers:
                events.put(event)

    def _status(self, node: Json, previous: str) -> Json:
        changed = {"node": dict(node), "status": node["status"], "previous": previous}
        return {"kind": "status", **changed, "source": node["status_source"]}

    def _leader_event(self) -> Json:
        node = self.nodes[self.leader_name] if self.leader_name else None
        return {"kind": "leader", "leader": node, "term": self.term, "scope": None}

    def set_status(self, name: str, status: str, hint: str = "gone", ago_ms: int = 0) -> None:
        """Change a member's status, as if other members had found it."""
        with self.lock:
            node = self.member(name)
            previous, node["status"] = node["status"], status
            others = [each for each in self.nodes if each != name][:6]
            witnesses = others[1:4]
            node["status_source"] = others[0] if others else name
            node["age_millis"] = ago_ms + 2600
            if status in ("suspected", "dead"):
                node["ping_millis"] = -2
                self.reasons[name] = {
                    "at": now_ms(),
                    "since_millis": ago_ms,
                    "source": node["status_source"],
                    "witnesses": witnesses,
                    "own_ping_failed": True,
                    "own_health": 0,
                    "accuser": node["status_source"],
                    "suspected_millis": ago_ms + (0 if status == "suspected" else 1300),
                    "heard_millis": ago_ms + 2600,
                    "witness_hints": [hint for _ in witnesses],
                    "witness_millis": [ago_ms + 900 - 200 * i for i in range(len(witnesses))],
                    "own_hint": hint,
                    "helpers_failed": others[4:6],
                    "helpers_silent": [],
                    "stuck_groups": [],
                }
            else:
                node["ping_millis"] = 0.42
                node["age_millis"] = 20
            self.emit(self._status(node, previous))

    def elect(self, name: str | None) -> None:
        """Let another member lead, or nobody."""
        with self.lock:
            if self.leader_name:
                old = self.nodes[self.leader_name]
                old["rank"] = "lighthouse" if old["is_lighthouse"] else "normal"
            self.leader_name = name
            if name:
                self.term = now_ms() * 16
                self.member(name)["rank"] = "leader"
            self.emit(self._leader_event())

    def set_quorum(self, state: str, *missing: str) -> None:
        """Change the quorum."""
        self.validity = self._count(state, missing)
        self.emit({"kind": "validity", "validity": self.validity})

    def broadcast(self, text: str, with_receipt: bool) -> Json:
        """Answer POST /broadcast."""
        self.broadcasts += 1
        label = f"10.1.0.10:9999:{self.broadcasts}"
        if not with_receipt:
            return {"label": label}
        others = [node for name, node in self.nodes.items() if name != self.local]
        names = {True: [], False: []}  # type: dict[bool, list[str]]
        for node in others:
            if node["status"] in ("alive", "suspected"):
                names[node["status"] == "alive"].append(node["name"])
        return {"label": label, "confirmed": names[True], "missing": names[False]}

    def receive(self, name: str, text: str) -> None:
        """Deliver a broadcast of another member."""
        self.broadcasts += 1
        payload = {"bytes": base64.b64encode(text.encode()).decode(), "text": text}
        label = {"index": self.broadcasts, "label": f"{name}:{self.broadcasts}"}
        self.emit({"kind": "broadcast", "origin": self.member(name), **label, **payload})

    def change_tags(self, changes: dict[str, str | None], name: str = "") -> Json:
        """Answer PATCH /tags."""
        with self.lock:
            node = self.member(name or self.local)
            tags = {**node["tags"], **changes}
            node["tags"] = {key: value for key, value in tags.items() if value is not None}
            self.emit({"kind": "node", "node": dict(node)})
            return dict(node["tags"])

    def forget(self, name: str) -> Json:
        """Answer POST /members/NAME/forget."""
        with self.lock:
            return self.nodes.pop(name)

    def play(self, action: str, name: str) -> None:
        """Do one thing of a story, by its name."""
        steps: dict[str, Callable[[], object]] = {
            "kill": lambda: self.set_status(name, "dead"),
            "suspect": lambda: self.set_status(name, "suspected", "silent"),
            "revive": lambda: self.set_status(name, "alive"),
            "lead": lambda: self.elect(name or self.voters[-1]),
            "leaderless": lambda: self.elect(None),
            "drop": lambda: self.emit(None),
            "close": self.close,
            "rename": lambda: setattr(self, "name", name),
            "tag": lambda: self.change_tags({"canary": "yes"}, name),
            "hang": lambda: self.stuck.update({name: ["chat", "<img src=x>"]}),
        }
        steps[action]()

    def close(self) -> None:
        """End the node, as its program would."""
        self.emit({"kind": "closed", "error": None})
        self.emit(None)
        self.is_closed = True


def trouble(cluster: Cluster) -> None:
    """Two members died and one does not answer; one link works one way."""
    names = [name for name in cluster.nodes if name != cluster.local]
    cluster.set_status(names[-1], "dead", "gone", ago_ms=312_000)
    cluster.set_status(names[len(names) // 2], "dead", "silent", ago_ms=95_000)
    cluster.set_status(names[-3], "suspected", "hung", ago_ms=700)
    time.sleep(3)
    name = names[5 % len(names)]
    cluster.links[name] = "outbound"
    cluster.emit({"kind": "link", "node": cluster.member(name), "direction": "outbound"})


def lost(cluster: Cluster) -> None:
    """Datacenter 3 disappears while the page is open, with one of the voters."""
    time.sleep(4)
    members = [node["name"] for node in cluster.nodes.values() if node["datacenter"] == 3]
    cluster.emit({"kind": "datacenter", "number": 3, "lost": True})
    for name in members:
        cluster.set_status(name, "dead", "silent")
    cluster.set_quorum("valid", *[name for name in cluster.voters if name in members])


def invalid(cluster: Cluster) -> None:
    """Two of three voters are gone, so nobody leads."""
    cluster.set_status(cluster.voters[1], "dead", "silent", ago_ms=41_000)
    cluster.set_status(cluster.voters[2], "dead", "silent", ago_ms=39_000)
    cluster.set_quorum("invalid", *cluster.voters[1:])
    cluster.elect(None)


def odd_names(cluster: Cluster) -> None:
    """Members have unusual names and tags, and the one with the longest name is dead."""
    unusual = ("constructor", "__proto__", "שלום", "עולם", "مرحبا", "x" * 253)
    for old, name in zip(list(cluster.nodes)[VOTERS:], unusual, strict=False):
        tags = {"constructor": "a\u202eb", "z": "last"}
        cluster.nodes[name] = {**cluster.nodes.pop(old), "name": name, "tags": tags}
    for name in unusual[2:]:
        cluster.set_status(name, "dead")


def deployment(cluster: Cluster) -> None:
    """Pods with long names have replaced two that left."""
    pods = ("5d8f7c9b64-x2k9p", "5d8f7c9b64-zt7qw", "7b6c4d5f89-a4m2n", "7b6c4d5f89-h8r5v")
    for old, pod in zip(list(cluster.nodes)[VOTERS:], pods, strict=False):
        name, status = f"shop-checkout-{pod}", "left" if pod < "6" else "alive"
        cluster.nodes[name] = {**cluster.nodes.pop(old), "name": name, "status": status}


def long_names(cluster: Cluster) -> None:
    """Names of 60 characters differ at the beginning, the middle or the end. One member is `..`."""
    parts = (("billing0", "a", "x"), ("payments", "a", "x"), ("payments", "b", "x"))
    names = [f"{a}-api-production-eu-{b}-deployment-5d8f7c9b64-x2k9p-{c}0000" for a, b, c in parts]
    tags = {"release": "2027-01-05-" + "f" * 40, "team": "payments-and-billing", "zone": "eu-1"}
    for old, name in zip(list(cluster.nodes)[VOTERS:], [*names, ".."], strict=False):
        cluster.nodes[name] = {**cluster.nodes.pop(old), "name": name, "tags": tags}


def busy(cluster: Cluster) -> None:
    """One change each second."""
    names = [name for name in cluster.nodes if name != cluster.local]
    while True:
        for status in ("suspected", "alive"):
            cluster.set_status(names[cluster.random.randrange(len(names))], status, "silent")
            time.sleep(1)


def demo(cluster: Cluster) -> None:
    """A member dies, another one stops answering, and the rest of the cluster works on."""
    names = list(cluster.nodes)
    cluster.nodes[names[9]]["generation"] = now_ms() - 1_500_000
    cluster.nodes[names[12]]["generation"] = now_ms() - 1_260_000
    cluster.set_status(names[16], "dead", "gone", ago_ms=47_000)
    time.sleep(4)
    cluster.receive(names[4], "cache: drop products/*")
    cluster.change_tags({"canary": "yes"}, names[7])
    cluster.set_status(names[22], "suspected", "hung")


STORIES: dict[str, Callable[[Cluster], None]] = {
    "calm": lambda _: None,
    "trouble": trouble,
    "lost": lost,
    "invalid": invalid,
    "leaderless": lambda cluster: cluster.elect(None),
    "fallback": lambda cluster: cluster.set_quorum("fallback"),
    "names": odd_names,
    "deployment": deployment,
    "long": long_names,
    "busy": busy,
    "demo": demo,
}
