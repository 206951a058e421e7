"""What happened in a run. Times are seconds of CLOCK_MONOTONIC, which all processes share."""

import contextlib
import enum
import json
import math
import threading
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Literal

from rig.production.conditions import Conditions

ORDERLY = {"resign", "deploy", "blue_green", "scale", "crowd", "new_key", "rolling_restart"}
"""The faults in which no process is killed, paused or cut off."""
AFTERMATH_S = 15.0
"""Time for which any other fault, or a long stall, can still have effects."""
LONG_STALL_S = 1.0


class Excuse(enum.Enum):
    """An effect of a fault, during which a check does not apply."""

    OUTAGE = "the database is unavailable"
    LOST_WRITES = "the store loses writes"
    NO_REPLICA = "the last replica has exited"
    LOST_RESETS = "the server can miss that a connection was closed"


@dataclass(frozen=True)
class Hold:
    """A process worked under a token. Seafoam last confirmed the hold at `held_until`."""

    process: str
    kind: str
    name: str
    token: int
    begin: float
    held_until: float
    worked_until: float


@dataclass(frozen=True)
class LostTerm:
    """A process warned that it has lost the lead or a job against its will."""

    process: str
    term: int
    at: float
    lease_s: float


@dataclass(frozen=True)
class Win:
    """A process did something that must happen only once for each number."""

    process: str
    kind: str
    number: int
    at: float


@dataclass(frozen=True)
class Step:
    """A call for an occurrence with retries began an attempt, succeeded, or returned."""

    process: str
    kind: Literal["attempt", "success", "return"]
    number: int
    at: float


@dataclass(frozen=True)
class TaskCall:
    """A call for an occurrence has returned or failed, in a process that was not leaving."""

    process: str
    has_retries: bool
    number: int
    begin: float
    end: float


@dataclass(frozen=True)
class Traffic:
    """A process did something in its group. `sender` and `number` identify a message or request."""

    process: str
    kind: str
    at: float
    sender: str = ""
    number: int = 0


@dataclass(frozen=True)
class MapCall:
    """A call of the shared map, as in `testing/histories`. Its error is `open` until it returns."""

    process: str
    kind: str
    key: str
    begin: float
    end: float
    argument: int = 0
    ttl: float = 0
    if_version: int | None = None
    value: int = 0
    version: int = 0
    error: str = ""


@dataclass(frozen=True)
class MapState:
    """What a process knew of the map's listed copies after a call that began `at` this time."""

    process: str
    at: float
    copies: int
    is_primary: bool


@dataclass(frozen=True)
class CutOff:
    """A process could not write while others could reach the decider. A kill has no end."""

    process: str
    begin: float
    end: float


@dataclass(frozen=True)
class Stall:
    """A process did not run, because of a fault or a busy machine."""

    process: str
    begin: float
    end: float


@dataclass(frozen=True)
class Operation:
    """The application used its database."""

    kind: str
    begin: float
    end: float
    error: str | None = None


@dataclass(frozen=True)
class Connections:
    """The number of server connections of a node has changed."""

    process: str
    count: int
    at: float


@dataclass(frozen=True)
class Breakdown:
    """Work did not resume, or a process crashed or did not exit."""

    text: str
    at: float = field(default_factory=time.monotonic)


@dataclass
class Window:
    """The duration of a fault with its recovery, or of an excuse."""

    cause: str | Excuse
    begin: float
    end: float = math.inf


@dataclass(frozen=True)
class Finding:
    """A violation, unless a fault excuses it."""

    at: float
    text: str
    is_excused: bool = False


Record = (
    Hold
    | LostTerm
    | Win
    | Step
    | TaskCall
    | Traffic
    | MapCall
    | MapState
    | CutOff
    | Stall
    | Operation
    | Connections
    | Breakdown
    | Window
)


class History:
    """The records of one rig. All threads may use it."""

    def __init__(self, conditions: Conditions) -> None:
        """Begin without records."""
        self.conditions = conditions
        self.latest_holds: dict[str, Hold] = {}
        self.map_states: dict[str, MapState] = {}
        self.last_done: dict[str, float] = {}
        """For each name of a hold, and each kind of win or operation, its latest success."""
        self._records: dict[object, Record] = {}
        self._lock = threading.Lock()

    def add(self, record: Record) -> None:
        """Store a record. A report of a hold, call or state replaces its earlier reports."""
        key = object()
        with self._lock:
            match record:
                case Hold():
                    key = (record.process, record.name, record.begin)
                    if record.held_until >= self.last_done.get(record.name, 0):
                        self.latest_holds[record.name] = record
                        self.last_done[record.name] = record.held_until
                case MapCall():
                    key = (record.process, record.key, record.begin)
                case MapState():
                    key = record.process
                    self.map_states[record.process] = record
                case Win():
                    self.last_done[record.kind] = record.at
                case Operation(error=None):
                    self.last_done[record.kind] = record.end
            self._records[key] = record

    def all[R: Record](self, kind: type[R]) -> list[R]:
        """Return the records of one type, in the order of their arrival."""
        with self._lock:
            return [record for record in self._records.values() if isinstance(record, kind)]

    @contextlib.contextmanager
    def during(self, cause: str | Excuse, aftermath_s: float = 0) -> Iterator[None]:
        """Record a window that lasts for a block and its aftermath."""
        window = Window(cause, time.monotonic())
        self.add(window)
        yield
        window.end = time.monotonic() + aftermath_s

    def excuses(self, excuse: Excuse, begin: float, end: float) -> bool:
        """Return whether an excuse applied at some time between `begin` and `end`."""
        windows = (window for window in self.all(Window) if window.cause is excuse)
        return any(window.begin <= end and begin <= window.end for window in windows)

    def faults(self) -> list[Window]:
        """Return the windows of the faults."""
        return [window for window in self.all(Window) if isinstance(window.cause, str)]

    def is_disrupted(self, begin: float, end: float) -> bool:
        """Return whether a fault that is not orderly had effects between `begin` and `end`."""
        faults = (fault for fault in self.faults() if fault.cause not in ORDERLY)
        return any(fault.begin <= end and begin <= fault.end + AFTERMATH_S for fault in faults)

    def is_stalled(self, begin: float, end: float) -> bool:
        """Return the same for a long stall of any process."""
        stalls = (stall for stall in self.all(Stall) if stall.end - stall.begin > LONG_STALL_S)
        return any(stall.begin <= end and begin <= stall.end + AFTERMATH_S for stall in stalls)

    def counts(self) -> Counter[str]:
        """Count the holds, wins, steps and operations by kind, and the stalls."""
        counts = Counter(hold.kind for hold in self.all(Hold))
        counts.update(win.kind for win in self.all(Win))
        counts.update(step.kind for step in self.all(Step))
        counts.update(step.kind for step in self.all(Traffic))
        counts.update(operation.kind for operation in self.all(Operation))
        counts.update("failed call" if call.error else call.kind for call in self.all(MapCall))
        counts.update(stall=len(self.all(Stall)))
        return counts

    def write(self, path: Path) -> None:
        """Write each record as a line of JSON."""
        with self._lock, path.open("w") as file:
            for record in self._records.values():
                fields = {"record": type(record).__name__.lower(), **asdict(record)}
                print(json.dumps(fields, default=str), file=file)
