"""Keeps the threads of this package from continuing in a forked child if they are greenlets.

A real thread vanishes in a fork, but a greenlet is copied, and would repeat the work of the parent.
Killing it is no cure, because the application's `finally` blocks would use the parent's sockets.
"""

import os
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from types import FrameType
from typing import Any

from seafoam._forked import call_in_child

_WAYS_TO_RESUME = ("switch", "throw")

_homes: dict[object, int] = {}
"""The process in which each greenlet may run. It also keeps them from being collected."""


def _current() -> Any:  # noqa: ANN401 - greenlet is not a dependency
    return sys.modules["greenlet"].getcurrent()


@contextmanager
def only_in_this_process() -> Iterator[None]:
    """Let the current greenlet resume only in this process, and in children that it forks."""
    greenlet = _current()
    _homes[greenlet] = os.getpid()
    for name in _WAYS_TO_RESUME:
        setattr(greenlet, name, partial(_resume, greenlet, getattr(greenlet, name)))
    try:
        yield
    finally:
        for name in _WAYS_TO_RESUME:
            delattr(greenlet, name)
        del _homes[greenlet]


def _resume(greenlet: Any, resume: Callable[..., object], *args: object) -> object:  # noqa: ANN401
    if greenlet not in _homes or _homes[greenlet] == os.getpid():
        return resume(*args)
    _stop_watchers(greenlet.gr_frame)
    return None


def _stop_watchers(innermost: FrameType) -> None:
    """Stop gevent's watchers of a socket or poll. Its hub would spin, because nobody reads them."""
    for frame, _ in traceback.walk_stack(innermost):
        if not frame.f_globals.get("__name__", "").startswith("gevent."):
            return
        owner = frame.f_locals.get("self")
        of_socket = [getattr(owner, name, None) for name in ("_read_event", "_write_event")]
        for watcher in (*of_socket, *frame.f_locals.get("watchers", ())):
            if watcher is not None:
                watcher.stop()


def _keep_forking_greenlet() -> None:
    if _homes and _current() in _homes:
        _homes[_current()] = os.getpid()


call_in_child(_keep_forking_greenlet)
