"""Compare seafoam with Zenoh, NATS, Redis, etcd and plain sockets, each node in its own process.

`make bench-rivals` runs this, and docs/internals/benchmarks.md explains the rows. The run has its
own namespaces, so nothing leaves loopback and no process outlives it.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import coordination
import messaging
import scale
from processes import TOOLS, TREE, WORK, enter_namespaces, kill_children
from results import LAYOUTS, Table, summary
from servers import make_secrets

PARTS = [*messaging.SYSTEMS, "scale", "coordination", "pauses"]
MODES = {"plain": "unencrypted", "secure": "with a key or TLS"}
BRIEF_PARTS = ["asyncio", "blocking", "go"]
PAGE = TREE / "testing" / "bench" / "rivals" / "results.md"
BLOCK = re.compile(r"(<!-- measured: rivals -->\n).*?(<!-- end -->)", re.DOTALL)
SUMMARY = WORK / "summary.md"


def parse() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--brief", action="store_true", help="only the main rows, in Python and Go")
    add("--docs", action="store_true", help="only copy the last run's tables into results.md")
    add("--parts", nargs="+", choices=PARTS)
    add("--modes", nargs="+", choices=MODES, default=list(MODES))
    add("--systems", nargs="+", choices=[*messaging.SYSTEMS["asyncio"], "baseline"])
    add("--only", nargs="+", default=[""], metavar="TEXT", help="messaging rows with such a text")
    add("--turns", type=int, choices=range(1, 31), default=5, metavar="1..30")
    add("--receivers", type=int, choices=range(8, 201), default=32, metavar="8..200")
    add("--members", type=int, choices=range(3, 1001), default=200, metavar="3..1000")
    options = parser.parse_args()
    options.parts = options.parts or (BRIEF_PARTS if options.brief else PARTS)
    return options


def foreign_seconds() -> float:
    """Return the processor time of the machine, without this process and its exited children."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:8]]
    return (sum(ticks) - sum(ticks[3:5])) / os.sysconf("SC_CLK_TCK") - sum(os.times()[:4])


def run(part: str, mode: str, options: argparse.Namespace) -> Table:
    """Measure one table, and print it."""
    table, start, before = Table(f"{part}, {MODES[mode]}"), time.monotonic(), foreign_seconds()
    with table.trying("aborted"):
        if part == "scale":
            scale.measure(table, options.members)
        elif part == "coordination":
            coordination.measure(table, options.turns)
        elif part == "pauses":
            coordination.measure_paused(table, options.turns)
        else:
            messaging.measure(table, part, mode == "secure", options)
    kill_children()
    seconds = time.monotonic() - start
    share = max(0, foreign_seconds() - before) / seconds / (os.cpu_count() or 1)
    table.foreign_share = share
    load = f"{seconds:.0f} s; other programs took {share:.0%} of the processor time."
    layouts = LAYOUTS if part in messaging.SYSTEMS else [""]
    print("", *map(table.markdown, layouts), load, sep="\n", flush=True)
    return table


def write_summary(tables: dict[tuple[str, str], Table]) -> None:
    """Store the text for results.md, if a part about messages has run in both modes."""
    parts = {
        part: (tables[part, "plain"], tables[part, "secure"])
        for part in messaging.SYSTEMS
        if all((part, mode) in tables for mode in MODES)
    }
    if not parts:
        return
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    shares = [table.foreign_share for pair in parts.values() for table in pair]
    text = (
        f"`make bench-rivals ARGS='{' '.join(sys.argv[1:])}'` on {time.strftime('%Y-%m-%d')}, "
        f"on {os.cpu_count()} cores ({model[1] if model else os.uname().machine}).\n"
        f"Other programs took less than {int(max(shares) * 100) + 1}% of the processor time.\n"
        "Only the last column is encrypted. Times are delays, or processor time per sent message.\n"
    )
    for layout, title in LAYOUTS.items():
        text += f"\n### {title.capitalize()}\n\n{summary(parts, layout)}"
    text += "".join(f"\nFailed: {line}\n" for table in tables.values() for line in table.problems)
    SUMMARY.write_text(text)


def main() -> int:
    """Run the chosen parts, and return 1 if a measurement has failed."""
    options = parse()
    if options.docs:
        if not SUMMARY.exists():
            sys.exit("--docs needs an earlier run that has measured messages in both modes")
        PAGE.write_text(BLOCK.sub(lambda at: at[1] + SUMMARY.read_text() + at[2], PAGE.read_text()))
        return 0
    enter_namespaces({"PYTHONPATH": f"{TOOLS}/seafoam/py/python:{TREE}/testing/lab"})
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(parents=True)
    make_secrets()
    for server in ("nats-server", "redis-server", "etcd"):
        print(subprocess.getoutput(f"{server} --version").splitlines()[0])
    modes = {"scale": ["secure"], "coordination": ["plain"], "pauses": ["plain"]}
    tables = {
        (part, mode): run(part, mode, options)
        for part in options.parts
        for mode in modes.get(part, options.modes)
    }
    write_summary(tables)
    samples = {table.title: list(table.samples.items()) for table in tables.values()}
    (WORK / "samples.json").write_text(json.dumps(samples))
    problems = [f"problem: {text}" for table in tables.values() for text in table.problems]
    print(f"\nAbove 1, seafoam is better. Samples and logs: {WORK}", *problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
