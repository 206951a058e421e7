"""Pauses and gaps in the periods in which programs really worked on keys, in seconds."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from harness.holds import Period

WAKING_S = 0.5
"""Time that a paused program has after it resumes to learn that its keys are gone."""


def awake(period: Period, pauses: Sequence[tuple[float, float]]) -> list[Period]:
    """Return the parts of a period in which its process ran and could know about its keys."""
    parts, begin = [], period.begin
    for paused, resumed in sorted(pauses):
        parts.append(replace(period, begin=begin, end=min(period.end, paused)))
        begin = max(begin, resumed + WAKING_S)
    parts.append(replace(period, begin=begin))
    return [part for part in parts if part.begin < part.end]


def longest_idle(periods: Iterable[Period], keys: Iterable[str], begin: float, end: float) -> float:
    """Return the longest time between `begin` and `end` for which one key had no worker."""
    ordered, longest = sorted(periods, key=lambda period: period.begin), 0.0
    for key in keys:
        covered = begin
        for period in (it for it in ordered if it.key == key):
            longest = max(longest, min(period.begin, end) - covered)
            covered = max(covered, period.end)
        longest = max(longest, end - covered)
    return longest
