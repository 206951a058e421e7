"""Compare seafoam with Zenoh, NATS, Redis, etcd and plain sockets, each node in its own process.

`make bench-rivals` runs this, and docs/internals/benchmarks.md explains the rows. The run has its
own namespaces, so nothing leaves loopback and no process outlives it.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import coordination
import messaging
import scale
from processes import TOOLS, WORK, kill_children, make_secrets
from results import Table

PARTS = [*messaging.SYSTEMS, "scale", "coordination"]
MODES = {"plain": "unencrypted", "secure": "with a key or TLS"}


def parse() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--brief", action="store_true", help="only the main rows; without node and coordination")
    add("--parts", nargs="+", choices=PARTS)
    add("--modes", nargs="+", choices=MODES, default=list(MODES))
    add("--systems", nargs="+", choices=[*messaging.SYSTEMS["python"], "zenoh-shm"])
    add("--only", nargs="+", default=[""], metavar="TEXT", help="messaging rows with such a text")
    add("--turns", type=int, choices=range(1, 31), default=5, metavar="1..30")
    add("--receivers", type=int, choices=range(8, 201), default=32, metavar="8..200")
    add("--members", type=int, choices=range(3, 1001), default=200, metavar="3..1000")
    options = parser.parse_args()
    omitted = ("node", "coordination") if options.brief else ()
    options.parts = options.parts or [part for part in PARTS if part not in omitted]
    return options


def enter_namespaces() -> None:
    """Run this program again, with only loopback and with the builds of this tree."""
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    enter = ["unshare", *user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    script = 'ip link set lo up; mount -t tmpfs tmpfs /dev/shm; ulimit -n $(ulimit -Hn); exec "$@"'
    variables = {
        "PATH": f"{TOOLS / 'bin'}:{os.environ['PATH']}",
        "PYTHONPATH": str(TOOLS / "seafoam" / "py" / "python"),
        "RIVALS": str(TOOLS),
        "RIVALS_INSIDE": "1",
        "SEAFOAM_LIBRARY": str(TOOLS / "seafoam" / "libseafoam.so"),
        "SEAFOAM_LOG_LEVEL": "warn",
        "SEAFOAM_MULTICAST_ENABLED": "false",
    }
    os.execvpe("unshare", [*enter, "sh", "-ec", script, "sh", sys.executable, *sys.argv], variables)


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
        else:
            messaging.measure(table, part, mode == "secure", options)
    kill_children()
    seconds = time.monotonic() - start
    share = max(0, foreign_seconds() - before) / seconds / (os.cpu_count() or 1)
    load = f"{seconds:.0f} s; other programs took {share:.0%} of the processor time."
    print(f"\n{table.markdown()}\n{load}", flush=True)
    return table


def main() -> int:
    """Run the chosen parts, and return 1 if a measurement has failed."""
    options = parse()
    if "RIVALS_INSIDE" not in os.environ:
        enter_namespaces()
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(parents=True)
    make_secrets()
    for server in ("nats-server", "redis-server", "etcd"):
        print(subprocess.getoutput(f"{server} --version").splitlines()[0])
    modes = {"scale": ["secure"], "coordination": ["plain"]}
    tables = [
        run(part, mode, options)
        for part in options.parts
        for mode in modes.get(part, options.modes)
    ]
    samples = {table.title: list(table.samples.items()) for table in tables}
    (WORK / "samples.json").write_text(json.dumps(samples))
    problems = [f"problem: {text}" for table in tables for text in table.problems]
    print(f"\nAbove 1, seafoam is better. Samples and logs: {WORK}", *problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
