"""The one check that a key never has two holders, and that its tokens rise."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple


@dataclass(frozen=True)
class Period[Holder = str]:
    """A holder had a key under a token or term, from `begin` or earlier to `end` or later.

    Times have any unit. `end` precedes `begin` if they were read around a single check.
    """

    key: str
    holder: Holder
    token: int
    begin: float
    end: float

    def __str__(self) -> str:
        """Describe the period, without its key."""
        return f"{self.holder} (token {self.token}, {round(self.begin, 6)} to {round(self.end, 6)})"


class Violation(NamedTuple):
    """Two periods conflict. The later one begins at `at`."""

    at: float
    text: str


def merged[Holder](reports: Iterable[Period[Holder]]) -> list[Period[Holder]]:
    """Join the reports of each hold into one period, and sort the periods by token."""
    periods: dict[tuple[str, Holder, int], Period[Holder]] = {}
    for report in reports:
        hold = (report.key, report.holder, report.token)
        known = periods.get(hold, report)
        begin, end = min(known.begin, report.begin), max(known.end, report.end)
        periods[hold] = replace(report, begin=begin, end=end)
    return sorted(periods.values(), key=lambda period: period.token)


def violations[Holder](periods: Iterable[Period[Holder]]) -> list[Violation]:
    """Find tokens that are used twice, and periods that begin before one with a lower token ends.

    Tokens give the order, because a holder that was paused can read `begin` after its successor.
    """
    found = []
    previous: dict[str, Period[Holder]] = {}
    last_to_end: dict[str, Period[Holder]] = {}
    for period in sorted(periods, key=lambda period: (period.token, period.begin)):
        key = period.key
        before, lower = previous.get(key), last_to_end.get(key)
        if before and before.token == period.token:
            found.append(_violation("a token is used twice", before, period))
        elif lower and period.begin < lower.end:
            what = "the token falls" if period.end <= lower.begin else "two holders"
            found.append(_violation(what, lower, period))
        previous[key] = period
        if not lower or period.end > lower.end:
            last_to_end[key] = period
    return sorted(found)


def _violation[Holder](what: str, one: Period[Holder], other: Period[Holder]) -> Violation:
    return Violation(max(one.begin, other.begin), f"{one.key}: {what}: {one} and {other}")
