"""The result of one rig, or the sum of several."""

import statistics
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from rig.production.checks import CEILINGS, CHECKS, PLAIN, idle_times
from rig.production.history import Connections, History, MapCall
from rig.production.map_checks import longest_call
from rig.report import Table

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
    idle_s: dict[str, list[tuple[float, ...]]] = field(default_factory=dict)
    """For each fault, the longest idle time or call, and those of the job and the plain row."""
    violations: dict[str, list[str]] = field(default_factory=dict)
    excused: Counter[str] = field(default_factory=Counter)


def summarize(name: str, history: History) -> Summary:
    """Run all checks."""
    most = max((sample.count for sample in history.all(Connections)), default=0)
    summary, faults = Summary(name, history.counts(), most), history.faults()
    times = [idle_times(history, *kinds) for kinds in (CONTINUOUS, ["job"], [PLAIN])]
    if calls := history.all(MapCall):
        times[0] = [longest_call(calls, fault) for fault in faults]
    for fault, *idle_s in zip(faults, *times, strict=True):
        summary.idle_s.setdefault(str(fault.cause), []).append(tuple(idle_s))
    for check in CHECKS:
        excused_by_fault = Counter[int]()
        for finding in check(history):
            begun = [fault for fault in faults if fault.begin <= finding.at]
            if finding.is_excused and excused_by_fault[len(begun)] < CEILINGS[check.__name__]:
                excused_by_fault[len(begun)] += 1
                summary.excused[check.__name__] += 1
                continue
            when = f"fault {len(begun)} ({begun[-1].cause})" if begun else "the start"
            text = f"{when}, at {finding.at:.2f}: {finding.text}"
            text += ", beyond the ceiling of its excuse" * finding.is_excused
            summary.violations.setdefault(check.__name__, []).append(text)
    return summary


def describe(summaries: Sequence[Summary]) -> str:
    """Return the tables of faults and checks, the counts, and the first violations."""
    faults, checks, total = [], [], 0
    for fault in sorted({fault for summary in summaries for fault in summary.idle_s}):
        idle_s = [seconds for summary in summaries for seconds in summary.idle_s.get(fault, ())]
        total += len(idle_s)
        columns = zip(*idle_s, strict=True)
        cells = (f"{statistics.median(column):.1f}, {max(column):.1f}" for column in columns)
        faults.append((fault, len(idle_s), *cells))
    for check in (function.__name__ for function in CHECKS):
        found = sum(len(summary.violations.get(check, ())) for summary in summaries)
        checks.append((check, found, sum(summary.excused[check] for summary in summaries)))
    lines = [
        "\nLongest idle time in seconds, as median and maximum:\n",
        Table("", ("fault", "times", "any work", "job", "plain row"), faults).markdown(),
        Table("", ("check", "violations", "excused"), checks).markdown(),
    ]
    counts = sum((summary.counts for summary in summaries), Counter[str]())
    most = max((summary.most_connections for summary in summaries), default=0)
    lines.append(f"{total} faults; at most {most} server connections per node")
    lines.append(", ".join(f"{kind}: {count}" for kind, count in sorted(counts.items())))
    for summary in summaries:
        for check, texts in summary.violations.items():
            lines += [f"{summary.name}: {check}: {text}" for text in texts[:SHOWN]]
    return "\n".join(lines)
