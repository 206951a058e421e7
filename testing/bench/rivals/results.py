"""The samples of a run, and their tables in Markdown."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median

from processes import MeasurementError, Process

RATES = ("messages/s", "claims/s", "changes/s")
"""The units for which a higher value is better."""
FLOORS = ("sockets", "asyncio")
"""No rivals: plain TCP, with blocking calls and in an event loop."""
COLUMNS = ("seafoam", "zenoh", "zenoh-shm", "nats", "etcd", "redis", *FLOORS)

Turns = dict[int, float]


class Table:
    """Samples by row and unit, system and turn."""

    def __init__(self, title: str) -> None:
        """Create an empty table."""
        self.title = title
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

    def markdown(self) -> str:
        """Return the medians. A variant in brackets has the rivals of its plain row."""
        names = [name for name in COLUMNS if any(name in row for row in self.samples.values())]
        lines = [[self.title, "unit", *names, "against the best rival"], ["---"] * (len(names) + 3)]
        for (row, unit), own in self.samples.items():
            columns = self.samples.get((row.partition(" [")[0], unit), {}) | own
            cells = [_shown(columns[name]) if name in columns else "" for name in names]
            lines.append([row, unit, *cells, _against_best(columns, unit in RATES)])
        return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def footprint(processes: list[Process]) -> dict[str, float]:
    """Return the median use of each resource."""
    sizes = [it.sizes() for it in processes]
    return {unit: median(each[unit] for each in sizes) for unit in sizes[0]}


def _shown(turns: Turns) -> str:
    value = median(turns.values())
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def _against_best(columns: dict[str, Turns], is_rate: bool) -> str:
    ours, ratios = columns.get("seafoam", {}), []
    for name, turns in columns.items():
        pairs = [(ours[turn], value) for turn, value in turns.items() if ours.get(turn) and value]
        if pairs and name not in ("seafoam", *FLOORS):
            ratios.append((median(a / b if is_rate else b / a for a, b in pairs), name))
    return "{:.2f} {}".format(*min(ratios)) if ratios else ""
