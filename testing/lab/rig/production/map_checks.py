"""The checks of what `replicas/map_user.py` reports."""

import json
import re
import subprocess
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path

from rig.production.history import ORDERLY, Excuse, Finding, History, MapCall, Window

CHECKER = Path(__file__).resolve().parents[3] / "histories"
MICROS = 1_000_000


def _losses(history: History) -> Iterator[MapCall]:
    """The map may start empty only between the exit of the last replica and the next result."""
    completed = [call for call in history.all(MapCall) if not call.error]
    for window in history.all(Window):
        if window.cause is Excuse.NO_REPLICA:
            ends = (call.end for call in completed if call.begin > window.begin)
            yield MapCall("rig", "loss", "", window.begin, min(ends, default=window.begin))


def _line(call: MapCall) -> str:
    fields = asdict(call)
    fields["failed"] = bool(fields.pop("error"))
    return json.dumps(
        fields | {name: round(fields[name] * MICROS) for name in ("begin", "end", "ttl")}
    )


def linearizable(history: History) -> Iterator[Finding]:
    """Porcupine finds an order of the calls. A call that was rejected immediately has no effect."""
    calls = [call for call in history.all(MapCall) if not call.error.startswith("not_available")]
    if not calls:
        return
    result = subprocess.run(
        ["go", "run", "-C", CHECKER, ".", "/dev/stdin"],
        input="\n".join(map(_line, [*calls, *_losses(history)])),
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode:
        first = re.search(r"next: +(\d+)", result.stdout)
        yield Finding(int(first[1]) / MICROS if first else 0, result.stdout + result.stderr)


def no_failed_call(history: History) -> Iterator[Finding]:
    """No call fails in an orderly deployment."""
    orderly = [fault for fault in history.faults() if fault.cause in ORDERLY]
    for call in (call for call in history.all(MapCall) if call.error not in {"", "open"}):
        if any(fault.begin <= call.begin <= fault.end for fault in orderly):
            yield Finding(call.begin, f"{call.process}: {call.kind}: {call.error}")


def longest_call(calls: list[MapCall], fault: Window) -> float:
    """Return the seconds of the longest call that began during a fault, and returned."""
    during = (call for call in calls if fault.begin <= call.begin <= fault.end)
    return max((call.end - call.begin for call in during if call.error != "open"), default=0)


MAP_CHECKS = (linearizable, no_failed_call)
