"""The checks of a history. A new one needs an entry in CHECKS, and a control in the tests."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace

from rig.periods import WAKING_S, Period, awake, violations
from rig.production.conditions import CONNECTION_BUDGET
from rig.production.history import (
    Breakdown,
    Connections,
    CutOff,
    Excuse,
    Finding,
    History,
    Hold,
    LostTerm,
    Operation,
    Stall,
    Step,
    Win,
    Window,
)
from rig.production.map_checks import MAP_CHECKS
from rig.production.message_checks import MESSAGE_CHECKS

NEED_ALL_WRITES = {"claim", "occurrence", "run", "lock"}
"""The manual promises nothing about these kinds if the store loses writes."""
NEED_PERMITS = {"job", "key"}
RECORDING_S = 2.0
"""Longest time for which a call waits until its success is recorded."""
SLOW_OPERATION_S = 30.0


def period(hold: Hold, end: float) -> Period:
    """Return a hold as a period. Two tokens of one process count as two holders."""
    return Period(hold.begin, end, hold.name, f"{hold.process} (token {hold.token})", hold.token)


def _conflicts(history: History, parts: Callable[[Hold], list[Period]]) -> Iterator[Finding]:
    by_kind = defaultdict[str, list[Period]](list)
    for hold in history.all(Hold):
        by_kind[hold.kind] += parts(hold)
    for kind, periods in by_kind.items():
        for at, text in violations(periods):
            is_lost = kind in NEED_ALL_WRITES and history.excuses(Excuse.LOST_WRITES, at, at)
            yield Finding(at, text, is_lost)


def one_holder(history: History) -> Iterator[Finding]:
    """Seafoam never confirms two holds of one name at the same time, and terms and tokens rise."""
    return _conflicts(history, lambda hold: [period(hold, hold.held_until)])


def one_worker(history: History) -> Iterator[Finding]:
    """Work has really stopped before its successor begins, unless its process was stalled.

    If a lease is lost during a slow stop, only the first fifth of a lease is guaranteed.
    """
    stalls = defaultdict(list)
    for stall in history.all(Stall):
        stalls[stall.process].append((stall.begin, stall.end))
    losses = history.all(LostTerm)
    leaders_terms = {hold.token for hold in history.all(Hold) if hold.kind == "lead"}

    def guaranteed_until(hold: Hold) -> float:
        for loss in losses:
            # A leader's permits end with its lease. It can warn a little later.
            ends_permit = (
                hold.kind in NEED_PERMITS
                and loss.term in leaders_terms
                and hold.held_until <= loss.at <= hold.worked_until + loss.lease_s / 2
            )
            has_stopped = hold.worked_until <= hold.held_until + loss.lease_s
            if has_stopped and (ends_permit or loss.term == hold.token):
                return min(hold.worked_until, hold.held_until + loss.lease_s / 5)
        return hold.worked_until

    def overlaps(end: Callable[[Hold], float]) -> Iterator[Finding]:
        return _conflicts(
            history, lambda hold: awake(period(hold, end(hold)), stalls[hold.process])
        )

    findings = list(overlaps(guaranteed_until))
    yield from findings
    times = {finding.at for finding in findings}
    for finding in overlaps(lambda hold: hold.worked_until):
        if finding.at not in times:
            yield replace(finding, is_excused=True)


def one_winner(history: History) -> Iterator[Finding]:
    """A claim has one winner, and an occurrence of a task runs once."""
    previous: dict[tuple[str, int], Win] = {}
    for win in sorted(history.all(Win), key=lambda win: win.at):
        if first := previous.get((win.kind, win.number)):
            text = f"{first.process} and {win.process} both got {win.kind} {win.number}"
            is_lost = history.excuses(Excuse.LOST_WRITES, first.at, first.at)
            yield Finding(win.at, text, is_lost and win.kind in NEED_ALL_WRITES)
        previous[win.kind, win.number] = win


def _steps(history: History) -> list[Step]:
    return sorted(history.all(Step), key=lambda step: step.at)


def _may_be_unrecorded(history: History, success: Step) -> bool:
    """Return whether the process lost the store between its success and the end of its call."""
    returns = [
        step.at
        for step in history.all(Step)
        if (step.kind, step.process, step.number) == ("return", success.process, success.number)
        and step.at >= success.at
    ]
    begin, end = success.at, min([success.at + RECORDING_S, *returns])
    absences: list[CutOff | Stall] = [*history.all(CutOff), *history.all(Stall)]
    return history.excuses(Excuse.LOST_WRITES, begin, end) or any(
        absence.process == success.process
        and absence.begin <= end
        and begin <= absence.end + WAKING_S
        for absence in absences
    )


def one_success(history: History) -> Iterator[Finding]:
    """An occurrence with retries does not start again after it has succeeded."""
    successes: dict[int, Step] = {}
    for step in _steps(history):
        if step.kind == "success":
            successes[step.number] = step
        elif step.kind == "attempt" and (success := successes.get(step.number)):
            text = f"{step.process} repeated {step.number} after the success of {success.process}"
            yield Finding(step.at, text, _may_be_unrecorded(history, success))


def retries_continue(history: History) -> Iterator[Finding]:
    """Once an occurrence has started, its calls end only after a success, or with an error."""
    started: dict[int, float] = {}
    succeeded = set[int]()
    for step in _steps(history):
        if step.kind == "attempt":
            started.setdefault(step.number, step.at)
        elif step.kind == "success":
            succeeded.add(step.number)
        elif step.number in started and step.number not in succeeded:
            is_lost = history.excuses(Excuse.LOST_WRITES, started[step.number], step.at)
            yield Finding(step.at, f"{step.process} dropped the retries of {step.number}", is_lost)


def connection_budget(history: History) -> Iterator[Finding]:
    """No node exceeds its budget of server connections. Each excess is reported with its peak."""
    windows = [window for window in history.all(Window) if window.cause is Excuse.LOST_RESETS]

    def finding(excess: list[Connections], end: float) -> Finding:
        peak = max(excess, key=lambda sample: sample.count)
        is_excused = any(window.begin <= excess[0].at and end <= window.end for window in windows)
        return Finding(peak.at, f"{peak.process} had {peak.count} server connections", is_excused)

    excesses = defaultdict(list)
    for sample in history.all(Connections):
        if sample.count > CONNECTION_BUDGET:
            excesses[sample.process].append(sample)
        elif sample.process in excesses:
            yield finding(excesses.pop(sample.process), sample.at)
    end_of_run = max(history.last_done.values(), default=math.inf)
    for excess in excesses.values():
        yield finding(excess, max(end_of_run, excess[-1].at))


def application_unharmed(history: History) -> Iterator[Finding]:
    """The application's queries, logins, migrations and backups succeed."""
    for operation in history.all(Operation):
        seconds = operation.end - operation.begin
        if operation.error is not None or seconds > SLOW_OPERATION_S:
            text = f"{operation.kind}, after {seconds:.1f} s: {operation.error or 'too slow'}"
            is_outage = history.excuses(Excuse.OUTAGE, operation.begin, operation.end)
            yield Finding(operation.end, text, is_outage)


def progress(history: History) -> Iterator[Finding]:
    """All work resumes after each fault, and processes exit when they should and only then."""
    for breakdown in history.all(Breakdown):
        yield Finding(breakdown.at, breakdown.text)


CHECKS = (
    one_holder,
    one_worker,
    one_winner,
    one_success,
    retries_continue,
    connection_budget,
    application_unharmed,
    progress,
    *MESSAGE_CHECKS,
    *MAP_CHECKS,
)
