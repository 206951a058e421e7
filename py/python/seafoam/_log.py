"""Forwards the log lines of the engine to `logging`, or to a logger of the program.

The threads of the engine never run Python code. A thread of this module reads the lines. It starts
with the first cluster, or with the first call of `log` or `set_logger`. Each cluster with a logger
of its own has another thread.
"""

import logging
import threading
import weakref
from collections.abc import Callable
from functools import cached_property, partial
from typing import Any

from seafoam import _native, _uwsgi
from seafoam._forked import call_in_child
from seafoam._native import ClusterBase
from seafoam._threads import Thread, as_application
from seafoam._words import LogLevel
from seafoam._work import RunningWork

type Logger = Callable[[LogLevel, str], object]
type ClusterLogger = logging.Logger | logging.LoggerAdapter[Any]
# Level, text, and the names of the cluster and of the node.
type _Line = tuple[LogLevel, str, str, str]

_LEVELS = {
    LogLevel.ALL: 1,
    LogLevel.TRACE: 5,
    LogLevel.DEBUG: logging.DEBUG,
    LogLevel.INFO: logging.INFO,
    LogLevel.WARN: logging.WARNING,
    LogLevel.ERROR: logging.ERROR,
    LogLevel.FATAL: logging.CRITICAL,
}
_STOP_SECONDS = 1.0

records = logging.getLogger("seafoam")


def _add_default_origin(record: logging.LogRecord) -> bool:
    """Give every record the attributes `cluster` and `node`, so that each format can use them."""
    if not hasattr(record, "cluster"):
        record.cluster = record.node = ""
    return True


records.addFilter(_add_default_origin)


class _Pump:
    """A thread that reads log lines, and the function that receives them."""

    def __init__(
        self, read: Callable[[], _native.LogReader], write: Callable[[_Line], None]
    ) -> None:
        self._read = read
        self._write = write
        self._guard = threading.Lock()
        self._reader: _native.LogReader | None = None
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        """Start the thread unless it runs."""
        with self._guard:
            if self._thread is not None:
                return
            reader = self._reader = self._read()
            thread = self._thread = Thread("seafoam-log", partial(self._run, reader))
        # Start the thread without the lock. Under gevent, other greenlets run meanwhile and can
        # call this method.
        try:
            thread.start()
        except RuntimeError:  # no thread available; the next start tries again
            with self._guard:
                self._reader = self._thread = None
            reader.close()  # lines go to standard error until the next start

    def release(self) -> None:
        """Stop taking lines, without waiting. The thread delivers the queued ones and ends."""
        if self._reader is not None:
            self._reader.close()

    def stop(self) -> None:
        """Deliver the waiting lines, then end the thread."""
        with self._guard:
            reader, thread = self._reader, self._thread
            self._reader = self._thread = None
        if reader is not None and thread is not None:
            reader.close()
            thread.join(_STOP_SECONDS)

    def _run(self, reader: _native.LogReader) -> None:
        while lines := reader.drain():
            self._write_all(lines)

    @as_application
    def _write_all(self, lines: list[_Line]) -> None:
        for line in lines:
            try:
                self._write(line)
            except BaseException:  # noqa: BLE001 - the logger can raise anything
                records.exception("the logger failed on a line; it stays installed")


_target: Logger | None = None


def _write(line: _Line) -> None:
    """Pass a line to the logger of the process."""
    if _target is None:
        _write_to(records, line)
    else:
        level, text, _, _ = line
        _target(level, text)


def _write_to(logger: ClusterLogger, line: _Line) -> None:
    level, text, cluster, node = line
    origin = {"cluster": cluster, "node": node}
    logger.log(_LEVELS.get(level, logging.INFO), "%s", text, extra=origin)


_pump = _Pump(_native.LogReader, _write)
# The pumps of clusters with a logger of their own.
_pumps: weakref.WeakSet[_Pump] = weakref.WeakSet()


def start() -> None:
    """Start to forward log lines. Further calls do nothing."""
    _uwsgi.when_threads_may_run(_pump.start)


def stop() -> None:
    """Deliver the waiting lines, then end the threads."""
    for pump in list(_pumps):
        pump.stop()
    _pump.stop()


