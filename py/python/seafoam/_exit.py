"""Closes all clusters before the interpreter ends."""

import atexit
import select
import weakref
from types import BuiltinFunctionType
from typing import Protocol

from seafoam import _log, _native, _uwsgi
from seafoam._forked import call_in_child
from seafoam._threads import has_greenlets


class Joinable(Protocol):
    """A thread of this package that calls functions of the program."""

    def join(self) -> None:
        """Wait for the end of the thread, with a timeout."""


_threads: weakref.WeakSet[Joinable] = weakref.WeakSet()
_registered = False


def prepare() -> None:
    """Prepare the process for a start: forward the log, and close all clusters at exit.

    Raises RuntimeError if the patches of gevent or eventlet are incomplete, or if uWSGI will fork
    without notifying this interpreter.
    """
    global _registered
    _check_greenlets()
    _uwsgi.prepare()
    _log.start()
    if not _registered:
        _registered = True
        # Not at import: earlier handlers may wait for a thread that reads until the cluster closes.
        atexit.register(_close_at_exit)


def _check_greenlets() -> None:
    """Raise RuntimeError if threads are greenlets but `select.select` was not replaced.

    Blocking calls of this package wait in `select.select`, so that other greenlets can run.
    """
    if has_greenlets() and isinstance(select.select, BuiltinFunctionType):
        raise RuntimeError(
            "the program's threads are greenlets, but select.select is Python's own: a wait of "
            "seafoam would stop all of them. Patch both, by gevent's monkey.patch_all() or "
            "eventlet's monkey_patch(), without select=False"
        )


def _reset_after_fork() -> None:
    """Forget the threads of the parent in a forked child, where they do not exist."""
    global _threads
    _threads = weakref.WeakSet()


call_in_child(_reset_after_fork)


def join_at_exit(thread: Joinable) -> None:
    """Wait for this thread at exit, after all clusters are closed."""
    _threads.add(thread)


def _close_at_exit() -> None:
    _native.close_all()
    for thread in list(_threads):
        thread.join()
    _log.stop()
