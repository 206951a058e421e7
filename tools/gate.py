#!/usr/bin/env python3
"""Count the instructions of membership and of messages, and compare them with what they were.

Callgrind counts, so other work on the machine changes little. The counts depend on the compiler,
Python, Node, the C library and, through its choice of memory routines, the processor. So they are
compared with a margin, and written again (BLESS=1) for another toolchain. BUILT=1 skips the build.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path

import bindings
import gate_messages

TREE = Path(__file__).resolve().parents[1]
BASELINE = TREE / "testing" / "bench" / "gate.json"
# A count may be so many times what it was.
MARGIN = 1.05
# Messages between processes get a wider margin, because threads do not interleave in a fixed order.
MESSAGE_MARGIN = 1.2
NAMES = ("decode", "apply", "encode", "seal", "open", "second", "second-sealed")
_BUILD = (
    "cargo build --quiet --locked --profile gate --lib --bin gate "
    "-p seafoam-bench -p seafoam-ffi -p seafoam-py -p seafoam-node"
)
# The C library picks its memory routines by the processor; without these it picks the same on most.
_PLAIN = "glibc.cpu.hwcaps=-AVX2,-AVX512F,-AVX512VL,-AVX512BW,-ERMS,-FSRM,-RTM,-MOVBE"
_ENVIRONMENT = {"PATH": os.environ.get("PATH", ""), "GLIBC_TUNABLES": _PLAIN}


def program() -> Path:
    """Build what is measured, and return where it is."""
    if os.environ.get("BUILT") != "1":
        subprocess.run(_BUILD.split(), cwd=TREE, env=os.environ | bindings.VARIABLES, check=True)
    target = Path(os.environ.get("CARGO_TARGET_DIR", TREE / "target"))
    return target / "gate" / "gate"


def count(gate: Path, name: str) -> int:
    """Return the instructions of one round."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder) / "out"
        command = [
            *("valgrind", "--tool=callgrind", "--quiet", f"--callgrind-out-file={out}"),
            *("--collect-atstart=no", "--toggle-collect=*between_marks*", str(gate), name),
        ]
        ran = subprocess.run(command, env=_ENVIRONMENT, check=True, capture_output=True, text=True)
        return total(out.read_text(encoding="utf-8")) // int(ran.stdout)


def count_messages(libraries: Path) -> dict[str, int]:
    """Return the instructions per message, for each language and pattern."""
    lowest: dict[str, int] = {}
    with tempfile.TemporaryDirectory() as work:
        for name, profile, messages in gate_messages.profiles(libraries, Path(work), _ENVIRONMENT):
            each = total(profile.read_text(encoding="utf-8")) // messages
            lowest[name] = min(each, lowest.get(name, each))
    return lowest


def total(profile: str) -> int:
    """Return the sum at the end of callgrind's file."""
    found = re.search(r"^(?:totals|summary): (\d+)", profile, re.MULTILINE)
    if found is None or int(found[1]) == 0:
        message = "nothing was counted: the marks were not found in the program"
        raise ValueError(message)
    return int(found[1])


def report(counts: Mapping[str, int], before: Mapping[str, int]) -> list[str]:
    """Print the table, and return what is above its margin or was not measured before."""
    bad = []
    print(f"{'one round of':<22} {'instructions':>12} {'baseline':>12} {'ratio':>7}")
    for name, now in counts.items():
        was = before.get(name)
        if was is None:
            bad.append(f"{name} is not in the baseline")
        elif now > was * (MARGIN if name in NAMES else MESSAGE_MARGIN):
            bad.append(f"{name} takes {now / was:.3f} times as many instructions as before")
        shown = ("-", "-") if was is None else (f"{was}", f"{now / was:.3f}")
        print(f"{name:<22} {now:>12} {shown[0]:>12} {shown[1]:>7}")
    return bad


def main() -> int:
    """Measure, compare, or write down."""
    if shutil.which("valgrind") is None:
        print("SKIP: valgrind is not installed")
        return 0
    gate = program()
    counts = {name: count(gate, name) for name in NAMES} | count_messages(gate.parent)
    before: dict[str, int] = {}
    if BASELINE.exists():
        before = json.loads(BASELINE.read_text(encoding="utf-8"))
    bad = report(counts, before)
    if os.environ.get("BLESS"):
        BASELINE.write_text(json.dumps(counts, indent=2) + "\n", encoding="utf-8")
        print(f"written to {BASELINE.relative_to(TREE)}")
        return 0
    for line in bad:
        print(f"FAIL: {line} (BLESS=1 takes the new counts)")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
