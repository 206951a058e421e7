"""Gives the jobs of APScheduler and their runs identities on which all processes agree."""

import hashlib
import math
import re
import time
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from apscheduler.triggers.cron import CronTrigger
from apscheduler.triggers.date import DateTrigger
from apscheduler.triggers.interval import IntervalTrigger

type Job = Any
"""APScheduler has no type annotations."""

GENERATED_ID = re.compile(r"[0-9a-f]{12}4[0-9a-f]{19}")
"""APScheduler gives a job without an id a random UUID, which differs between the processes."""

_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")

_MARGIN_SECONDS = 300.0
"""Time for which a run stays claimed after its grace time, for clocks that differ."""

_UNLIMITED_GRACE_SECONDS = 86_400.0
"""Assumed `misfire_grace_time` of a job that has none."""

_DECISION_SECONDS = 30.0
"""Minimum time for the decision about a run that was on time."""

_LONGEST_GRACE_SECONDS = 30 * 86_400.0
_TASK_NAME_BYTES = 90
"""Maximum length of a task's name. It leaves space for the number of an instance."""


@dataclass(frozen=True)
class Occurrence:
    """What identifies one run of a job."""

    task: str
    scheduled: float | None
    """None for a run on demand."""
    deadline: float
    """The wall clock time until which it may wait for a decision."""
    claims: tuple[str, ...]
    """The names that a process must win before it calls the job.

    They alone decide a run that is no task, as that of a date trigger, and a run whose task is
    rejected with `busy`. A task claims them too, because another process may have got that error.
    """
    remember: float
    is_task: bool
    """Whether it runs as a task of the cluster, with a record. Otherwise only the claims decide."""
    is_deferred: bool = False
    """Whether it became due while an earlier run was undecided. It then waits for that run."""

    def deferred(self, job: Job, run_time: datetime) -> Occurrence:
        """Return this run as a deferred one, which must start within the job's grace time."""
        grace = job.misfire_grace_time or _UNLIMITED_GRACE_SECONDS
        deadline = min(self.deadline, run_time.timestamp() + grace)
        return replace(self, deadline=deadline, is_deferred=True)

    def at_startup(self, job: Job) -> Occurrence:
        """Return this run as one that every replica requests at its start, each at another time."""
        grace = job.misfire_grace_time or 0
        window = min(_MARGIN_SECONDS + grace, getattr(job.trigger, "interval_length", math.inf))
        return replace(self, claims=(*self.claims, startup_claim(job)), remember=max(1.0, window))

    def grace(self) -> float:
        """Return the grace period of the task."""
        return max(1.0, self.deadline - (self.scheduled or time.time()))

    def timeout(self) -> float:
        """Return the time that is left for a claim."""
        return max(_DECISION_SECONDS, self.deadline - time.time())


def _stable_repr(value: object) -> str:
    """Return `repr(value)` with the elements of sets in an order that all processes share."""
    if type(value) in (set, frozenset):
        assert isinstance(value, set | frozenset)
        return f"{{{', '.join(sorted(map(_stable_repr, value)))}}}" if value else repr(value)
    if type(value) is dict:
        pairs = (f"{_stable_repr(key)}: {_stable_repr(item)}" for key, item in value.items())
        return f"{{{', '.join(pairs)}}}"
    if type(value) is list:
        return f"[{', '.join(map(_stable_repr, value))}]"
    if type(value) is tuple:
        trailing_comma = "," if len(value) == 1 else ""
        return f"({', '.join(map(_stable_repr, value))}{trailing_comma})"
    return repr(value)


def shared_name(job: Job) -> str:
    """Return the job's name in all processes.

    A job without an id of its own is named by a hash of its function, arguments and trigger.
    """
    if not GENERATED_ID.fullmatch(job.id):
        return str(job.id)
    call = (job.func_ref, job.args, sorted(job.kwargs.items()))
    # The memory addresses in a default `repr` differ between processes.
    text = _ADDRESS.sub("", f"{_stable_repr(call)} {job.trigger}")
    return f"{job.name[:200]} {hashlib.sha256(text.encode()).hexdigest()[:16]}"


def startup_claim(job: Job) -> str:
    """Return the name that the replicas claim for a run at their startup."""
    return f"apscheduler {shared_name(job)} at startup"


