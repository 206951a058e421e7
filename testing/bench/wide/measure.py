"""Runs the sides of a row in turns, and keeps the results."""

import random
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Protocol

from processes import MeasurementError, own_children
from report import Figures, Goal, Row, Sample, line_of
from team import LANGUAGES, Worker, together

TURNS = 5
SLOW_TURNS = 3
TURN_NS = 40_000_000
WARM_NS = {"java": 600_000_000, "node": 200_000_000}


class Consumer(Protocol):
    """A process or a server whose processor time counts."""

    def cpu(self) -> int:
        """Return its processor time in nanoseconds."""


@dataclass
class Side:
    """An operation of seafoam or of a baseline."""

    label: str
    callers: Sequence[Worker]
    operation: str
    size: int = 0
    others: Sequence[Consumer] = ()
    """The other processes that work for the callers."""
    prepare: Callable[[], object] | None = None
    """Runs before each call, for an operation that cannot be repeated without it."""
    count: int = 1

    def turn(self) -> Sample:
        """Measure `count` calls of each caller."""
        if self.prepare:
            self.prepare()
        involved = [*self.callers, *self.others]
        before = sum(it.cpu() for it in involved)
        elapsed = together(self.callers, self.operation, self.size, self.count)
        calls = self.count * len(self.callers)
        return Sample((sum(it.cpu() for it in involved) - before) / calls, elapsed / calls)

    def warm_up(self) -> None:
        """Let the runtime compile the operation, and choose the count that fills a turn."""
        if self.prepare:
            return
        # The first call can open connections or load code, so it says nothing about the others.
        together(self.callers, self.operation, self.size)
        spent = 0.0
        while spent < WARM_NS.get(self.callers[0].language, TURN_NS):
            sample = self.turn()
            # On a busy machine, elapsed time alone would leave too few calls in a turn.
            cost = min(sample.elapsed, 3 * sample.cpu) * len(self.callers)
            spent += cost * self.count
            self.count = max(1, min(self.count * 10, round(TURN_NS / cost)))


@dataclass
class Bench:
    """What was chosen, and what has been measured."""

    seed: int
    only: re.Pattern[str]
    chosen: Sequence[str]
    rows: list[Row] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    def vary(self, size: int) -> int:
        """Return a size within a fifth of the given one, which depends only on the seed."""
        return round(size * random.Random(f"{self.seed} {size}").uniform(0.8, 1.2))

    def languages(self, *names: str, among: Sequence[str] = LANGUAGES) -> list[str]:
        """Return the languages in which one of these rows is to be measured."""
        return [
            language
            for language in among
            if language in self.chosen
            and any(self.only.search(f"{name} {language}") for name in names)
        ]

    @contextmanager
    def part(self, what: str) -> Iterator[None]:
        """Kill the processes of a block at its end. If it fails, the other parts continue."""
        try:
            with own_children():
                yield
        except (MeasurementError, OSError, subprocess.SubprocessError) as error:
            self.problems.append(f"{what}: {error}")
            print("not measured:", self.problems[-1], file=sys.stderr)

    def compare(self, name: str, goal: Goal, own: Side, *baselines: Side, size: str = "") -> None:
        """Measure a row, if it is chosen. The goal is for the first baseline."""
        language, sides = own.callers[0].language, [own, *baselines]
        if not self.languages(name, among=[language]):
            return
        for side in sides:
            side.warm_up()
        is_slow = any(side.count == 1 and not side.prepare for side in sides)
        turns = [[side.turn() for side in sides] for _ in range(SLOW_TURNS if is_slow else TURNS)]
        columns = zip((side.label for side in sides), zip(*turns, strict=True), strict=True)
        self.add(Row(name, language, size, goal, [Figures(*it) for it in columns]))

    def add(self, row: Row) -> None:
        """Keep a row, and print it."""
        self.rows.append(row)
        print(line_of(row), flush=True)
