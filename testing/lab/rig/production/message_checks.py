"""The checks of what `replicas/messenger.py` reports."""

import bisect
from collections import defaultdict
from collections.abc import Iterator

from rig.production.history import Finding, History, Traffic

JOINING_S = 5.0
"""Time after which a newcomer must get the messages of all senders, even before `ready`."""
REPORT_S = 30.0
"""Time in which a message must arrive or be reported, and in which presence must converge."""


def once_in_order(history: History) -> Iterator[Finding]:
    """Messages arrive intact, once and in their sender's order. A request is served once."""
    last = defaultdict[tuple[str, str], int](int)
    served = set[tuple[str, int]]()
    for step in history.all(Traffic):
        is_wrong = step.kind == "damaged"
        if step.kind == "received":
            is_wrong = step.number <= last[step.process, step.sender]
            last[step.process, step.sender] = step.number
        elif step.kind == "served":
            is_wrong = (step.sender, step.number) in served
            served.add((step.sender, step.number))
        if is_wrong:
            yield Finding(step.at, f"{step.process}: {step.kind} {step.number} of {step.sender}")


def _silent_losses(own: list[Traffic], sent: list[Traffic]) -> Iterator[Traffic]:
    """Yield the messages that a process with these steps lacks without a report."""
    received = {(step.sender, step.number) for step in own if step.kind == "received"}
    newest = dict(sorted(received))
    reports = [step.at for step in own if step.kind == "lagged"]
    end = next((step.at for step in own if step.kind == "leaving"), own[-1].at)
    first = bisect.bisect(sent, own[0].at, key=lambda message: message.at)
    last = bisect.bisect(sent, end, key=lambda message: message.at)
    owed_from = min([own[0].at + JOINING_S, *(step.at for step in own if step.kind == "ready")])
    known = set[str]()
    for message in sent[first:last]:
        if (message.sender, message.number) in received:
            known.add(message.sender)
            continue
        is_owed = message.sender in known or owed_from < message.at
        is_due = message.number < newest.get(message.sender, 0) or message.at + REPORT_S < end
        is_reported = any(message.at < at < message.at + REPORT_S for at in reports)
        if is_owed and is_due and not is_reported and message.process != own[0].process:
            yield message


def no_silent_loss(history: History) -> Iterator[Finding]:
    """Each message arrives, or `lagged` follows it. Each pair of processes is reported once."""
    steps = sorted(history.all(Traffic), key=lambda step: step.at)
    sent = [step for step in steps if step.kind == "sent"]
    by_process = defaultdict(list)
    for step in steps:
        by_process[step.process].append(step)
    for process, own in by_process.items():
        for lost in {message.process: message for message in _silent_losses(own, sent)}.values():
            yield Finding(lost.at, f"{process} lacks message {lost.number} of {lost.process}")


def _has_missed_a_newcomer(steps: list[Traffic], report: Traffic) -> bool:
    """Return whether a new process lacks a message of another one that has started with it."""
    since = report.at - JOINING_S
    new = {step.process: step.at for step in steps if step.kind == "joined" and since < step.at}
    joined = new.pop(report.process, report.at)
    own = (step for step in steps if step.process == report.process)
    received = {(step.sender, step.number) for step in own if step.kind == "received"}
    sent = (step for step in steps if step.kind == "sent" and joined < step.at < report.at)
    return any(step.process in new and (step.sender, step.number) not in received for step in sent)


def no_needless_lagged(history: History) -> Iterator[Finding]:
    """An orderly deployment causes no `lagged`, unless the machine has stalled a process."""
    steps = list(history.all(Traffic))
    for step in (step for step in steps if step.kind == "lagged"):
        at = step.at
        if not history.is_disrupted(at, at) and not _has_missed_a_newcomer(steps, step):
            yield Finding(at, f"{step.process} got lagged", history.is_stalled(at, at))


def presence_converges(history: History) -> Iterator[Finding]:
    """The presence list of a process never differs from the group's members for long."""
    wrong_since: dict[str, float] = {}
    for step in history.all(Traffic):
        if step.kind == "right presence":
            wrong_since.pop(step.process, None)
        elif step.kind == "wrong presence":
            since = wrong_since.setdefault(step.process, step.at)
            if since + REPORT_S < step.at:
                del wrong_since[step.process]
                yield Finding(since, f"{step.process} has a wrong presence list")


MESSAGE_CHECKS = (once_in_order, no_silent_loss, no_needless_lagged, presence_converges)
