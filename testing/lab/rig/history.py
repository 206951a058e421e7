"""The reports of the agents. Times are nanoseconds of CLOCK_MONOTONIC."""

import json
import sys
import time
from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from pathlib import Path

SECOND = 1_000_000_000


def now() -> int:
    """Read the clock that all agents on this machine read."""
    return time.monotonic_ns()


def slept() -> int:
    """Return the nanoseconds for which this machine has been suspended since its start."""
    if sys.platform == "darwin":
        clock = time.CLOCK_MONOTONIC_RAW
    else:
        clock = time.CLOCK_BOOTTIME
    return time.clock_gettime_ns(clock) - time.monotonic_ns()


@dataclass
class Tenure:
    """One node led in this term: is_leader() was true at `begin`, at `end`, and between."""

    node: str
    run: int
    term: int
    begin: int
    end: int
    ended: bool = False


@dataclass(frozen=True)
class Write:
    """A write and the register's answer. A `late` one was delayed by a pause."""

    at: int
    node: str
    term: int
    accepted: bool
    late: bool


@dataclass(frozen=True)
class Verdict:
    """is_valid() of a node changed."""

    at: int
    node: str
    valid: bool


@dataclass(frozen=True)
class Heard:
    """leader() of a node changed."""

    at: int
    node: str
    leader: str | None


@dataclass(frozen=True)
class Woke:
    """The first result of is_leader() after a process was paused for `gap`."""

    at: int
    node: str
    gap: int
    leads: bool


@dataclass(frozen=True)
class Mark:
    """A fault or command: `what` is for programs, and `text` for people."""

    at: int
    what: str
    text: str

    def seconds_until(self, at: int) -> float:
        """Return the seconds from this mark until a later time."""
        return (at - self.at) / SECOND


@dataclass
class History:
    """Everything that happened in one run of one cluster."""

    begin: int = field(default_factory=now)
    suspended: int = field(default_factory=slept)
    nodes: dict[str, str] = field(default_factory=dict)
    tenures: list[Tenure] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    verdicts: list[Verdict] = field(default_factory=list)
    heard: list[Heard] = field(default_factory=list)
    woke: list[Woke] = field(default_factory=list)
    marks: list[Mark] = field(default_factory=list)

    def mark(self, what: str, text: str) -> Mark:
        """Record a fault or command at the current time."""
        mark = Mark(now(), what, text)
        self.marks.append(mark)
        return mark

    def is_valid(self, node: str) -> bool:
        """Return whether a node last reported a quorum."""
        return next((it.valid for it in reversed(self.verdicts) if it.node == node), False)

    def leader_of(self, node: str) -> str | None:
        """Return the leader that a node last reported."""
        return next((it.leader for it in reversed(self.heard) if it.node == node), None)

    def leading(self) -> Tenure | None:
        """Return the tenure with the highest term, unless it has ended."""
        last = max(self.tenures, key=lambda each: each.term, default=None)
        return None if last is None or last.ended else last

    def all_agree(self, nodes: Iterable[str]) -> bool:
        """Return whether these nodes have a quorum and name the node that leads."""
        leading = self.leading()
        return leading is not None and all(
            self.is_valid(node) and self.leader_of(node) == leading.node for node in nodes
        )

    def verdicts_of(self, node: str, after: int = 0) -> list[Verdict]:
        """Return the verdicts of a node, optionally only those after a time."""
        return [it for it in self.verdicts if it.node == node and it.at > after]

    def seconds(self, at: int) -> float:
        """Return the seconds from the start until this time."""
        return (at - self.begin) / SECOND

    def after(self, at: int) -> list[Tenure]:
        """Return the tenures that began after this time, in order."""
        return sorted((it for it in self.tenures if it.begin > at), key=lambda it: it.begin)

    def write(self, path: Path) -> None:
        """Write the history as JSON."""
        path.parent.mkdir(parents=True, exist_ok=True)
        document = {**asdict(self), "suspended_after": slept()}
        path.write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")