def ambiguity(job: Job, *, is_immediate: bool) -> str | None:
    """Return why other processes could not recognise the runs of a job, or None if they can."""
    parts = list(getattr(job.trigger, "triggers", ()))
    for part in parts:
        parts += getattr(part, "triggers", ())  # so that the loop also visits nested triggers
        # Without a start date, an interval begins at the microsecond of its creation.
        if getattr(part, "jitter", None) or (
            isinstance(part, IntervalTrigger) and part.start_date.microsecond
        ):
            return (
                f"job {job.name!r} combines a trigger whose times differ between processes: remove "
                "its jitter, and give an interval a start_date in whole seconds"
            )
    # The time of a job that is due immediately occurs in no other process.
    if (
        is_immediate
        or not isinstance(job.trigger, DateTrigger)
        or not GENERATED_ID.fullmatch(job.id)
    ):
        return None
    # Two processes can add such jobs for different objects, and neither sees the other's.
    owner = getattr(job.func, "__self__", None)
    given = [each for each in (*job.args, *job.kwargs.values()) if each is not owner]
    if _ADDRESS.search(repr(given)):
        return (
            f"job {job.name!r} has an argument without a repr of its own, so other processes "
            "cannot tell it from other jobs: give it an id"
        )
    return None


def check_jitter(job: Job) -> None:
    """Raise ValueError if the times of a job are random."""
    jitter = getattr(job.trigger, "jitter", None)
    if jitter and not isinstance(job.trigger, IntervalTrigger):
        raise ValueError(
            f"job {job.name!r} has a jitter of {jitter} s, so its runs have other times in other "
            "processes: remove it, or use an interval"
        )


def _task_name(name: str) -> str:
    """Return the name if a task accepts it, and otherwise a readable prefix and a hash."""
    data = name.encode(errors="replace")
    if len(data) <= _TASK_NAME_BYTES and name.isprintable():
        return name
    readable = "".join(filter(str.isprintable, data[:70].decode(errors="ignore")))
    return f"{readable} {hashlib.sha256(data).hexdigest()[:16]}"


def occurrence(job: Job, run_time: datetime, *, is_on_demand: bool) -> Occurrence:
    """Return the identity of the run that is due at this time."""
    due, now, name = run_time.timestamp(), time.time(), shared_name(job)
    slot, scheduled, length = str(due), due, 0.0
    if isinstance(job.trigger, IntervalTrigger):
        # Each process counts the intervals from its own start, so their due times differ. They
        # agree on the slot: the number of whole intervals since the epoch.
        length = job.trigger.interval_length
        slot, scheduled = str(int(due // length)), due // length * length
    grace = job.misfire_grace_time or _UNLIMITED_GRACE_SECONDS
    deadline = max(due + grace, now + _DECISION_SECONDS)
    task = _task_name(name)
    if is_on_demand:
        deadline = min(deadline, now + _UNLIMITED_GRACE_SECONDS)
        return Occurrence(task, None, deadline, claims=(), remember=0.0, is_task=True)
    is_task = (
        not isinstance(job.trigger, DateTrigger)
        and due <= now + 1
        and deadline - scheduled < _LONGEST_GRACE_SECONDS
    )
    claims = (f"apscheduler {name} {slot}",)
    remember = length + grace + _MARGIN_SECONDS
    return Occurrence(task, scheduled, deadline, claims, remember, is_task)


def is_moved(job: Job, last_run_time: datetime | None) -> bool:
    """Return whether the application has moved the next run of an interval job."""
    trigger, due = job.trigger, getattr(job, "next_run_time", None)
    if due is None or not isinstance(trigger, IntervalTrigger):
        return False
    if trigger.jitter:
        # Jitter hides the schedule, so only a run that is due now counts as moved.
        return bool(due.timestamp() <= time.time() + 1)
    length = trigger.interval_length
    # A regular run is a whole number of intervals after the start date or the last run.
    origins = [origin for origin in (trigger.start_date, last_run_time) if origin is not None]
    offsets = ((due.timestamp() - origin.timestamp()) % length for origin in origins)
    return all(min(offset, length - offset) > 1e-5 for offset in offsets)


def is_off_schedule(job: Job, last_run_time: datetime | None) -> bool:
    """Return whether the application has moved the next run of an interval or cron job."""
    due = getattr(job, "next_run_time", None)
    if due is None or not isinstance(job.trigger, CronTrigger):
        return is_moved(job, last_run_time)
    return bool(job.trigger.get_next_fire_time(None, due) != due)
