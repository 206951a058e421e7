"""Time each feature in each language, beside the baseline with the same guarantee.

`make bench-wide` runs this as root, and docs/internals/benchmarks.md explains the rows.
"""

import argparse
import os
import random
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import growth
import locks
import maps
import messages
import reads
import report
import stores
from measure import Bench
from processes import HERE, TREE, WORK, enter_namespaces
from servers import make_secrets
from team import BUILT, CORES, LANGUAGES

PARTS = {
    "reads": reads.measure,
    "maps": maps.measure,
    "PostgreSQL": locks.measure_postgres,
    "voters": locks.measure_voters,
    "messages": messages.measure_plain,
    "encrypted messages": messages.measure_encrypted,
    "leaving": messages.measure_leaving,
    "many groups": growth.measure,
}
TABLE = WORK / "table.md"
PAGE = TREE / "docs" / "internals" / "measurements.md"
BLOCK = re.compile(r"(<!-- measured: wide -->\n).*?(<!-- end -->)", re.DOTALL)


def parse() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=1, help="varies the keys, and the sizes by up to a fifth")
    add("--only", type=re.compile, default="", metavar="PATTERN", help="found in 'ROW LANGUAGE'")
    add("--languages", nargs="+", choices=LANGUAGES, default=LANGUAGES)
    add("--all-cores", action="store_true", help="do not confine the processes to one core")
    add("--docs", action="store_true", help="only copy the last run's table into the manual")
    return parser.parse_args()


def variables(seed: int) -> dict[str, str]:
    """Return the environment of the run."""
    keys = random.Random(seed)
    return {name: os.environ[name] for name in ("JDK", "LIBRARY_DIR")} | {
        "PYTHONPATH": f"{HERE}:{TREE}/testing/lab:{TREE}/py/python",
        "SEAFOAM_LIBRARY": str(BUILT / "libseafoam.so"),
        "TMPDIR": "/var/tmp",  # for PostgreSQL, because /tmp can be in memory
        "WIDE_KEY": keys.randbytes(keys.randint(3, 12)).hex(),
    }


def conditions(seed: int) -> str:
    """Return what a reader of the table must know about the run."""
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    versions = []
    for server in ("redis-server", "nats-server", "etcd", f"{stores.POSTGRES}/postgres"):
        found = re.search(r"\d+(\.\d+)+", subprocess.getoutput(f"{server} --version"))
        versions.append(f"{Path(server).name} {found[0] if found else 'missing'}")
    return (
        f"Measured on {time.strftime('%Y-%m-%d')} with seed {seed} and the profile "
        f"`{Path(os.environ['LIBRARY_DIR']).name}`, on {len(os.sched_getaffinity(0))} of "
        f"{len(CORES)} cores ({model[1] if model else os.uname().machine}; load average "
        f"{os.getloadavg()[1]:.1f}), beside {', '.join(versions)}."
    )


def main() -> int:
    """Measure the chosen rows. Return 1 if one could not be measured, but not for a low ratio."""
    options = parse()
    if options.docs:
        if not TABLE.exists():
            sys.exit("--docs needs an earlier run")
        PAGE.write_text(BLOCK.sub(lambda at: at[1] + TABLE.read_text() + at[2], PAGE.read_text()))
        return 0
    if os.geteuid() != 0:
        sys.exit("the benchmark needs root, to run PostgreSQL as another user in its namespaces")
    enter_namespaces(variables(options.seed))
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(parents=True)
    make_secrets()
    if not options.all_cores:
        os.sched_setaffinity(0, {max(CORES)})
    bench = Bench(options.seed, options.only, options.languages)
    print(report.HEADER, flush=True)
    for name, measure in PARTS.items():
        with bench.part(name):
            measure(bench)
    if not bench.rows and not bench.problems:
        sys.exit("--only and --languages select no row")
    run = conditions(options.seed)
    TABLE.write_text(f"{run}\n\n{report.markdown(bench.rows)}")
    print("", report.summary(bench.rows), run, f"The table and the logs are in {WORK}.", sep="\n")
    for problem in bench.problems:
        print("not measured:", problem)
    return 1 if bench.problems else 0


if __name__ == "__main__":
    sys.exit(main())