class OwnLogger(ClusterBase):
    """The logger of one cluster, which its forms for asyncio and for threads share."""

    _own_pump: _Pump | None = None
    _original: OwnLogger | None = None
    """The object that has started the cluster, if this is its other form."""

    def _other_form[F: OwnLogger](self, form: type[F]) -> F:
        """Return an object of the other cluster class for this cluster."""
        if isinstance(self._original, form):
            return self._original
        other = form(on_callback_error=self._on_callback_error())
        other._attach(self)
        other._original = self
        return other

    @cached_property
    def _work(self) -> RunningWork:
        """The work of both forms."""
        return RunningWork() if self._original is None else self._original._work

    def set_logger(self, logger: ClusterLogger | None) -> None:
        """Set the logger that receives the log lines of this cluster.

        Passing None as the logger sends the lines to the process-wide logger again. If the logger
        is too slow, lines are dropped and counted in `log_lines_lost`. `set_log_level` sets the
        minimum level of the lines that are logged, for the whole process.

        Note: `logger` is one of `logging`, such as `logging.getLogger("shop")`, or any object with
        a method `log`; others raise TypeError. The argument `logger` of the constructor has the
        same effect. Each record has the attributes `cluster` and `node`.

        The logger is called on a thread of its own. If it raises, the line is lost, the exception
        is logged, and the logger stays installed.
        """
        owner = self._original or self
        owner._set_own_logger(logger)
        if owner._is_started():
            owner._follow_log()

    def _follow_log(self) -> None:
        """Start to forward the log of this cluster, if it has a logger of its own."""
        _uwsgi.when_threads_may_run(self._replace_pump)

    def _replace_pump(self) -> None:
        if self._own_pump is not None:
            self._own_pump.release()
            self._own_pump = None
        logger = self._own_logger()
        if logger is not None:
            reader = self._log_reader()  # the pump must not keep the cluster alive
            pump = self._own_pump = _Pump(lambda: reader, partial(_write_to, logger))
            pump.start()
            _pumps.add(pump)


class ErrorLog:
    """Logs the exceptions of the program's functions, with the logger of their cluster."""

    def __init__(self, cluster: OwnLogger | None = None) -> None:
        """Refer to the cluster weakly, because its callbacks and groups must not keep it alive."""
        owner = None if cluster is None else (cluster._original or cluster)
        self._owner = None if owner is None else weakref.ref(owner)
        self._last_logger: ClusterLogger | None = None if owner is None else owner._own_logger()

    @as_application
    def write(self, error: BaseException, text: str, *arguments: object) -> None:
        """Log an exception. Use the logger `seafoam` if the cluster has none, or that one fails."""
        owner = None if self._owner is None else self._owner()
        # Callbacks can outlive the cluster object.
        logger = self._last_logger if owner is None else owner._own_logger()
        if logger is not None:
            try:
                origin = {"cluster": "", "node": ""}
                logger.log(logging.ERROR, text, *arguments, exc_info=error, extra=origin)
            except Exception:  # noqa: BLE001 - the logger can raise anything
                records.exception("the logger failed on a line; it stays installed")
            else:
                return
        records.error(text, *arguments, exc_info=error)


def set_logger(logger: Logger | None) -> None:
    """Set the function that receives the log lines of the process.

    The function also receives the lines of clusters that have no logger of their own. Passing None
    restores the default logger.

    Note: The default is `logging.getLogger("seafoam")`. `logger(level, text)` is called on a thread
    of this package. If it raises, the line is lost, the exception is logged, and the logger stays
    installed. A logger that is not callable raises TypeError.
    """
    if logger is not None and not callable(logger):
        raise TypeError(f"a logger is callable as f(level, text), not {type(logger).__name__}")
    global _target
    _target = logger
    start()


def log(level: LogLevel | int | str, text: str) -> None:
    """Write a line of the application to seafoam's log.

    The call does not wait for the logger.

    Raises `invalid_config` if the level does not exist or the text is not accepted.
    """
    start()
    _native.log(level, text)


def _reset_after_fork() -> None:
    """Create a new pump in a forked child, where the threads do not exist.

    The locks of the old ones may be locked forever.
    """
    global _pump, _pumps
    _pump, _pumps = _Pump(_native.LogReader, _write), weakref.WeakSet()


call_in_child(_reset_after_fork)
