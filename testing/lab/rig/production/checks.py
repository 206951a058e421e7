"""The checks of a history. A new one needs an entry in CHECKS, and a control in the tests."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace

from harness.holds import Period, merged, violations
from rig.periods import WAKING_S, awake, longest_idle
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
    TaskCall,
    Win,
    Window,
)
from rig.production.map_checks import MAP_CHECKS
from rig.production.message_checks import MESSAGE_CHECKS

NEED_ALL_WRITES = {"claim", "occurrence"}
"""The manual promises nothing about these kinds if the store loses writes."""
NEED_PERMITS = {"job", "key"}
RECORDING_S = 2.0
"""Longest time for which a call waits until its success is recorded."""
SLOW_OPERATION_S = 30.0
PLAIN = "plain row"
REPRIEVE_S = 15.0
"""Longest time for which others wait for a holder that may have survived an outage."""
SECOND_CONNECTION_S = 5.0
"""Time for the additional login that checks where the URL leads."""


def period(hold: Hold, end: float) -> Period:
    """Return a hold as a period."""
    return Period(hold.name, hold.process, hold.token, hold.begin, end)


def _conflicts(history: History, parts: Callable[[Hold], list[Period]]) -> Iterator[Finding]:
    by_kind = defaultdict[str, list[Period]](list)
    for hold in history.all(Hold):
        by_kind[hold.kind] += parts(hold)
    by_kind.pop(PLAIN, None)
    for periods in by_kind.values():
        yield from (Finding(at, text) for at, text in violations(merged(periods)))


def _absences(history: History, process: str, begin: float, end: float) -> list[float]:
    """Return the durations of the cuts and stalls of a process between `begin` and `end`."""
    absences: list[CutOff | Stall] = [*history.all(CutOff), *history.all(Stall)]
    return [
        absence.end - absence.begin
        for absence in absences
        if absence.process == process and absence.begin <= end and begin <= absence.end + WAKING_S
    ]


def one_holder(history: History) -> Iterator[Finding]:
    """Seafoam never confirms two holds of one name at the same time, and terms and tokens rise."""
    return _conflicts(history, lambda hold: [period(hold, hold.held_until)])


def one_worker(history: History) -> Iterator[Finding]:
    """Work has really stopped before its successor begins, unless its process was stalled.

    If a cut or stall ends a lease during a slow stop, only its first fifth is guaranteed.
    """
    stalls = defaultdict(list)
    for stall in history.all(Stall):
        stalls[stall.process].append((stall.begin, stall.end))
    losses = [
        loss
        for loss in history.all(LostTerm)
        if _absences(history, loss.process, loss.at - loss.lease_s, loss.at)
    ]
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

    def guaranteed(hold: Hold) -> list[Period]:
        return awake(period(hold, guaranteed_until(hold)), stalls[hold.process])

    findings = list(_conflicts(history, guaranteed))
    yield from findings
    times = {finding.at for finding in findings}
    for finding in _conflicts(history, lambda hold: [period(hold, hold.worked_until)]):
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
    longest_s = max(_absences(history, success.process, begin, end), default=0)
    # The lease has begun at the last renewal, and the next one needs time too.
    has_expired = longest_s > history.conditions.task_lease_s / 2
    return has_expired or history.excuses(Excuse.LOST_WRITES, begin, end)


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


def each_occurrence_runs(history: History) -> Iterator[Finding]:
    """An occurrence runs if one of its callers stays. Only one without retries has an excuse."""
    seen = {(True, step.number) for step in history.all(Step) if step.kind == "attempt"}
    seen |= {(False, win.number) for win in history.all(Win) if win.kind == "occurrence"}
    reported_until = _end_of_run(history) - RECORDING_S
    for call in history.all(TaskCall):
        if (call.has_retries, call.number) not in seen and call.end < reported_until:
            seen.add((call.has_retries, call.number))
            is_excused = not call.has_retries and _is_troubled(history, call.begin, call.end)
            text = f"occurrence {call.number} never ran, although {call.process} called for it"
            yield Finding(call.begin, text, is_excused)


def _end_of_run(history: History) -> float:
    return max(history.last_done.values(), default=math.inf)


def _is_troubled(history: History, begin: float, end: float) -> bool:
    return history.is_disrupted(begin, end) or history.is_stalled(begin, end)


def idle_times(history: History, *kinds: str) -> list[float]:
    """Return for each fault the longest time for which work of these kinds had no holder."""
    work = [period(hold, hold.held_until) for hold in history.all(Hold) if hold.kind in kinds]
    names, last, times = {part.key for part in work}, _end_of_run(history), []
    for fault in history.faults():
        near = [part for part in work if part.begin <= fault.end and fault.begin <= part.end]
        times.append(longest_idle(near, names, fault.begin, min(fault.end, last)))
    return times


def as_steady_as_a_plain_row(history: History) -> Iterator[Finding]:
    """The job is idle no longer than the plain row, apart from the documented waits."""
    if PLAIN not in history.last_done:
        return
    # A fault can hit only the job's holder. An expiry, a recovery and a reprieve then follow.
    allowed_s = 3 * history.conditions.lease_s + REPRIEVE_S
    times = idle_times(history, "job"), idle_times(history, PLAIN)
    for fault, job_s, plain_s in zip(history.faults(), *times, strict=True):
        if job_s > plain_s + allowed_s:
            text = f"the job was idle for {job_s:.1f} s, and the plain row for {plain_s:.1f} s"
            yield Finding(fault.begin, text)


def _excesses(history: History, limit: int) -> Iterator[tuple[float, float, Connections]]:
    """Yield the begin, end and peak of each period in which a node had more connections."""
    samples, excesses = history.all(Connections), defaultdict(list)
    processes, end = {sample.process for sample in samples}, _end_of_run(history)
    for sample in samples + [Connections(process, 0, end) for process in processes]:
        if sample.count > limit:
            excesses[sample.process].append(sample)
        elif excess := excesses.pop(sample.process, None):
            yield excess[0].at, sample.at, max(excess, key=lambda sample: sample.count)


def one_connection(history: History) -> Iterator[Finding]:
    """A node keeps a second server connection only in failures."""
    for begin, end, peak in _excesses(history, 1):
        late = end - SECOND_CONNECTION_S
        if begin < late and not _is_troubled(history, late, late):
            yield Finding(late, f"{peak.process} kept up to {peak.count} server connections")


def connection_budget(history: History) -> Iterator[Finding]:
    """No node exceeds its budget of server connections."""
    windows = [window for window in history.all(Window) if window.cause is Excuse.LOST_RESETS]
    for begin, end, peak in _excesses(history, CONNECTION_BUDGET):
        is_excused = peak.count <= 2 * CONNECTION_BUDGET and any(
            window.begin <= begin and end <= window.end for window in windows
        )
        yield Finding(peak.at, f"{peak.process} had {peak.count} server connections", is_excused)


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
    each_occurrence_runs,
    as_steady_as_a_plain_row,
    one_connection,
    connection_budget,
    application_unharmed,
    progress,
    *MESSAGE_CHECKS,
    *MAP_CHECKS,
)
CEILINGS = {
    "one_worker": 100,  # a paused replica can have all keys, and each can move several times
    "one_winner": 10,
    "one_success": 3,
    "retries_continue": 6,
    "each_occurrence_runs": 20,
    "connection_budget": 6,
    "application_unharmed": 100,
    "no_needless_lagged": 20,
}
"""Maximum number of excused findings of a check in one fault. Further ones are violations."""
