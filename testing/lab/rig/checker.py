"""Checks of a history. Each function returns the violations that it finds."""

from collections.abc import Sequence
from itertools import pairwise

from rig.history import SECOND, History, Tenure, slept


def problems(history: History) -> list[str]:
    """Return the violations of all rules that must hold at any time."""
    found = two_leaders(history) + terms(history.tenures) + register(history) + wakings(history)
    if slept() - history.suspended > SECOND // 1000:
        found.append("this machine was suspended meanwhile: the clock of the agents did not count")
    if not history.tenures:
        found.append("nobody led at any time: nothing was tried")
    return found


def two_leaders(history: History) -> list[str]:
    """Find two nodes for which is_leader() was true at the same instant."""
    ordered = sorted(history.tenures, key=lambda each: (each.begin, each.end))
    found = []
    longest: Tenure | None = None  # the earlier tenure that ends last
    for each in ordered:
        if longest is not None and each.begin <= longest.end:
            both = (min(each.end, longest.end) - each.begin) / 1e6
            found.append(
                f"two leaders for {both:.1f} ms from {history.seconds(each.begin):.3f} s: "
                f"{_who(longest)} and {_who(each)}"
            )
        if longest is None or each.end > longest.end:
            longest = each
    return found


def terms(tenures: Sequence[Tenure]) -> list[str]:
    """Find terms that are not higher than that of the previous leader."""
    ordered = sorted(tenures, key=lambda each: each.begin)
    return [
        f"the term does not rise: {_who(earlier)}, then {_who(later)}"
        for earlier, later in pairwise(ordered)
        if later.term <= earlier.term
    ]


def register(history: History) -> list[str]:
    """Find tokens with two owners, tokens that fall, and valid writes that were refused."""
    found = []
    owners: dict[int, str] = {}
    highest = 0
    for write in history.writes:
        if write.accepted:
            owner = owners.setdefault(write.term, write.node)
            if owner != write.node:
                found.append(f"token {write.term} was taken from {owner} and from {write.node}")
            if write.term < highest:
                found.append(f"token {write.term} of {write.node} was taken after {highest}")
        elif write.term >= highest:
            found.append(f"token {write.term} of {write.node} was refused after {highest}")
        highest = max(highest, write.term)
    return found


def wakings(history: History) -> list[str]:
    """Find processes that still lead after a pause that was longer than their lease.

    After a shorter pause, the tenure goes on.
    """
    found = []
    for woke in history.woke:
        stopped = woke.at - woke.gap
        held = [it for it in history.tenures if it.node == woke.node and it.end <= woke.at]
        others = [
            it for it in history.tenures if it.node != woke.node and stopped < it.begin < woke.at
        ]
        if held and others and woke.leads:
            found.append(f"{woke.node} led when it woke, although {_who(others[0])} did meanwhile")
    return found


def _who(tenure: Tenure) -> str:
    return f"{tenure.node} (term {tenure.term})"
