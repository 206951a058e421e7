"""Support for uWSGI, which forks without Python's hooks, and may not run threads."""

from __future__ import annotations

import os
import sys
from functools import cache, partial
from types import ModuleType

from seafoam import _forked
from seafoam._log import records

_HOOK = "post_fork_hook"


def prepare() -> None:
    """Prepare for the start of a node, if this process belongs to uWSGI."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is not None and hasattr(uwsgi, "worker_id"):  # not a module of the application
        _prepare_once(uwsgi)


@cache
def _prepare_once(uwsgi: ModuleType) -> None:
    if not uwsgi.has_threads:
        records.warning(
            "uWSGI does not run the threads of seafoam, so this process can win a job and never "
            "work on it, and its callbacks and cache invalidations stall: add --enable-threads"
        )
    if _will_fork(uwsgi) and not uwsgi.opt.get("py-call-uwsgi-fork-hooks"):
        _follow_forks(uwsgi)
        # Without Python's hooks, a worker inherits the GIL from whichever thread holds it.
        records.warning(
            "seafoam starts before uWSGI forks its workers, so a new worker can hang: add "
            "--lazy-apps or --py-call-uwsgi-fork-hooks"
        )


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
    if callable(hook):
        hook()


def _follow_forks(uwsgi: ModuleType) -> None:
    """Run the fork handlers of this package in each new worker, whichever hook is set later."""
    uwsgi.__class__ = _ModuleWithHook
    setattr(uwsgi, _HOOK, getattr(uwsgi, _HOOK, None))  # wraps the present hook
