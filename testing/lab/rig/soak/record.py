"""The observations of a soak test. Times are nanoseconds of CLOCK_MONOTONIC."""

import json
from collections.abc import Iterable
from copy import copy
from dataclasses import asdict, dataclass, field, fields
from pathlib import Path

from rig.history import SECOND


@dataclass(frozen=True)
class Sample:
    """Anonymous memory in KiB, descriptors, threads and processor time of a process."""

    at: int
    name: str
    rss: int
    fds: int
    threads: int
    cpu: float
    is_collected: bool  # taken right after a garbage collection


@dataclass
class Span:
    """The time of one phase. In a calm one, no node may be reported as DEAD."""

    what: str
    calm: bool
    begin: int
    end: int = 0


@dataclass(frozen=True)
class Death:
    """A node was reported as DEAD while its process ran."""

    at: int
    by: str
    node: str


@dataclass(frozen=True)
class Recovery:
    """Time after a fault until all nodes saw each other, a quorum and one leader."""

    what: str
    seconds: float
    lacking: str = ""  # what was missing when the bound had passed


@dataclass(frozen=True)
class Calm:
    """Expected and actual deliveries, and the counters, of one node in a calm phase."""

    number: int
    name: str
    heard: int
    heard_wanted: int
    got: int
    got_wanted: int
    counters: dict[str, int]


@dataclass
class Record:
    """Everything that is checked, apart from the history of leadership."""

    seed: int
    minutes: float
    begin: int
    end: int = 0
    about: dict[str, str] = field(default_factory=dict)
    steady: list[str] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)
    loads: list[tuple[int, float]] = field(default_factory=list)
    spans: list[Span] = field(default_factory=list)
    deaths: list[Death] = field(default_factory=list)
    recoveries: list[Recovery] = field(default_factory=list)
    calms: list[Calm] = field(default_factory=list)
    totals: dict[str, int] = field(default_factory=dict)
    failures: list[str] = field(default_factory=list)

    def count(self, what: str, more: int = 1) -> None:
        """Add to a total."""
        self.totals[what] = self.totals.get(what, 0) + more

    def of(self, name: str) -> list[Sample]:
        """Return the samples of one process."""
        return [each for each in self.samples if each.name == name]

    def minute(self, at: int) -> float:
        """Return the minutes since the start."""
        return (at - self.begin) / SECOND / 60

    def so_far(self, end: int) -> Record:
        """Return a copy that later observations do not change."""
        copies = {it.name: copy(getattr(self, it.name)) for it in fields(self)}
        return Record(**{**copies, "end": end})

    def write(self, path: Path) -> None:
        """Write the record as JSON."""
        path.parent.mkdir(parents=True, exist_ok=True)
        beside = path.with_suffix(".new")
        beside.write_text(json.dumps(asdict(self)) + "\n", encoding="utf-8")
        beside.replace(path)


def read(path: Path) -> Record:
    """Read a record from JSON."""
    document = json.loads(path.read_text(encoding="utf-8"))
    record = Record(**document)
    record.samples = [Sample(**each) for each in document["samples"]]
    record.loads = [(at, load) for at, load in document["loads"]]
    record.spans = [Span(**each) for each in document["spans"]]
    record.deaths = [Death(**each) for each in document["deaths"]]
    record.recoveries = [Recovery(**each) for each in document["recoveries"]]
    record.calms = [Calm(**each) for each in document["calms"]]
    return record


def within(spans: Iterable[Span], at: int) -> Span | None:
    """Return the span that contains this moment."""
    return next((each for each in spans if each.begin <= at < each.end), None)
