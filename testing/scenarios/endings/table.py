"""The table of endings: its cells, those that make no sense, and what must happen in the others."""

import itertools
import re
from typing import NamedTuple

LANGUAGES = ("python-asyncio", "python-threads", "node", "go", "java", "c", "cpp", "rust")
KINDS = ("job", "task", "lock")
ENDINGS = ("return", "fail", "throw", "exit", "heed", "ignore", "listen", "hang", "never")
SITUATIONS = ("ordinary", "shutdown", "lost")
COMPLETING = ("return", "ignore", "listen", "pretend")
BREAKING = ("fail", "throw", "exit")
# The short lease is the default with PostgreSQL. No story waits as long as the long one.
SHORT_LEASE_S, LONG_LEASE_S = 5, 900


class Cell(NamedTuple):
    language: str
    kind: str
    ending: str
    situation: str
    setup: str
    has_default_times: bool = False

    def __str__(self):
        words = [self.language, self.kind, self.ending, self.situation, self.setup]
        return "-".join(words + ["migration"] * self.has_default_times)

    @property
    def is_job(self):
        return self.kind in ("job", "watched", "twins")

    @property
    def outlasts_leave(self):
        """Whether the function still runs when `work_timeout_millis` has passed."""
        return self.situation == "shutdown" and self.ending not in ("return", "fail")

    @property
    def exceeds_work_timeout(self):
        """In the other cells, `work_timeout_millis` is too long to be what moves the work."""
        is_unstarted = self.ending == "never" and self.kind != "watched"
        return self.outlasts_leave or self.situation == "lost" or is_unstarted

    @property
    def is_awaited_after_loss(self):
        """A holder that has lost only the store can still tell the leader that its job runs."""
        return self.is_job and self.situation == "lost" and self.setup == "postgres"

    @property
    def leader_lease_s(self):
        return SHORT_LEASE_S

    @property
    def lease_s(self):
        """A short lease shows that a hold is renewed, and a long one that it is released."""
        is_kept = self.outlasts_leave and self.ending in ("ignore", "throw")
        can_expire = is_kept or self.situation == "lost" or self.ending in ("hang", "never")
        return SHORT_LEASE_S if can_expire else LONG_LEASE_S


def rows():
    """Return each combination of a kind, an ending and a situation."""
    return [
        *itertools.product(KINDS, ENDINGS, SITUATIONS),
        ("watched", "hang", "ordinary"),
        ("watched", "hang", "shutdown"),
        ("watched", "never", "ordinary"),
        ("twins", "return", "ordinary"),
    ]


def why_no_story(ending, situation):
    """Return why a row makes no sense in any language, or None."""
    match ending, situation:
        case "ignore", "ordinary":
            return "without a stop, this is the ending `return`"
        case "listen", "ordinary" | "lost":
            return "while the cluster stays open, this is the ending `hang`"
        case "never", "shutdown" | "lost":
            return "a stuck application does not call `leave`, and has no work that could overlap"
    return None


def why_not(cell):
    """Return why a cell makes no sense in its language, or None."""
    match cell.ending, cell.language:
        case "throw", "c":
            return "C has no exceptions"
        case "exit", "node" | "java" | "rust":
            return "a function cannot end its thread, except by throwing"
        case "never", "python-threads" | "go" | "java" | "cpp" | "plain":
            return "the thread that waits also calls the function"
        case "heed", "rust" if cell.situation == "ordinary":
            return "a call is cancelled by dropping its future, so the function cannot return"
        case "heed", "c" | "cpp" if cell.situation == "ordinary":
            return "the application cannot tell a run to stop"
        case "heed", "python-threads" if cell.situation == "ordinary" and not cell.is_job:
            return "the application cannot tell a task or lock to stop"
    return None


def sees_stop(cell):
    """Return whether the function of a task or lock learns that it must stop."""
    is_told = cell.situation == "lost" or cell.outlasts_leave
    # `to_thread` holds a cancellation back, unless the lease is lost.
    is_held_back = cell.ending in ("ignore", "listen") and cell.situation != "lost"
    # An interruption or a cancellation arrives without a look.
    is_interrupted = cell.language == "java" or (
        cell.language == "python-asyncio" and not is_held_back
    )
    # The end of the events may have cut off its input. Go needs a context to notice that, and C
    # a call of `seafoam_run_set_inside`.
    is_cut_off = cell.ending == "listen" and cell.language not in ("go", "c")
    return cell.ending == "heed" or is_cut_off or (is_told and is_interrupted)


def succeeds(cell):
    """Return whether the first run of a task counts as a success."""
    return cell.ending in COMPLETING and not sees_stop(cell)


def runs_again(cell):
    """Return whether the holder must get its job a second time."""
    has_lost_caller = cell.ending == "exit" and cell.language in ("c", "cpp")
    has_ended = cell.ending in ("return", *BREAKING)
    return cell.is_job and cell.situation == "ordinary" and has_ended and not has_lost_caller


def harms(cell, seen):
    """Return what has hurt the application. This does not depend on how the work is coordinated."""
    found = set()
    if seen.stuck:
        found.add(f"stuck until {seen.stuck}")
    if seen.has_overlap():
        found.add("overlap")
    if cell.kind == "task" and not seen.stuck:
        completed = seen.lines.count("done") + seen.lines.count("successor")
        found |= {0: {"work is lost"}, 1: set()}.get(completed, {"work is repeated"})
    return found


def accepted_harms(cell):
    """Return the harms that the guarantees allow in a cell."""
    accepted = set()
    is_given_up = cell.situation == "lost" and not cell.is_awaited_after_loss
    if cell.ending == "hang" and (cell.kind == "watched" or is_given_up):
        accepted.add("overlap")  # nothing can stop the function, and the work must continue
    if cell.kind == "task" and cell.ending in COMPLETING and sees_stop(cell):
        accepted.add("work is repeated")  # a return after a stop may have been an early one
    return accepted


def expected_result(cell, seen):
    """Return how the holder's call must end, or None if it does not, or if either way is right."""
    if cell.is_job or cell.ending in ("hang", "never"):
        return None
    if cell.kind == "task":
        return "returned" if succeeds(cell) or seen.lines.count("begin") > 1 else "raised"
    if cell.ending in BREAKING or cell.situation == "lost":
        return "raised"
    return None if cell.outlasts_leave else "returned"


def faults(cell, seen):
    """Return everything that contradicts the guarantees."""
    found = harms(cell, seen) - accepted_harms(cell)
    if seen.stuck:
        return found
    if (result := expected_result(cell, seen)) and result not in seen.lines:
        found.add(f"the call has not {result}")
    if cell.kind == "task" and cell.ending != "never":
        outcome, attempt = seen.record or ("missing", 0)
        if outcome != "done" or (attempt == 1) != succeeds(cell):
            found.add(f"the last run is recorded as {outcome} at attempt {attempt}")
    is_logged = re.search(r"the function of .*work.* failed", seen.log)
    if runs_again(cell) and cell.ending in BREAKING and not is_logged:
        found.add("the failure is not logged")
    # The JVM reports the signal, even after an orderly shutdown.
    if seen.exit_code not in (None, 143 if cell.language == "java" else 0):
        found.add(f"the exit code is {seen.exit_code}")
    return found
