"""The cluster that all parts of a process share."""

import atexit
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Unpack

from seafoam._errors import SeafoamError, SeafoamTimeoutError
from seafoam._forked import call_in_child
from seafoam._log import records
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster
lazy from seafoam._options import Options

_OBJECTS = ("logger", "on_callback_error")
"""The arguments of a cluster that are not configuration keys."""


class _Running:
    """A started cluster, and its arguments."""

    def __init__(self, config: dict[str, Any]) -> None:
        self.cluster = Cluster(**config)
        self.cluster._for_workers()
        self._config = config
        self.before_leave: list[Callable[[], None]] = []
        self.cluster.start()

    def check(self, config: dict[str, Any]) -> None:
        """Raise `invalid_config` unless the cluster has started with these settings."""
        changed = {key: value for key, value in config.items() if self._config.get(key) != value}
        # The library compares the settings, but cannot compare Python objects.
        objects = [key for key in _OBJECTS if key in changed]
        others = [f"{key} = {self._config.get(key)!r}, not {changed.pop(key)!r}" for key in objects]
        self.cluster._check_shared(changed, others)


_running: _Running | None = None
_config: dict[str, Any] = {}
"""The arguments of the last start, in this process or in its parent."""
_is_inherited = False
"""Whether `_config` is that of the parent process."""
_is_starting = False
# The lock is created at its first use in a process, so that gevent can patch `threading` before.
_locks: dict[None, threading.RLock] = {}


def shared(**config: Unpack[Options]) -> Cluster:
    """Return the cluster of this process, and start it at the first call.

    All libraries, threads and event loops of the process get the same cluster. The result has the
    calls for threads, and `shared().asyncio` those for asyncio. The call needs no event loop, and
    does not wait for other members: `ready()` does.

    The keyword arguments are the configuration keys. `listen_port` is 9999-10030 by default, or any
    free port if these are in use, except with voters or a port in `advertise_address`. Later calls
    can repeat settings or leave them out. A forked child gets a new cluster, with the settings of
    its parent unless it gives others.

    The node leaves when the interpreter ends. `close` ends the cluster for the whole process. The
    next call starts a new one, with the earlier settings if it gives none.

    Raises `invalid_config` if a setting contradicts those of the running cluster, and the errors of
    `Cluster.start`. Raises RuntimeError in a signal handler that has interrupted the start.
    """
    # An iterator can be read only once, but the settings are kept for later calls.
    given = {
        key: list(value) if isinstance(value, Iterator) else value
        for key, value in config.items()
        if value is not None
    }
    return _find(given) or _start(given)


def _find(config: dict[str, Any]) -> Cluster | None:
    """Return the running cluster. This takes no lock, so that a signal handler can call it."""
    running = _running
    if running is None or running.cluster.is_closed():
        return None
    running.check(config)
    return running.cluster


def _start(config: dict[str, Any]) -> Cluster:
    """Start the cluster, unless another thread does that first."""
    global _running, _config, _is_inherited, _is_starting
    with _locks.setdefault(None, threading.RLock()):
        if _is_starting:
            raise RuntimeError(
                "shared() was called while this thread is starting the cluster, as from a signal "
                "handler: install that handler after the first call of shared()"
            )
        try:
            _is_starting = True
            if (cluster := _find(config)) is not None:
                return cluster
            if _is_inherited or not config:
                config = {**_config, **config}
            _running = running = _Running(config)
            _config, _is_inherited = config, False
            _leave_at_exit()
            return running.cluster
        finally:
            _is_starting = False


def before_leave(call: Callable[[], None]) -> None:
    """Call a function before `leave` ends the cluster that runs now."""
    if _running is not None:
        _running.before_leave.append(call)


def leave() -> None:
    """Leave and close the shared cluster, if it runs."""
    running = _running
    if running is not None and not running.cluster.is_closed():
        try:
            for call in running.before_leave:
                call()
            running.cluster.leave()
        except SeafoamError as error:
            if error.code is not ErrorCode.CLOSED:
                records.warning("the node closes before its leave is complete: %s", error)
        finally:
            with suppress(SeafoamTimeoutError):  # the node has logged the loss of messages
                running.cluster.close()


def _leave_at_exit() -> None:
    # Exit functions run in reverse order, so this one precedes the one that closes all clusters.
    atexit.unregister(_leave_exiting)
    atexit.register(_leave_exiting)
    # Children of multiprocessing end with os._exit, after its own finalizers only.
    util = sys.modules.get("multiprocessing.util")
    if util is not None:
        util.Finalize(None, _leave_exiting, exitpriority=0)
    # Those of Celery's pool skip the finalizers too.
    signals = sys.modules.get("celery.signals")
    if signals is not None:
        signals.worker_process_shutdown.connect(_leave_exiting)


def _leave_exiting(**_: object) -> None:
    if _running is not None:
        _running.cluster._work.before_exit()
    leave()


def _reset_after_fork() -> None:
    """Forget the cluster of the parent in a forked child, but keep its settings."""
    global _running, _is_inherited, _is_starting
    _is_inherited = _is_inherited or (_running is not None)
    _running, _is_starting = None, False
    _locks.clear()


call_in_child(_reset_after_fork)
shared.__module__ = "seafoam"
