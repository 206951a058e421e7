"""Checks the periods in which programs really worked on keys."""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

WAKING_S = 0.5
"""Time that a paused program has after it resumes to learn that its keys are gone."""


@dataclass(frozen=True, order=True)
class Period:
    """One process worked on a key, with a number for fencing. Times are in seconds."""

    begin: float
    end: float
    key: str
    process: str
    number: int


def awake(period: Period, pauses: Sequence[tuple[float, float]]) -> list[Period]:
    """Return the parts of a period in which its process ran and could know about its keys."""
    parts, begin = [], period.begin
    for paused, resumed in sorted(pauses):
        parts.append(replace(period, begin=begin, end=min(period.end, paused)))
        begin = max(begin, resumed + WAKING_S)
    parts.append(replace(period, begin=begin))
    return [part for part in parts if part.begin < part.end]


def _by_key(periods: Iterable[Period]) -> dict[str, list[Period]]:
    by_key = defaultdict(list)
    for period in sorted(periods):
        by_key[period.key].append(period)
    return by_key


def violations(periods: Iterable[Period]) -> list[tuple[float, str]]:
    """Return time and description of each overlap, and of each number that does not rise."""
    found = []
    for key, all_of_key in _by_key(periods).items():
        last = all_of_key[0]
        for period in all_of_key[1:]:
            pair = f"{last.process} and {period.process}"
            if period.process == last.process:
                if period.number < last.number:
                    found.append((period.begin, f"the number of {key} fell at {last.process}"))
            elif period.begin < last.end:
                both_s = min(last.end, period.end) - period.begin
                found.append((period.begin, f"{pair} both worked on {key} for {both_s:.2f} s"))
            elif period.number <= last.number:
                found.append((period.begin, f"the number of {key} did not rise between {pair}"))
            if period.end >= last.end:
                last = period
    return sorted(found)


def longest_idle(periods: Iterable[Period], keys: Iterable[str], begin: float, end: float) -> float:
    """Return the longest time between `begin` and `end` for which one key had no worker."""
    by_key, longest = _by_key(periods), 0.0
    for key in keys:
        covered = begin
        for period in [*by_key.get(key, ()), Period(end, math.inf, key, "", 0)]:
            longest = max(longest, min(period.begin, end) - covered)
            covered = max(covered, period.end)
    return longest
