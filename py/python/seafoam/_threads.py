"""The threads of this package, which leave signals to the threads of the application.

They block signals, except while they run a function of the application: a process that such a
function starts inherits the mask. Greenlets share a real thread, so they change no mask.
"""

import _thread
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from types import BuiltinFunctionType

from seafoam import _uwsgi
from seafoam._forked import call_in_child
from seafoam._greenlets import only_in_this_process
from seafoam._native import SignalMask


class _Local(threading.local):
    mask: SignalMask | None = None
    """The application's mask, while this thread blocks signals in its place."""


_local = _Local()


def has_greenlets() -> bool:
    """Return whether gevent or eventlet has replaced threads by greenlets."""
    return not isinstance(_thread.start_new_thread, BuiltinFunctionType)


@contextmanager
def _blocking_signals() -> Iterator[SignalMask | None]:
    """Block signals, so that a new thread begins without them. Yield the application's mask."""
    if has_greenlets():
        yield None
        return
    previous = SignalMask.block()
    try:
        yield _local.mask or previous
    finally:
        previous.restore()


class Thread(threading.Thread):
    """A daemon thread that blocks signals."""

    def __init__(self, name: str, target: Callable[[], object]) -> None:
        super().__init__(name=name, target=target, daemon=True)
        self._mask: SignalMask | None = None

    def start(self) -> None:
        """Start the thread. Raises RuntimeError if the system or uWSGI does not allow one."""
        _uwsgi.check_thread()
        _uwsgi.exit_if_interrupted(Thread)
        with _blocking_signals() as self._mask:
            super().start()

    def run(self) -> None:
        _local.mask = self._mask
        with only_in_this_process() if has_greenlets() else nullcontext():
            super().run()


def start_without_waiting(target: Callable[[], object]) -> None:
    """Start a thread in a fork handler. `Thread.start` would wait, and let other greenlets run."""

    def run() -> None:
        _local.mask = mask
        target()

    with _blocking_signals() as mask:
        _thread.start_new_thread(run, ())


def as_application[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Return a function that calls `function` with the application's signal mask, on any thread."""

    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        mask = _local.mask
        if mask is None:
            return function(*args, **kwargs)
        _uwsgi.yield_to_pending_stop()
        _local.mask = None
        mask.restore()
        try:
            return function(*args, **kwargs)
        finally:
            _local.mask = SignalMask.block()

    return call


def _unblock_after_fork() -> None:
    """Give a child the application's mask, if a finalizer has forked on a thread of ours."""
    if _local.mask is not None:
        _local.mask.restore()
        _local.mask = None


call_in_child(_unblock_after_fork)
