"""The cluster that all parts of a process share."""

from __future__ import annotations

import atexit
import os
import re
import sys
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

from seafoam import _native
from seafoam._errors import SeafoamError, SeafoamValueError
from seafoam._forked import call_in_child
from seafoam._log import records
from seafoam._words import ErrorCode
from seafoam.blocking import Cluster

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from seafoam._options import Options

_PORTS = range(9999, 10031)
"""Default of `listen_port`, because servers run several processes with the same settings."""

_CONTACT_SECONDS = 1.0

_OBJECTS = ("logger", "on_callback_error")
"""The arguments of a cluster that are not configuration keys."""


class _Running:
    """A started cluster, and the values of its keys at the start."""

    def __init__(self, config: dict[str, Any]) -> None:
        has_range = not _has_fixed_port(config, _resolve(config))
        if has_range:
            config = {**config, "listen_port": f"{_PORTS[0]}-{_PORTS[-1]}"}
        self.cluster = Cluster(**config)
        self._values = _resolve(config)
        self._config = config
        self.before_leave: list[Callable[[], None]] = []
        self.cluster.start()
        self._contacting = self._contact_neighbours() if has_range else None

    def _contact_neighbours(self) -> _native.Pending | None:
        """Begin to contact the processes that took the lower ports, if multicast is the only way.

        Only three members answer an announcement, after up to half a second. If these are short
        commands that end meanwhile, the node finds nobody in time.
        """
        values, node = self._values, self.cluster.local_node()
        if values["multicast_enabled"] != "true" or values["initial_hosts"]:
            return None
        host = node.address.rpartition(":")[0]
        addresses = [f"{host}:{port}" for port in _PORTS if port < node.port]
        return self.cluster._join(addresses, _CONTACT_SECONDS) if addresses else None

    def check(self, config: dict[str, Any]) -> None:
        """Raise `invalid_config` unless the cluster has started with these settings."""
        changed = {key: value for key, value in config.items() if self._config.get(key) != value}
        if not changed:
            return
        Cluster(**changed)  # raises for an unknown key or an invalid value
        found = [text for item in changed.items() if (text := self._difference(*item))]
        if found:
            error = SeafoamValueError(
                f"the shared cluster of this process already runs with {'; '.join(found)}. Give "
                "all settings to the first call of shared(), or set them as SEAFOAM_ variables"
            )
            error.code = ErrorCode.INVALID_CONFIG
            raise error

    def _difference(self, key: str, value: object) -> str | None:
        if key in _OBJECTS:
            return f"{key} = {self._config.get(key)!r}, not {value!r}"
        running = self._values[key]
        try:
            wanted = _resolve({**self._config, key: value})[key]
        except SeafoamError:  # the value does not fit the other settings
            wanted = None
        if wanted == running:
            return None
        if any(each.secret and each.name == key for each in _native.config_keys()):
            return f"other {key}"
        return f"{key} = {running!r}, not {wanted or value!r}"


def _has_fixed_port(config: dict[str, Any], values: dict[str, str]) -> bool:
    """Return whether the port is given, or other settings can depend on the default one."""
    return bool(
        "listen_port" in config
        or os.environ.get("SEAFOAM_LISTEN_PORT")
        or re.search(r"(^[^:]*|\]):\d+$", values["advertise_address"])
        or values["is_lighthouse"] == "true"
        or values["lighthouses"]
    )


def _resolve(config: dict[str, Any]) -> dict[str, str]:
    return _native.resolve({key: value for key, value in config.items() if key not in _OBJECTS})


_running: _Running | None = None
_config: dict[str, Any] = {}
"""The arguments of the last start, in this process or in its parent."""
_is_inherited = False
# The lock is created at its first use in a process, so that gevent can patch `threading` before.
_locks: dict[None, threading.Lock] = {}


def shared(**config: Unpack[Options]) -> Cluster:
    """Return the cluster of this process, and start it at the first call.

    All libraries, threads and event loops of the process get the same cluster. The result has the
    calls for threads, and `shared().asyncio` those for asyncio. The call needs no event loop, and
    does not wait for other members: `ready()` does.

    The keyword arguments are the configuration keys. `listen_port` is 9999-10030 by default,
    except with voters or a port in `advertise_address`. Later calls can repeat settings or
    leave them out. A forked child gets a new cluster, with the settings of its parent unless it
    gives others.

    The node leaves when the interpreter ends. `close` ends the cluster for the whole process. The
    next call starts a new one, with the earlier settings if it gives none.

    Raises `invalid_config` if a setting contradicts those of the running cluster, and the errors of
    `Cluster.start`.
    """
    global _running, _config, _is_inherited
    given = {
        key: list(value) if isinstance(value, Iterator) else value
        for key, value in config.items()
        if value is not None
    }
    with _locks.setdefault(None, threading.Lock()):
        if _running is not None and not _running.cluster.is_closed():
            _running.check(given)
        else:
            given = {**_config, **given} if _is_inherited or not given else given
            _running = _Running(given)
            _config, _is_inherited = given, False
            _leave_at_exit()
        return _running.cluster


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
            records.debug("leaving before close: %s", error)
        finally:
            running.cluster.close()


def _leave_at_exit() -> None:
    # Exit functions run in reverse order, so this one precedes the one that closes all clusters.
    atexit.unregister(leave)
    atexit.register(leave)
    # Children of multiprocessing end with os._exit, after its own finalizers only.
    util = sys.modules.get("multiprocessing.util")
    if util is not None:
        util.Finalize(None, leave, exitpriority=0)


def _begin_again() -> None:
    """Forget the cluster of the parent in a forked child, but keep its settings."""
    global _running, _is_inherited
    _is_inherited = _is_inherited or (_running is not None)
    _running = None
    _locks.clear()


call_in_child(_begin_again)
shared.__module__ = "seafoam"
