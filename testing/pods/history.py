"""What the applications of one namespace have reported, and the guarantees that it must meet."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import pairwise, takewhile
from typing import Any, NamedTuple

from harness.holds import Period, merged, violations

EXCLUSIVE = ("job", "task", "lock")
MAX_DELAY_S = 5.0
"""A report arrives at most this long after one with a later time, or waits do not see it."""


class Report(NamedTuple):
    """One report of application.py. All pods have the machine's clock."""

    at: float
    process: str
    kind: str
    value: Any

    @property
    def pod(self) -> str:
        """The name of the process's pod."""
        return self.process.partition("/")[0]


@dataclass
class History:
    """Reports in the order of their arrival. One thread appends while others read."""

    reports: list[Report] = field(default_factory=list)
    stops: list[float] = field(default_factory=list)
    """The times at which no replica ran, so that the map was empty."""

    def since(self, begin: float, *kinds: str) -> list[Report]:
        """Return the reports of some kinds after a time, sorted by time."""
        recent = takewhile(lambda it: it.at > begin - MAX_DELAY_S, reversed(self.reports))
        found = (it for it in recent if it.at > begin and it.kind in kinds)
        return sorted(found, key=lambda it: it.at)

    def longest_pause_s(self, begin: float, end: float) -> float:
        """Return the longest time between two times in which the job did no work."""
        times = [begin, *(it.at for it in self.since(begin, "job") if it.at < end), end]
        return max(later - earlier for earlier, later in pairwise(times))

    def violations(self) -> list[str]:
        """Describe each broken guarantee."""
        return [*self._overlaps(), *self._repeated_tasks(), *self._lost_counts(), *self._disorder()]

    def _overlaps(self) -> Iterator[str]:
        steps = self.since(0, *EXCLUSIVE)
        periods = merged(Period(it.kind, it.process, it.value, it.at, it.at) for it in steps)
        return (violation.text for violation in violations(periods))

    def _repeated_tasks(self) -> Iterator[str]:
        for scheduled in _repeated(it.value for it in self.since(0, "occurrence")):
            yield f"the task ran twice for the time {scheduled}"

    def _lost_counts(self) -> Iterator[str]:
        counts = self.since(0, "count")
        lives = ((sum(stop < it.at for stop in self.stops), it.value) for it in counts)
        for life, value in _repeated(lives):
            yield f"the map has lost changes: it counted to {value} twice after {life} full stops"

    def _disorder(self) -> Iterator[str]:
        last: dict[tuple[str, str], tuple[float, int]] = {}
        lags = self.since(0, "lagged")
        for report in self.since(0, "message"):
            sender, number = report.value
            if previous := last.get((sender, report.process)):
                at, before = previous
                is_warned = any(it.process == report.process and it.at > at for it in lags)
                if number <= before or (number > before + 1 and not is_warned):
                    yield f"{report.process} got message {number} of {sender} after {before}"
            last[sender, report.process] = (report.at, number)


def _repeated(values: Iterable[Any]) -> list[Any]:
    return [value for value, times in Counter(values).items() if times > 1]
