"""The holds in which the running code is: tenures, runs, locks, and the keys of `serve`.

Code is inside a hold if the work of that hold is known to wait for it. A task that has merely
inherited the context of the work is not.
"""

import itertools
import math
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from typing import Literal, NamedTuple
from weakref import WeakValueDictionary, ref

from seafoam._native import NativeRun, Pending, track_tasks
lazy from seafoam._locks import BaseLock

type Kind = Literal["lead", "job", "task", "lock", "keys", "call"]
"""`lead` is that of the cluster, and `call` is one call of `to_thread`."""

_REVIEW_SECONDS = 0.1
"""Interval in which a blocked thread checks the holds around it, as it does for signals."""

next_rank = itertools.count().__next__
"""Numbers holds and work in the order in which they begin."""


class Hold(NamedTuple):
    """What a block or function has received."""

    kind: Kind
    is_held: Callable[[], bool]
    note_waiting: Callable[[], object]
    """Tells the core not to wait for the work, and to keep the hold."""
    run: NativeRun | None = None

    @classmethod
    def of_run(cls, kind: Kind, run: NativeRun) -> Hold:
        """Return the hold of a lock, a task, or a function of `run_as_leader`."""
        return cls(kind, run.is_held, run.note_waiting, run)


class _Frame(NamedTuple):
    works: Sequence[Work]
    """The outermost first."""
    places: list[object]
    """What all this work waits for: weak references to asyncio tasks, or the id of a thread."""


_NO_FRAME = _Frame((), [])
_frame = ContextVar("seafoam_work", default=_NO_FRAME)
_tasks = ContextVar[tuple[ref[NativeRun], ...]]("seafoam_tasks", default=())
"""The runs of the tasks from which the code descends. A shutdown can cut off their input."""
track_tasks(_tasks)


def _place() -> object:
    """Return the current task, or else the thread. A task must not keep itself alive."""
    asyncio = sys.modules.get("asyncio")  # slow to import
    try:
        task = None if asyncio is None else asyncio.current_task()
    except RuntimeError:
        task = None
    return threading.get_ident() if task is None else ref(task)


def continue_here(works: Sequence[Work] | None = None) -> None:
    """Declare that work waits for the caller. By default, it is that of the inherited context."""
    _frame.set(_Frame(_frame.get().works if works is None else works, [_place()]))


def continue_in(task: object) -> None:
    """Declare that the work which the caller has just begun waits for this task."""
    _frame.get().places.append(ref(task))


class Work:
    """The block or function that has received one hold."""

    def __init__(self, owner: RunningWork | None, hold: Hold) -> None:
        """Begin the work in the current task or thread."""
        self.owner, self.hold = owner, hold
        self.rank, self.is_open, self.is_waiting = next_rank(), True, False
        continue_here((*entered(), self))
        if hold.kind == "task" and hold.run is not None:
            _tasks.set((*(run for run in _tasks.get() if run() is not None), ref(hold.run)))

    def note_stop(self) -> None:
        """Note that the work has seen a stop, so that its return does not prove success."""
        if self.hold.run is not None:
            self.hold.run.note_stop()

    def close(self) -> None:
        """End the work. That can happen in another context, as in a dependency of FastAPI."""
        # Contexts outlast the work, and must not keep its cluster alive.
        self.is_open, self.hold = False, Hold(self.hold.kind, lambda: True, lambda: None)


def entered(run: NativeRun | None = None) -> list[Work]:
    """Return the open work that the caller is inside of, the outermost first.

    The work of `run` is included if the caller has only inherited it.
    """
    works, places = _frame.get()
    if works and threading.get_ident() not in places and _place() not in places:
        # Cancelling a `to_thread` call must also reach the threads and tasks that it has started.
        works = [it for it in works if it.hold.kind == "call" or (run and it.hold.run is run)]
    return [work for work in works if work.is_open]


def stopping_caller() -> list[Work]:
    """Return the entered work whose stop concerns the caller, the outermost first.

    A task may finish although a tenure around it has ended, because it would be repeated otherwise.
    """
    works: list[Work] = []
    for work in entered():
        if work.hold.kind == "task":
            works = [outer for outer in works if outer.hold.kind not in ("lead", "job")]
        works.append(work)
    return works


def note_end(rank: int) -> None:
    """Note that the caller has seen the end of a hold, so that tasks inside it may return early.

    That includes a hold which the task was only given, as on a thread that a job has started.
    """
    for work in _frame.get().works:
        if work.hold.kind == "task" and work.rank > rank:
            work.note_stop()


def report_held(rank: int, is_held: Callable[[], bool]) -> bool:
    """Return the result of `held` for a hold."""
    if not _may_continue():
        return False
    if not (result := is_held()):
        note_end(rank)
    return result


def _may_continue() -> bool:
    """Return false if one of the holds that the caller is inside of has told it to stop."""
    is_held = True
    for work in stopping_caller():
        is_held = is_held and work.hold.is_held()
        if not is_held:
            work.note_stop()  # the work inside that hold now returns early too
    return is_held


def wait_for_stop(rank: int, end: Pending, timeout: float | None) -> bool:
    """Block until a hold ends or the caller must stop. Return false after `timeout`."""
    if not stopping_caller() or not (timeout is None or timeout >= 0):  # which `end` rejects
        if has_ended := end.wait_for(timeout) is not None:
            note_end(rank)
        return has_ended
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    try:
        while _may_continue():
            rest = deadline - time.monotonic()
            if end.wait_for(min(max(rest, 0), _REVIEW_SECONDS), gives_up=False) is not None:
                _may_continue()  # the work inside the ended hold has now seen its stop
                note_end(rank)
                return True
            if rest <= _REVIEW_SECONDS:
                return not _may_continue()
        return True
    finally:
        end.give_up()


class RunningWork:
    """The work of one cluster, in both of its forms."""

    def __init__(self) -> None:
        self.loose_locks = WeakValueDictionary[int, "BaseLock"]()
        """The results of `try_lock` that no block will release, by their id."""

    def before_wait(self, *, only_lead: bool = False) -> None:
        """Keep `leave` or `resign` from waiting for the work that calls it, which cannot end."""
        for work in entered():
            is_concerned = work.owner is self and (work.hold.kind == "lead" or not only_lead)
            if is_concerned and not work.is_waiting:
                work.is_waiting = True  # the core counts the calls
                work.hold.note_waiting()

    def before_exit(self) -> None:
        """Keep `leave` from waiting for locks outside of blocks, whose end nothing promises.

        The node still keeps them, because a daemon thread can use one until the process is gone.
        """
        for reference in self.loose_locks.valuerefs():
            if (lock := reference()) is not None:
                lock._acquired().note_waiting()
