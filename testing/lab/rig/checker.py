"""Checks of a history. Each function returns the violations that it finds."""

from harness.holds import Period, violations
from rig.history import SECOND, History, slept


def problems(history: History) -> list[str]:
    """Return the violations of all rules that must hold at any time."""
    found = leaders(history) + register(history) + wakings(history)
    if slept() - history.suspended > SECOND // 1000:
        found.append("this machine was suspended meanwhile: the clock of the agents did not count")
    if not history.tenures:
        found.append("nobody led at any time: nothing was tried")
    return found


def leaders(history: History) -> list[str]:
    """Find two nodes for which is_leader() was true at one instant, and terms that do not rise."""
    periods = [
        Period("lead", it.node, it.term, history.seconds(it.begin), history.seconds(it.end))
        for it in history.tenures
    ]
    return [violation.text for violation in violations(periods)]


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
            found.append(f"{woke.node} led when it woke, although {others[0].node} did meanwhile")
    return found
