"""Support for uWSGI, which forks without Python's hooks.

Without those hooks, a worker inherits the GIL from whichever thread holds it, and then hangs. So no
thread of this package runs in a process that uWSGI will fork in that way.

A master without those hooks logs to standard error and applies no invalidations. Each worker clears
its caches and gets its own node in `uwsgi.post_fork_hook`, before the application's hooks.
"""

import os
import signal
import sys
import threading
from collections.abc import Callable
from functools import cache, partial
from types import ModuleType
lazy from concurrent import interpreters

from seafoam import _forked

_HOOK = "post_fork_hook"
_TRUE = (b"true", b"1", b"yes", b"on")

_postponed: list[Callable[[], object]] = []
"""What this process does if it becomes a worker itself, as it does without a master."""
_forked.call_in_child(_postponed.clear)
_in_worker: list[Callable[[], object]] = []


def _module() -> ModuleType | None:
    """Return the module of uWSGI, if this process belongs to it."""
    uwsgi = sys.modules.get("uwsgi")
    return uwsgi if hasattr(uwsgi, "worker_id") else None  # not a module of the application


def prepare() -> None:
    """Prepare for the start of a node, if this process belongs to uWSGI."""
    if (uwsgi := _module()) is None:
        return
    if _will_fork(uwsgi):
        if interpreters.get_current() != interpreters.get_main():
            text = (
                "uWSGI tells only its first application about a new worker, so this one would "
                "serve stale caches: add --single-interpreter"
            )
            raise RuntimeError(text)
        _follow_forks(uwsgi)


def check_thread() -> None:
    """Raise RuntimeError if a thread of this process could make a worker hang."""
    if (uwsgi := _module()) and _forbids_threads(uwsgi):
        text = (
            "this call needs a thread, but uWSGI has yet to fork its workers, which could then "
            "hang: add --lazy-apps, or --py-call-uwsgi-fork-hooks"
        )
        raise RuntimeError(text)


def when_threads_may_run(start: Callable[[], object]) -> None:
    """Call `start` now, or after uWSGI's last fork of this process. In a master, that is never."""
    if (uwsgi := _module()) and _forbids_threads(uwsgi):
        _follow_forks(uwsgi)
        if start not in _postponed:
            _postponed.append(start)
    else:
        start()


def call_in_worker(call: Callable[[], object]) -> None:
    """Call `call` in each worker that uWSGI forks from this process, before its first request."""
    _in_worker.append(call)


def yield_to_pending_stop() -> None:
    """Wait until the main thread has taken a pending SIGINT or SIGTERM. Call it before unblocking.

    A thread that unblocks a pending signal takes it. uWSGI's handler would then end the interpreter
    on that thread, and wait forever for the main one.
    """
    if _module():
        while signal.sigpending() & {signal.SIGINT, signal.SIGTERM}:
            os.sched_yield()


@cache
def exit_if_interrupted(kind: type[threading.Thread]) -> None:
    """End the process if uWSGI's signal handler ends the interpreter on a thread of this class.

    Such a thread takes signals while it runs the application's code. Python would wait there for
    the main thread, which has not seen the signal. Nor could the node leave, since the interrupted
    work never returns, so the members take over as after a crash.
    """

    def check() -> None:
        thread = threading.current_thread()
        # In a child that the application has forked there, it is the main thread.
        if isinstance(thread, kind) and thread is not threading.main_thread():
            os._exit(0)

    if _module():
        # The functions of `atexit` would run only after that wait.
        threading._register_atexit(check)  # type: ignore[attr-defined]


def _forbids_threads(uwsgi: ModuleType) -> bool:
    return _will_fork(uwsgi) and not _calls_fork_hooks(uwsgi)


def _calls_fork_hooks(uwsgi: ModuleType) -> bool:
    """Return whether `py-call-uwsgi-fork-hooks` is certain to have an effect."""
    value = uwsgi.opt.get("py-call-uwsgi-fork-hooks")
    return value is True or (isinstance(value, bytes) and value.lower() in _TRUE)


def _will_fork(uwsgi: ModuleType) -> bool:
    """Return whether the workers will be copies of this process."""
    master = uwsgi.masterpid()  # 0 if there is none: the first worker then forks the others
    is_first = master == os.getpid() if master else uwsgi.numproc > 1
    return bool(is_first and uwsgi.worker_id() == 0)


class _ModuleWithHook(ModuleType):
    """The module `uwsgi`. It has only one hook, which an import of `uwsgidecorators` replaces."""

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, partial(_after_fork, value) if name == _HOOK else value)


def _after_fork(hook: object) -> None:
    """Prepare a new worker. That precedes the application's hook, which may use seafoam."""
    _forked.catch_up()
    while _postponed:
        _postponed.pop(0)()
    for call in _in_worker:
        call()
    if callable(hook):
        hook()


def _follow_forks(uwsgi: ModuleType) -> None:
    """Run the fork handlers of this package in each new worker, whichever hook is set later."""
    if not isinstance(uwsgi, _ModuleWithHook):
        uwsgi.__class__ = _ModuleWithHook
        setattr(uwsgi, _HOOK, getattr(uwsgi, _HOOK, None))  # wraps the present hook
