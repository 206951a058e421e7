#!/usr/bin/env python3
"""Checks that a simulation or the fuzzer calls each input of the engine that the runtime calls.

An input is an exported method of `Engine` that takes `&mut self`. Calls are matched by name, so a
method of another type with the same name can hide a gap.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
SIMULATIONS = ("sim/src", "sim/tests", "proto/tests/engine/machine", "testing/fuzz/src")
# The controls: a stable and an unstable input, which must be reported if their calls are removed.
CONTROLS = ("handle_group_batch", "handle_lock_term")


def code(*directories: str) -> str:
    """Return the Rust sources of these directories, without comments."""
    files = (file for each in directories for file in sorted((TREE / each).rglob("*.rs")))
    return re.sub(r"//.*", "", "".join(file.read_text("utf-8") for file in files))


def inputs() -> set[str]:
    """Return the names of the engine's inputs."""
    stable = re.findall(r"pub (?:const )?fn (\w+)[^(]*\(\s*&mut self", code("proto/src/engine"))
    unstable = (TREE / "proto/src/unstable.rs").read_text("utf-8").rpartition("&mut self {")[2]
    return {*stable, *re.findall(r"fn (\w+)", unstable)}


def called(source: str) -> set[str]:
    """Return the methods that the source calls or passes as functions."""
    return {*re.findall(r"\.(\w+)\(", source), *re.findall(r"\bEngine\w*::(\w+)", source)}


def main() -> int:
    """Print each problem, then the counts."""
    shipped, simulated = inputs() & called(code("core/src")), code(*SIMULATIONS)
    problems = [
        f"the runtime calls Engine::{name}, but nothing in {', '.join(SIMULATIONS)} does"
        for name in sorted(shipped - called(simulated))
    ]
    problems += [
        f"the check misses {name}"
        for name in CONTROLS
        if name not in shipped - called(simulated.replace(name, "removed"))
    ]
    for problem in problems:
        print(problem)
    print(f"{len(shipped) + len(CONTROLS) - len(problems)} passed, {len(problems)} failed")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
