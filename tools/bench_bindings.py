#!/usr/bin/env python3
"""Measure how events reach C and Node, and write the table of docs/internals/measurements.md.

usage: bench_bindings.py [--from FILE] [LANGUAGE...]

Each benchmark prints one JSON object a line: `language`, `measure`, `unit`, `values` (one for each
run), and for a comparison `peer` and `peer_values`. All lines are printed and kept in
build/bench-bindings.jsonl. The page gets those in ROWS. With --from nothing runs, and the
lines of an earlier run are used.
"""

import argparse
import json
import math
import os
import re
import statistics
import subprocess
import sys
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

TREE = Path(__file__).resolve().parents[1]
PAGE = TREE / "docs" / "internals" / "measurements.md"
LINES = TREE / "build" / "bench-bindings.jsonl"
BLOCK = re.compile(r"(<!-- measured: bindings -->\n).*?(<!-- end -->)", re.DOTALL)

# In this order; each builds what it needs.
COMMANDS: dict[str, tuple[str, ...]] = {
    "c": ("make", "--no-print-directory", "-C", "ffi-c/tests", "bench"),
    "node": ("npm", "--prefix", "node", "run", "--silent", "bench"),
}
NAMES = {"c": "C", "node": "Node"}


# The rows of the table, by language and measure.
ROWS = {
    ("c", "throughput_next_batch"): "batches",
    ("c", "throughput_next_batch_deep"): "batches, 50,000 waiting",
    ("c", "callback_overhead_ns"): "cost of a callback",
    ("c", "latency_p50_us"): "median latency",
    ("c", "memory_per_subscription_bytes"): "idle subscription",
    ("node", "throughput_for_await"): "`for await`",
    ("node", "latency_p50_us"): "median latency",
    ("node", "memory_per_subscription_bytes"): "idle subscription",
}


def figures(text: str) -> list[dict[str, Any]]:
    """Pick the lines that are figures out of what a bench printed."""
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


def measure(languages: Iterable[str]) -> Iterator[dict[str, Any]]:
    """Run the benches; what they say beside their figures goes to stderr."""
    for language in languages:
        load = os.getloadavg()[0]
        print(f"bench: {NAMES[language]}, load {load:.1f}", file=sys.stderr, flush=True)
        command = COMMANDS[language]
        done = subprocess.run(command, cwd=TREE, stdout=subprocess.PIPE, text=True, check=True)
        found = figures(done.stdout)
        if not found:
            raise SystemExit(f"bench: {' '.join(command)} printed no figure")
        for line in found:
            print(f"  {line['measure']}: {shown(line)}", file=sys.stderr, flush=True)
            yield {**line, "load": round(load, 1)}


def number(value: float, unit: str) -> str:
    """Write a figure with three digits that count."""
    if unit == "events/s":
        value, unit = value / 1e6, "M/s"
    elif unit == "bytes" and abs(value) >= 1024:
        value, unit = value / 1024, "KiB"
    value = max(value, 0.0)  # memory that was there already
    digits = 0 if value == 0 else max(0, 2 - math.floor(math.log10(value)))
    return f"{value:.{min(digits, 2)}f} {'µs' if unit == 'us' else unit}"


def shown(line: dict[str, Any]) -> str:
    """Write the median, and what the runs were between."""
    values, unit = line["values"], line["unit"]
    low, high = number(min(values), unit), number(max(values), unit)
    if low.split(" ")[1] == high.split(" ")[1]:
        low = low.split(" ")[0]
    return f"{number(statistics.median(values), unit)} ({low} to {high})"


def rows(lines: list[dict[str, Any]]) -> Iterator[tuple[str, ...]]:
    """Return the rows of the table. Exits if one has no figure."""
    known = {(line["language"], line["measure"]): line for line in lines}
    if missing := ROWS.keys() - known.keys():
        raise SystemExit(f"bench: no figure for {sorted(missing)}")
    for (language, name), text in ROWS.items():
        yield f"{NAMES[language]}: {text}", shown(known[language, name])


def table(lines: list[dict[str, Any]], day: str) -> str:
    """Write the block between the markers."""
    head = ("figure", "median of five runs")
    loads = [line["load"] for line in lines]
    text = f"Measured on {day}; load average at most {max(loads)} on "
    text += f"{os.cpu_count()} cores.\n\n"
    for row in (head, ("---",) * len(head), *rows(lines)):
        text += f"| {' | '.join(row)} |\n"
    return text


def main() -> int:
    """Measure, or read what was measured, and write it down."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--from", dest="source", type=Path, help="lines of an earlier run")
    parser.add_argument("languages", nargs="*", choices=[*COMMANDS, []])
    given = parser.parse_args()
    languages = given.languages or list(COMMANDS)
    if given.source:
        lines = figures(given.source.read_text(encoding="utf-8"))
    else:
        lines = list(measure(languages))
        LINES.parent.mkdir(exist_ok=True)
        LINES.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
    if set(languages) != set(COMMANDS):
        print("bench: not all languages were measured: the page stays as it is", file=sys.stderr)
        return 0
    text = PAGE.read_text(encoding="utf-8")
    if len(BLOCK.findall(text)) != 1:
        raise SystemExit(f"bench: {PAGE.name} has no place for the table")
    block = table(lines, datetime.now(UTC).date().isoformat())
    PAGE.write_text(BLOCK.sub(lambda at: at[1] + block + at[2], text), encoding="utf-8")
    print(f"bench: {PAGE.relative_to(TREE)} is rewritten")
    return 0


if __name__ == "__main__":
    sys.exit(main())
