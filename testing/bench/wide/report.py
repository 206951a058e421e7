"""Rows and their ratios, as lines for the terminal and as a table for the manual."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median
from typing import Literal, NamedTuple

from team import LANGUAGES

type Clock = Literal["cpu", "elapsed"]

_TITLES = {"c": "C", "cpp": "C++", "asyncio": "asyncio"}
_LINE = "{:<26} {:<8} {:<12} {:<28} {:>9} {:>9} {:>7} {:>9} {:>9} {:>7} {:>5}"
HEADER = _LINE.format(
    *("row", "language", "size", "baseline"),
    *("cpu µs", "its µs", "ratio", "wait µs", "its µs", "ratio", "goal"),
)


class Sample(NamedTuple):
    """The nanoseconds of one call, on average during a turn."""

    cpu: float
    elapsed: float


class Figures(NamedTuple):
    """The turns of one side."""

    label: str
    samples: Sequence[Sample]

    def times(self, clock: Clock) -> list[float]:
        """Return one of the times of each turn."""
        return [getattr(sample, clock) for sample in self.samples]


@dataclass(frozen=True)
class Goal:
    """The ratio that a row should reach."""

    ratio: float
    clock: Clock = "cpu"
    is_outside: bool = True
    """Whether the baseline is another system. Only such rows count for the median."""


@dataclass
class Row:
    """A feature in one language."""

    name: str
    language: str
    size: str
    goal: Goal
    sides: list[Figures]
    """Seafoam, the baseline, and any further comparisons."""

    def ratio(self, side: int = 1, clock: Clock | None = None) -> float:
        """Return the median of the ratios within a turn. Above 1, seafoam is better."""
        own, other = (self.sides[index].times(clock or self.goal.clock) for index in (0, side))
        return median(theirs / ours for ours, theirs in zip(own, other, strict=True))


def _number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def _ratio(value: float) -> str:
    """Round a ratio, but never from below 1 up to 1."""
    return f"{value:.1f}" if value >= 1 else f"{min(value, 0.99):.2g}"


def line_of(row: Row) -> str:
    """Return a line for each baseline. A star marks the ratio that the goal is for."""
    lines = []
    clocks: tuple[Clock, ...] = ("cpu", "elapsed")
    for side in range(1, len(row.sides)):
        cells = [row.name, row.language, row.size] if side == 1 else ["", "", "beside it:"]
        cells.append(row.sides[side].label)
        for clock in clocks:
            cells += [_number(median(row.sides[it].times(clock)) / 1000) for it in (0, side)]
            is_judged = side == 1 and clock == row.goal.clock
            cells.append(_ratio(row.ratio(side, clock)) + ("*" if is_judged else " "))
        lines.append(_LINE.format(*cells, f"{row.goal.ratio:.2g}" if side == 1 else "").rstrip())
    return "\n".join(lines)


def summary(rows: Sequence[Row]) -> str:
    """Return the median, and the rows that miss a target, from the worst on."""
    outside = [row for row in rows if row.goal.is_outside]
    losing = [row for row in outside if row.ratio() < 1]
    short = [row for row in rows if row.ratio() < row.goal.ratio and row not in losing]
    lines = []
    for title, chosen in (("Below 1", losing), ("Other rows below their goal", short)):
        lines.append(f"{title}: {len(chosen)}")
        for row in sorted(chosen, key=Row.ratio):
            lines.append(f"{_ratio(row.ratio()):>8}  {row.name} {row.language}")
    if outside:
        middle = _ratio(median(map(Row.ratio, outside)))
        lines.append(f"Median of the {len(outside)} rows with an outside baseline: {middle}")
    return "\n".join(lines)


def markdown(rows: Sequence[Row]) -> str:
    """Return a table with a line for each feature and baseline, and a column for each language."""
    languages = [it for it in LANGUAGES if any(row.language == it for row in rows)]
    table = [["row", "baseline", *(_TITLES.get(it, it.title()) for it in languages)]]
    table.append(["---"] * len(table[0]))
    for name in dict.fromkeys(row.name for row in rows):
        same = {row.language: row for row in rows if row.name == name}
        first = next(iter(same.values()))
        clock = "elapsed time" if first.goal.clock == "elapsed" else ""
        title = ", ".join(filter(None, (f"`{name}`", first.size, clock)))
        for side in range(1, len(first.sides)):
            cells = [_cell(same[it], side) if it in same else "" for it in languages]
            table.append([title if side == 1 else "", first.sides[side].label, *cells])
    return "".join(f"| {' | '.join(cells)} |\n" for cells in table)


def _cell(row: Row, side: int) -> str:
    text = _ratio(row.ratio(side))
    if side > 1:
        return f"({text})"
    return f"**{text}**" if row.ratio() < min(1, row.goal.ratio) else text
