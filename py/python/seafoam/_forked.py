"""Support for programs that fork."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from seafoam._errors import SeafoamError
from seafoam._words import ErrorCode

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
