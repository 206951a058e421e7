"""The result of one rig, or the sum of several."""

from __future__ import annotations

import statistics
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from rig.periods import longest_idle
from rig.production.checks import CHECKS, period
from rig.production.history import Connections, History, Hold, MapCall
from rig.production.map_checks import longest_call

SHOWN = 6
"""Maximum number of printed violations for each rig and check."""
CONTINUOUS = {"lead", "job", "key"}
"""The kinds of work that have a worker at all times, except during faults."""


@dataclass
class Summary:
    """What one rig has done and found."""

    name: str
    counts: Counter[str]
    most_connections: int
    idle_s: dict[str, list[float]] = field(default_factory=dict)
    """For each fault, the longest time without a worker of continuous work, or the longest call."""
    violations: dict[str, list[str]] = field(default_factory=dict)
    excused: Counter[str] = field(default_factory=Counter)


def summarize(name: str, history: History) -> Summary:
    """Run all checks."""
    most = max((sample.count for sample in history.all(Connections)), default=0)
    summary, faults = Summary(name, history.counts(), most), history.faults()
    work = [period(hold, hold.held_until) for hold in history.all(Hold) if hold.kind in CONTINUOUS]
    names, last = {part.key for part in work}, max((part.end for part in work), default=0)
    calls = history.all(MapCall)
    for fault in faults:
        near = [part for part in work if part.begin <= fault.end and fault.begin <= part.end]
        idle_s = (
            longest_call(calls, fault)
            if calls
            else longest_idle(near, names, fault.begin, min(fault.end, last))
        )
        summary.idle_s.setdefault(str(fault.cause), []).append(idle_s)
    for check in CHECKS:
        for finding in check(history):
            if finding.is_excused:
                summary.excused[check.__name__] += 1
                continue
            begun = [fault for fault in faults if fault.begin <= finding.at]
            when = f"fault {len(begun)} ({begun[-1].cause})" if begun else "the start"
            text = f"{when}, at {finding.at:.2f}: {finding.text}"
            summary.violations.setdefault(check.__name__, []).append(text)
    return summary


def describe(summaries: Sequence[Summary]) -> str:
    """Return the tables of faults and checks, the counts, and the first violations."""
    lines = ["", "| fault | times | longest idle time, s: median | most |", "| --- " * 4 + "|"]
    total = 0
    for fault in sorted({fault for summary in summaries for fault in summary.idle_s}):
        idle_s = [seconds for summary in summaries for seconds in summary.idle_s.get(fault, ())]
        total += len(idle_s)
        median = statistics.median(idle_s)
        lines.append(f"| {fault} | {len(idle_s)} | {median:.1f} | {max(idle_s):.1f} |")
    lines += ["", "| check | violations | excused |", "| --- " * 3 + "|"]
    for check in (function.__name__ for function in CHECKS):
        found = sum(len(summary.violations.get(check, ())) for summary in summaries)
        excused = sum(summary.excused[check] for summary in summaries)
        lines.append(f"| {check} | {found} | {excused} |")
    counts = sum((summary.counts for summary in summaries), Counter[str]())
    most = max((summary.most_connections for summary in summaries), default=0)
    lines += ["", f"{total} faults; at most {most} server connections per node"]
    lines.append(", ".join(f"{kind}: {count}" for kind, count in sorted(counts.items())))
    for summary in summaries:
        for check, texts in summary.violations.items():
            lines += [f"{summary.name}: {check}: {text}" for text in texts[:SHOWN]]
    return "\n".join(lines)
