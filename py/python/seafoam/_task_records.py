"""What the cluster has recorded about its scheduled tasks."""

from dataclasses import dataclass
from typing import Any, Literal


@dataclass(frozen=True)
class RunRecord:
    """One run of a task. Times are milliseconds since the epoch, by the clock of its host."""

    outcome: Literal["running", "done", "failed", "lost", "overlapped"]
    scheduled_millis: int
    """The scheduled time, or the time of the request for an extra run."""
    started_millis: int
    duration_millis: int | None
    """None unless the run is done or has failed."""
    attempt: int
    """1 for the first attempt of an occurrence, and higher for retries."""
    member: str
    host: str


@dataclass(frozen=True)
class TaskRecord:
    """The record of a task. The times are scheduled times, in milliseconds since the epoch."""

    name: str
    last_run: RunRecord | None
    last_success_millis: int | None
    last_failure_millis: int | None
    """The last occurrence of which an attempt has failed or was lost."""
    last_missed_millis: int | None
    missed: int
    """Number of occurrences that could not start in time."""


def task_record(fields: dict[str, Any]) -> TaskRecord:
    """Convert a result of the native module."""
    run = fields.pop("last_run")
    return TaskRecord(last_run=None if run is None else RunRecord(**run), **fields)


RunRecord.__module__ = TaskRecord.__module__ = "seafoam"
