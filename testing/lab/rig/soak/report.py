"""The report of a soak: tables and charts."""

from collections import Counter
from collections.abc import Callable, Sequence
from itertools import pairwise
from pathlib import Path
from statistics import median

import pygal

from rig.history import SECOND
from rig.picture import new_chart
from rig.report import Table
from rig.soak.judge import MEMORY, RECOVERY_S, WARM_UP, growths
from rig.soak.record import Record, Sample, within

BEGIN, END = "<!-- soak: begin -->", "<!-- soak: end -->"
COLOURS = ("#1f77b4", "#d62728", "#2ca02c", "#9467bd", "#ff7f0e", "#8c564b", "#888888")
POINTS = 240  # per line of a chart
CPU_S = 60.0


def tables(record: Record) -> list[Table]:
    """Return all tables of the report."""
    return [
        Table(
            "Processes that lived for the whole run",
            ("process", "figure", "first third", "last third", "allowed", "an hour", "verdict"),
            [
                (
                    each.name,
                    each.what,
                    *(f"{value:.0f}" for value in (each.first, each.last, each.allowed)),
                    f"{each.slope:+.1f}",
                    "flat" if each.flat else "GREW",
                )
                for each in growths(record)
            ],
        ),
        _recoveries(record),
        Table("Calm phases", ("what", "count"), _calms(record)),
        Table("In all", ("what", "count"), sorted(record.totals.items())),
    ]


def _recoveries(record: Record) -> Table:
    rows = []
    for what in dict.fromkeys(each.what for each in record.recoveries):
        seconds = [each.seconds for each in record.recoveries if each.what == what]
        rows.append((what, len(seconds), f"{median(seconds):.1f}", f"{max(seconds):.1f}"))
    title = f"Whole again, seconds (bound {RECOVERY_S:.0f})"
    return Table(title, ("after", "times", "median", "worst"), rows)


def _calms(record: Record) -> list[tuple[str, int]]:
    numbers = {each.number for each in record.calms}
    rows = [
        ("phases", len(numbers)),
        ("broadcasts to be delivered", sum(each.heard_wanted for each in record.calms)),
        ("delivered", sum(each.heard for each in record.calms)),
        ("messages to be delivered", sum(each.got_wanted for each in record.calms)),
        ("delivered", sum(each.got for each in record.calms)),
    ]
    totals = Counter[str]()
    for each in record.calms:
        totals.update(each.counters)
    rows += [(counter, value) for counter, value in totals.items() if value]
    calm = [it for it in record.spans if it.calm]
    dead = [it for it in record.deaths if within(calm, it.at)]
    rows.append(("living ones called DEAD in calm, each caller counted", len(dead)))
    rows.append(("the same amid trouble", len(record.deaths) - len(dead)))
    return rows


def _head(record: Record, found: Sequence[str]) -> list[str]:
    minutes = record.minute(record.end)
    load = median(it for _, it in record.loads) if record.loads else 0.0
    return [
        f"{minutes:.0f} minutes, seed {record.seed}, {record.about.get('nodes', '?')} nodes in "
        f"{record.about.get('languages', '?')}; load of the machine {load:.1f} (median).",
        "",
        *([f"**{verdict(found)}:**", "", *(f"- {it}" for it in found[:40]), ""] if found else []),
    ]


def summary(record: Record, found: Sequence[str]) -> str:
    """Return the failures and the main figures, for the documentation."""
    memory = [it.last / it.first - 1 for it in growths(record) if it.what == MEMORY]
    slowest = max((each.seconds for each in record.recoveries), default=0.0)
    arrived = sum(each.heard + each.got for each in record.calms)
    sent = sum(each.heard_wanted + each.got_wanted for each in record.calms)
    figures = (
        f"Memory grew by at most {max(memory, default=0.0):.1%}. "
        f"The slowest of {len(record.recoveries)} recoveries took {slowest:.1f} s.\n"
        f"In calm phases, {arrived:,} of {sent:,} broadcasts and messages arrived."
    )
    return "\n".join([*_head(record, found), figures])


def markdown(record: Record, found: Sequence[str]) -> str:
    """Return the whole report."""
    sections = (f"### {table.title}\n\n{table.markdown()}" for table in tables(record))
    passed = [] if found else [f"**{verdict(found)}.**", ""]
    return "\n".join([*_head(record, found), *passed, *sections])


def verdict(found: Sequence[str]) -> str:
    """Return the result in a few words."""
    if not found:
        return "Every demand was met"
    return "One demand was not met" if len(found) == 1 else f"{len(found)} demands were not met"


def put(path: Path, text: str) -> None:
    """Write the report between its two marks."""
    before, _, rest = path.read_text(encoding="utf-8").partition(BEGIN)
    after = rest.partition(END)[2]
    path.write_text(f"{before}{BEGIN}\n{text}\n{END}{after}", encoding="utf-8")


def draw(record: Record, folder: Path, prefix: str) -> None:
    """Write one chart for each figure."""
    folder.mkdir(parents=True, exist_ok=True)
    figures: list[tuple[str, str, Callable[[Sample], float]]] = [
        ("rss", "Anonymous resident memory, MiB", lambda each: each.rss / 1024),
        ("fds", "Open file descriptors", lambda each: each.fds),
        ("threads", "Threads", lambda each: each.threads),
    ]
    for word, title, value in figures:
        begin = WARM_UP * record.minute(record.end)
        chart = _chart(f"{title} (judged from minute {begin:.0f} on)")
        for name in record.steady:
            points = [(record.minute(it.at), value(it)) for it in record.of(name)]
            chart.add(name, _thin(points))
        (folder / f"{prefix}-{word}.svg").write_bytes(chart.render())
    chart = _chart("Processor time, per cent of one core")
    for name in record.steady:
        chart.add(name, _thin(_shares(record, record.of(name))))
    (folder / f"{prefix}-cpu.svg").write_bytes(chart.render())


def _shares(record: Record, samples: Sequence[Sample]) -> list[tuple[float, float]]:
    """Return the processor time of each minute."""
    marks: list[Sample] = []
    for each in samples:
        if not marks or (each.at - marks[-1].at) / SECOND >= CPU_S:
            marks.append(each)
    return [
        (record.minute(b.at), round(100 * (b.cpu - a.cpu) * SECOND / (b.at - a.at), 2))
        for a, b in pairwise(marks)
    ]


def _thin(points: Sequence[tuple[float, float]]) -> list[tuple[float, float]]:
    step = max(len(points) // POINTS, 1)
    return [(round(at, 2), round(value, 2)) for at, value in points[::step]]


def _chart(title: str) -> pygal.XY:
    return new_chart(title, COLOURS, x_title="minutes", width=1100, height=420, include_x_axis=True)
