"""The samples of a run, and their tables in Markdown."""

import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median

from processes import MeasurementError, Process

RATES = ("messages/s", "claims/s", "changes/s", "% of the time")
"""The units for which a higher value is better."""
OURS = ("seafoam", "baseline")
"""This tree, and optionally another version."""
RIVALS = ("zenoh", "nats", "etcd", "redis")
COLUMNS = (*OURS, *RIVALS, "sockets")
PEERS = (*OURS, "zenoh")
"""The systems that behave differently on one host."""
APART = "-apart"
"""The suffix of a system that runs with an address for each process."""
LAYOUTS = {"": "one host", APART: "an address for each process"}

Turns = dict[int, float]
Figures = dict[str, dict[str, Turns]]
"""The samples of one row, by unit and system."""


class Table:
    """Samples by row and unit, system and turn."""

    def __init__(self, title: str) -> None:
        """Create an empty table."""
        self.title = title
        self.foreign_share = 0.0
        """The share of the processor time that other programs took."""
        self.problems: list[str] = []
        self.samples: dict[tuple[str, str], dict[str, Turns]] = defaultdict(dict)

    def note(self, row: str, system: str, turn: int, values: dict[str, float]) -> None:
        """Store one sample for each unit."""
        for unit, value in values.items():
            self.samples[row, unit].setdefault(system, {})[turn] = value

    @contextmanager
    def trying(self, what: str) -> Iterator[None]:
        """Record a failed measurement as a problem."""
        try:
            yield
        except (MeasurementError, OSError) as error:
            self.problems.append(f"{self.title}, {what}: {error}")
            print("problem:", self.problems[-1], file=sys.stderr)

    def names(self) -> set[str]:
        """Return the systems that have samples."""
        return {name for columns in self.samples.values() for name in columns}

    def rows(self, layout: str) -> dict[str, Figures]:
        """Return the samples of a layout. A variant in brackets has the rivals of its plain row."""
        rows: dict[str, Figures] = defaultdict(dict)
        for (row, unit), own in self.samples.items():
            plain = self.samples.get((row.partition(" [")[0], unit), {})
            found = {name: plain[name] for name in plain if not name.startswith(OURS)} | own
            rows[row][unit] = {
                name: found.get(name + layout if name in PEERS else name, {}) for name in COLUMNS
            }
        return rows

    def markdown(self, layout: str) -> str:
        """Return the medians of all systems, and the ratios."""
        names = [name for name in COLUMNS if name in self.names()]
        ours = [name for name in OURS if name in names]
        head = [f"{self.title}, {LAYOUTS[layout]}", "unit", *names]
        lines = [[*head, *(f"ratio of {name}" for name in ours)]]
        for row, figures in self.rows(layout).items():
            cells = [_medians(figures, name) for name in names]
            lines.append(
                [row, "; ".join(figures), *cells, *(_ratios(figures, name) for name in ours)]
            )
        return _markdown(lines)


def summary(parts: dict[str, tuple[Table, Table]], layout: str) -> str:
    """Return one table for the manual, from the unencrypted and the encrypted one of each part."""
    names = ("seafoam", "Zenoh", "NATS", "Redis")
    lines = [["case", "unit", *names, "ratio", "ratio with a key"]]
    for part, (plain, secure) in parts.items():
        for row, figures in plain.rows(layout).items():
            for unit, columns in figures.items():
                with_key = {it: each for it, each in secure.rows(layout)[row].items() if it == unit}
                cells = [_medians({unit: columns}, name.lower()) for name in names]
                cells += [_ratios(each, "seafoam") for each in ({unit: columns}, with_key)]
                lines.append([f"{part}: {row}", unit, *cells])
    return _markdown(lines)


def footprint(processes: list[Process]) -> dict[str, float]:
    """Return the median use of each resource."""
    sizes = [it.sizes() for it in processes]
    return {unit: median(each[unit] for each in sizes) for unit in sizes[0]}


def _markdown(lines: list[list[str]]) -> str:
    head, *body = lines
    return "".join(f"| {' | '.join(line)} |\n" for line in [head, ["---"] * len(head), *body])


def _medians(figures: Figures, name: str) -> str:
    values = [median(columns[name].values()) for columns in figures.values() if columns[name]]
    return "; ".join(f"{value:,.0f}" if value >= 100 else f"{value:.3g}" for value in values)


def _ratios(figures: Figures, name: str) -> str:
    """Compare a system with the best rival for each unit."""
    cells = []
    for unit, columns in figures.items():
        ours, ratios = columns[name], []
        for rival in RIVALS:
            turns = columns[rival].items()
            if pairs := [(ours[turn], value) for turn, value in turns if ours.get(turn) and value]:
                ratios.append(median(a / b if unit in RATES else b / a for a, b in pairs))
        cells.append(f"{min(ratios):.2f}" if ratios else "-")
    return "; ".join(cells)
