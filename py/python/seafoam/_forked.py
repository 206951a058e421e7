"""Support for programs that fork."""

import os
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from seafoam._errors import SeafoamError
from seafoam._words import ErrorCode

_EXECUTING = {
    ("subprocess", "_execute_child"),
    ("gevent.subprocess", "_execute_child"),
    ("os", "_spawnvef"),
}

_calls: list[Callable[[], object]] = []
_pid = os.getpid()
"""The last process in which `_calls` have run, or the one that imported this module."""


def call_in_child(call: Callable[[], object]) -> None:
    """Call `call` in each forked child process."""
    _calls.append(call)
    if sys.platform != "win32":  # which has no fork
        os.register_at_fork(after_in_child=call)


def catch_up() -> None:
    """Call the functions of `call_in_child`, if this process was forked without Python's hooks."""
    if _pid != os.getpid():
        for call in _calls:
            call()


def will_execute() -> bool:
    """Return, in a fork handler, whether the child only exists to execute another program.

    Python tells its handlers nothing about a fork. These functions of `subprocess`, of gevent's
    copy of it and of `os` never return in their child.
    """
    return _is_called_by(_EXECUTING)


def is_preloading() -> bool:
    """Return whether the master of gunicorn is importing the application, for `--preload`."""
    return _is_called_by({("gunicorn.arbiter", "setup")})


def _is_called_by(functions: set[tuple[str, str]]) -> bool:
    callers = (frame for frame, _ in traceback.walk_stack(None))
    return any((it.f_globals.get("__name__"), it.f_code.co_name) in functions for it in callers)


def _note_process() -> None:
    global _pid
    _pid = os.getpid()


call_in_child(_note_process)


@contextmanager
def left_to_parent() -> Iterator[None]:
    """Ignore the error `forked` at the end of a `with` block.

    A child that was forked inside the block also leaves the block, for example through `sys.exit`.
    It has nothing to close there, and the error would hide why the child exits.
    """
    try:
        yield
    except SeafoamError as error:
        if error.code is not ErrorCode.FORKED:
            raise
