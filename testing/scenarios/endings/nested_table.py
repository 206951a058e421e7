"""The cells in which one hold is inside another, and what must happen in them."""

import itertools
from typing import NamedTuple

from table import KINDS, LANGUAGES, LONG_LEASE_S, SHORT_LEASE_S

HOLDS = ("outer", "inner")
DISTURBANCES = (
    *itertools.product(["stop"], HOLDS),
    ("shutdown", "both"),
    *itertools.product(["lost"], [*HOLDS, "both"]),
)
# It outlasts an outage. A longer one would delay the first lead of the cluster too much.
LONG_LEADER_LEASE_S = 25


class NestedCell(NamedTuple):
    language: str
    outer: str
    inner: str
    ending: str
    situation: str
    target: str
    """The hold that is stopped or lost: `outer`, `inner` or `both`."""

    has_default_times = False
    exceeds_work_timeout = True

    def __str__(self):
        return "-".join(self)

    @property
    def setup(self):
        return "postgres" if self.situation == "lost" else "machine"

    @property
    def kinds(self):
        return {"outer": self.outer, "inner": self.inner}

    @property
    def disturbed(self):
        return HOLDS if self.target == "both" else (self.target,)

    def is_lost(self, hold):
        return self.situation == "lost" and hold in self.disturbed

    def lease_s(self, hold):
        """An outage ends the hold with the short lease. The other one must be released."""
        return SHORT_LEASE_S if self.is_lost(hold) else LONG_LEASE_S

    @property
    def leader_lease_s(self):
        has_kept_job = any(self.kinds[hold] == "job" and not self.is_lost(hold) for hold in HOLDS)
        outlasts_outage = has_kept_job and self.situation == "lost"
        return LONG_LEADER_LEASE_S if outlasts_outage else SHORT_LEASE_S


def why_not(cell):
    """Return why a cell makes no sense, or None."""
    if cell.situation == "lost" and cell.target != "both" and cell.outer == cell.inner == "job":
        return "the jobs of a node have the same lease, so an outage ends both"
    is_blocking = cell.language == "python-threads"
    if is_blocking and cell.situation == "stop" and cell.kinds[cell.target] != "job":
        return "the application cannot tell a task or lock to stop"
    if cell.language in ("c", "cpp") and cell.situation == "stop":
        return "the application cannot tell a run to stop"
    if cell.language == "rust" and cell.situation == "stop":
        return "a call is cancelled by dropping its future, so the function cannot return"
    if cell.language == "rust" and cell.ending == "complete":
        return "the outer future awaits the inner call, and is dropped there when it must stop"
    if cell.language == "java" and cell.ending == "complete":
        return "an interruption arrives without a look"
    return None


def cells():
    rows = [
        (*pair, "check", *disturbance)
        for pair in itertools.product(KINDS, KINDS)
        for disturbance in DISTURBANCES
    ]
    pairs_without_jobs = itertools.product(("task", "lock"), repeat=2)
    rows += [(*pair, "complete", "shutdown", "both") for pair in pairs_without_jobs]
    rows += [("job", "task", "complete", *end) for end in (("shutdown", "both"), ("stop", "outer"))]
    every = (NestedCell(language, *row) for language in LANGUAGES for row in rows)
    return [cell for cell in every if not why_not(cell)]


def is_task_spared(cell):
    """The interrupt or cancellation of a job waits for the end of a task."""
    is_interrupted = cell.language in ("java", "python-asyncio")
    return is_interrupted and (cell.outer, cell.inner, cell.target) == ("job", "task", "outer")


def may_commit(cell):
    """`to_thread` returns its result if the node leaves or `run_task` is cancelled."""
    if cell.ending == "complete" or is_task_spared(cell):
        return True
    kinds = {cell.kinds[hold] for hold in cell.disturbed}
    if cell.inner == "task":
        kinds.discard("job")  # a task may finish although the job around it has ended
    is_held_back = not kinds or (cell.situation != "lost" and "job" not in kinds)
    is_own_cancellation = cell.situation == "stop" and "task" not in {*kinds, cell.inner}
    return cell.language == "python-asyncio" and is_held_back and not is_own_cancellation


def must_succeed(cell):
    """Return whether the functions of both holds complete without having seen their stop."""
    return cell.ending == "complete"


def faults(cell, seen):
    """Return everything that contradicts the guarantees."""
    if seen.stuck:
        return {f"stuck until {seen.stuck}"}
    found, lines = set(), seen.lines
    if "commit" in lines and not may_commit(cell):
        found.add("the inner work commits after it had to stop")
    if cell.target == "inner" and "told" in lines:
        found.add("the outer work is stopped with the inner one")
    for hold in HOLDS:
        is_taken_early = f"{hold}-successor" in lines[: lines.index(f"{hold}-end")]
        if is_taken_early and not cell.is_lost(hold):
            found.add(f"overlap in the {hold} hold")
        is_repeated = f"{hold}-successor" in lines or f"{hold}-again" in lines
        if cell.kinds[hold] == "task" and must_succeed(cell) and is_repeated:
            found.add(f"the {hold} task is repeated")
    if cell.inner == "task" and not {"commit", "inner-successor", "inner-again"} & set(lines):
        found.add("the inner task is lost")
    if (must_succeed(cell) or is_task_spared(cell)) and "commit" not in lines:
        found.add("the inner work has not completed")
    is_cancelled = cell.language == "python-asyncio" and cell.situation == "stop"
    if must_succeed(cell) and ("raised" if is_cancelled else "returned") not in lines:
        found.add("the call has not returned")
    if cell.outer == "lock" and cell.is_lost("outer") and "raised" not in lines:
        found.add("the call has not raised")
    # The JVM reports the signal, even after an orderly shutdown.
    if seen.exit_code != (143 if cell.language == "java" else 0):
        found.add(f"the exit code is {seen.exit_code}")
    return found
