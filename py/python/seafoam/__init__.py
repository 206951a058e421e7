"""Cluster membership with failure detection, broadcasts, messages and leader election.

`seafoam.Cluster` is for asyncio, `seafoam.blocking.Cluster` has the same calls for threads, and
`seafoam.sim` simulates clusters in virtual time for tests. `seafoam.shared()` returns one cluster
for the whole process.

Importing this package loads neither asyncio nor logging. They are loaded on first use.
"""

from __future__ import annotations

from seafoam import _errors, _native, _words
from seafoam._errors import (
    LeadershipLost,
    SeafoamError,
    SeafoamLookupError,
    SeafoamTimeoutError,
    SeafoamValueError,
)
from seafoam._native import (
    DATACENTER_NONE,
    PING_NO_DATA,
    PING_TIMED_OUT,
    ConfigKey,
    Joined,
    JoinFailure,
    Lease,
    Node,
    Receipt,
    Validity,
    Why,
    generate_key,
    local_ip,
    log_level,
    now_millis,
    set_log_level,
)
from seafoam._word import Word
from seafoam._words import (
    ErrorCode,
    EventKind,
    Hint,
    JoinReason,
    LeaderScope,
    LinkDirection,
    LogLevel,
    NodeRank,
    NodeStatus,
    Profile,
    TermQuality,
    ValidityBasis,
    ValidityState,
)

# Same name as in the module typing, whose import would double the import time of this package.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import TypeAlias

    from seafoam import blocking, sim
    from seafoam._callbacks import CallbackHandle
    from seafoam._cluster import Cluster
    from seafoam._events import Events
    from seafoam._group import Group
    from seafoam._keyring import KeyInfo, Keyring, MemberKeys
    from seafoam._leadership import Leadership, Tenure
    from seafoam._log import log, set_logger
    from seafoam._options import Options
    from seafoam._shared import shared

_native.install(
    {name: getattr(_words, name) for name in _native.vocabularies()},
    _errors.EXCEPTIONS,
)

__version__: str = _native.VERSION
CONFIG_KEYS: tuple[ConfigKey, ...] = _native.config_keys()
"""All configuration keys, with their environment variables, defaults and accepted values."""

# Modules that need asyncio, logging or threading. They are imported on first use.
_LATER = {
    "CallbackHandle": "seafoam._callbacks",
    "Cluster": "seafoam._cluster",
    "Events": "seafoam._events",
    "Group": "seafoam._group",
    "Options": "seafoam._options",
    "blocking": "seafoam.blocking",
    "KeyInfo": "seafoam._keyring",
    "Keyring": "seafoam._keyring",
    "MemberKeys": "seafoam._keyring",
    "Leadership": "seafoam._leadership",
    "Tenure": "seafoam._leadership",
    "log": "seafoam._log",
    "set_logger": "seafoam._log",
    "shared": "seafoam._shared",
    "sim": "seafoam.sim",
}

__all__ = [
    "CONFIG_KEYS",
    "DATACENTER_NONE",
    "PING_NO_DATA",
    "PING_TIMED_OUT",
    "CallbackHandle",
    "Cluster",
    "ConfigKey",
    "ErrorCode",
    "Event",
    "EventKind",
    "Events",
    "Group",
    "Hint",
    "JoinFailure",
    "JoinReason",
    "Joined",
    "KeyInfo",
    "Keyring",
    "LeaderScope",
    "Leadership",
    "LeadershipLost",
    "Lease",
    "LinkDirection",
    "LogLevel",
    "MemberKeys",
    "Node",
    "NodeRank",
    "NodeStatus",
    "Options",
    "Profile",
    "Receipt",
    "SeafoamError",
    "SeafoamLookupError",
    "SeafoamTimeoutError",
    "SeafoamValueError",
    "Tenure",
    "TermQuality",
    "Validity",
    "ValidityBasis",
    "ValidityState",
    "Why",
    "Word",
    "__version__",
    "blocking",
    "generate_key",
    "local_ip",
    "log",
    "log_level",
    "now_millis",
    "set_log_level",
    "set_logger",
    "shared",
    "sim",
]

# Events: made by py/tools/generate.py
from seafoam._native import (  # noqa: E402
    AnswerEvent,
    BroadcastEvent,
    ClosedEvent,
    ConflictEvent,
    DatacenterEvent,
    LaggedEvent,
    LeaderEvent,
    LinkEvent,
    MemberEvent,
    MergedEvent,
    MessageEvent,
    NodeEvent,
    RequestEvent,
    StateEvent,
    StatusEvent,
    ValidityEvent,
    WorkEvent,
)

Event: TypeAlias = (
    StatusEvent
    | BroadcastEvent
    | MessageEvent
    | LeaderEvent
    | ValidityEvent
    | NodeEvent
    | ConflictEvent
    | LinkEvent
    | MergedEvent
    | DatacenterEvent
    | LaggedEvent
    | ClosedEvent
    | MemberEvent
    | RequestEvent
    | AnswerEvent
    | StateEvent
    | WorkEvent
)
"""Any event that a subscription yields."""

__all__ += [
    "AnswerEvent",
    "BroadcastEvent",
    "ClosedEvent",
    "ConflictEvent",
    "DatacenterEvent",
    "LaggedEvent",
    "LeaderEvent",
    "LinkEvent",
    "MemberEvent",
    "MergedEvent",
    "MessageEvent",
    "NodeEvent",
    "RequestEvent",
    "StateEvent",
    "StatusEvent",
    "ValidityEvent",
    "WorkEvent",
]
# end


def __getattr__(name: str) -> object:
    place = _LATER.get(name)
    if place is None:
        raise AttributeError(f"module 'seafoam' has no attribute {name!r}")
    from importlib import import_module

    module = import_module(place)
    value = module if name in ("blocking", "sim") else getattr(module, name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
