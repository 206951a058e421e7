"""Checks of a soak test. Each function returns the violations that it finds."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import linear_regression, median

from rig.history import SECOND
from rig.soak.record import Record, Sample, within

WARM_UP = 0.2  # share of the run
WINDOW_S = 120.0
MEMORY = "anonymous RSS in KiB"
RSS_SHARE, RSS_KIB = 0.05, 1024
# The runtime of Go adds and keeps a thread when more calls than before wait in C.
GO, GO_THREADS = "-go", 2
RECOVERY_S = 30.0
ACCUSERS = 2
# Counters that must never rise.
NEVER = (
    "dropped_malformed",
    "dropped_version",
    "dropped_unknown_kind",
    "dropped_foreign_cluster",
    "dropped_unsealed",
    "dropped_forged",
    "dropped_oversized",
    "dropped_sessions_full",
)
# Counters that may rise during faults: after a restart, without a new key, or at a late answer.
NOT_IN_CALM = (
    *NEVER,
    "dropped_sealed",
    "dropped_rate_limited",
    "streams_refused",
    "messages_failed",
    "broadcasts_refused",
    "lagged",
    "failed",
    "unconfirmed",
)


@dataclass(frozen=True)
class Growth:
    """One figure of one process: its first and last third after the warm-up."""

    name: str
    what: str
    first: float
    last: float
    slope: float  # per hour
    allowed: float

    @property
    def flat(self) -> bool:
        """Whether the last third stays within the limit."""
        return self.last <= self.allowed


def problems(record: Record) -> list[str]:
    """Return all violations."""
    return [
        *record.failures,
        *grown(record),
        *slow_recoveries(record),
        *false_deaths(record),
        *calms(record),
    ]


def grown(record: Record) -> list[str]:
    """Find processes that hold more at the end than at the beginning."""
    if not (figures := growths(record)):
        return ["no process was sampled at rest and after a collection: nothing was tried"]
    return [
        f"{each.name}: {each.what} grew from {each.first:.0f} to {each.last:.0f}, "
        f"allowed are {each.allowed:.0f} (slope {each.slope:+.1f} an hour)"
        for each in figures
        if not each.flat
    ]


def growths(record: Record) -> list[Growth]:
    """Return the figures of all processes that lived for the whole run."""
    found = []
    for name in record.steady:
        samples = [each for each in record.of(name) if each.at >= _end_of_warm_up(record)]
        resting = [each for each in samples if at_rest(record, each.at)]
        memory = lows([each for each in samples if each.is_collected], "rss")
        if len(resting) < 2 or not memory:
            continue
        found.append(_growth(record, name, MEMORY, memory, RSS_SHARE, RSS_KIB))
        spare = GO_THREADS if name.endswith(GO) else 0
        for what, more in (("fds", 0), ("threads", spare)):
            found.append(_growth(record, name, what, lows(resting, what), 0.0, more))
    return found


def _end_of_warm_up(record: Record) -> float:
    return record.begin + WARM_UP * (record.end - record.begin)


def at_rest(record: Record, at: int) -> bool:
    """Return whether that time is in the second half of a calm phase.

    Earlier, a node can still lack a watch connection that a fault has closed.
    """
    span = within(record.spans, at)
    return span is not None and span.what == "calm" and at >= (span.begin + span.end) / 2


def lows(samples: Sequence[Sample], figure: str) -> list[tuple[int, float]]:
    """Return the minimum of one field of the samples in each window."""
    windows: dict[int, list[Sample]] = {}
    for each in samples:
        windows.setdefault(int((each.at - samples[0].at) / SECOND / WINDOW_S), []).append(each)
    return [(each[0].at, min(getattr(it, figure) for it in each)) for each in windows.values()]


def _growth(
    record: Record,
    name: str,
    what: str,
    points: Sequence[tuple[int, float]],
    share: float,
    more: float,
) -> Growth:
    warmed = _end_of_warm_up(record)
    third = (record.end - warmed) / 3
    early = [value for at, value in points if at < warmed + third] or [points[0][1]]
    late = [value for at, value in points if at >= warmed + 2 * third] or [points[-1][1]]
    hours = [(at - record.begin) / SECOND / 3600 for at, _ in points]
    slope = linear_regression(hours, [it for _, it in points]).slope if len(set(hours)) > 1 else 0.0
    first, last = median(early), median(late)
    return Growth(name, what, first, last, slope, first * (1 + share) + more)


def slow_recoveries(record: Record) -> list[str]:
    """Find faults from which the cluster did not recover in time."""
    return [
        f"after {each.what}: not whole within {RECOVERY_S:.0f} s but after {each.seconds:.1f} s; "
        f"lacking was: {each.lacking}"
        for each in record.recoveries
        if each.seconds > RECOVERY_S
    ]


def false_deaths(record: Record) -> list[str]:
    """Find running processes that two others reported as DEAD in a calm phase."""
    found = []
    for span in record.spans:
        if not span.calm:
            continue
        accusers: dict[str, set[str]] = {}
        for each in record.deaths:
            if span.begin <= each.at < span.end:
                accusers.setdefault(each.node, set()).add(each.by)
        for node, by in accusers.items():
            if len(by) >= ACCUSERS:
                found.append(
                    f"{node} lived and was called DEAD by {', '.join(sorted(by))} in {span.what} "
                    f"at minute {record.minute(span.begin):.1f}"
                )
    return found


def calms(record: Record) -> list[str]:
    """Find lost deliveries and rising error counters in calm phases."""
    found = []
    for each in record.calms:
        where = f"{each.name} in calm {each.number}"
        if each.heard != each.heard_wanted:
            found.append(f"{where}: {each.heard} broadcasts of {each.heard_wanted} were delivered")
        if each.got != each.got_wanted:
            found.append(f"{where}: {each.got} messages of {each.got_wanted} were delivered")
        # A broadcast that a fault has lost is reported only after its sender's next one, so in the
        # following calm phase. The first calm phase precedes all faults.
        excused = {"lagged"} if each.number > 1 else set()
        found += [
            f"{where}: {counter} rose by {value}"
            for counter, value in each.counters.items()
            if value and counter in NOT_IN_CALM and counter not in excused
        ]
    if not record.calms:
        found.append("there was no calm phase: deliveries were not tried")
    return found
