"""Scheduled tasks and the functions of leaders: the part that both forms share."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from types import CoroutineType
from typing import Literal

from seafoam._errors import SeafoamError, failure
from seafoam._log import records
from seafoam._native import NativeRun
from seafoam._words import ErrorCode
from seafoam._work import next_rank, report_held

type Overlap = Literal["wait", "skip", "allow"]


def timestamp(scheduled: datetime | float | None) -> float | None:
    """Return a scheduled time in seconds since the epoch."""
    if not isinstance(scheduled, datetime):
        return scheduled
    if scheduled.utcoffset() is None:
        raise failure(
            ErrorCode.INVALID_CONFIG,
            f"scheduled = {scheduled} has no time zone, so it can mean another time on other hosts "
            "or after a change of daylight saving time: pass an aware datetime or a timestamp",
        )
    return scheduled.timestamp()


def reject_coroutine(returned: object) -> None:
    """Raise TypeError if a function has returned a coroutine, whose work would never be done."""
    if isinstance(returned, CoroutineType):
        returned.close()
        raise TypeError(
            f"the function returned the coroutine {returned.__qualname__}, which has not run: "
            "await it, with the cluster for asyncio"
        )


def describe(error: BaseException | None) -> str | None:
    """Return the text with which the library logs a failure."""
    if error is None:
        return None
    text = "".join(traceback.format_exception(error)).rstrip()
    return text.encode(errors="replace").decode()  # the library rejects lone surrogates


@contextmanager
def reporting_end() -> Iterator[None]:
    """Log an error that ends a worker for good, because no caller would see it."""
    try:
        yield
    except SeafoamError:
        pass  # the library has logged it
    except Exception:  # noqa: BLE001 - it is logged
        records.exception("the function of run_as_leader will not run again in this process")


class BaseRun:
    """One call of the function of a task or a leader."""

    def __init__(self, native: NativeRun) -> None:
        """Create a run. Applications get runs from `run_task` and `run_as_leader`."""
        self._native, self._rank = native, next_rank()

    @property
    def token(self) -> int:
        """The fencing token, higher than those of all earlier runs. For a leader, the term."""
        return self._native.token()

    @property
    def attempt(self) -> int:
        """1 for the first attempt, and higher for retries."""
        return self._native.attempt()

    def held(self) -> bool:
        """Return whether this run still excludes all others. Each call reads the clock.

        It is also false if the caller is inside another hold that has told it to stop.
        """
        return report_held(self._rank, self._native.is_held)

    def progress(self) -> None:
        """Report progress, which restarts the `progress_timeout` of `run_as_leader`."""
        self._native.progress()
