"""Many seafoam processes with a key and one group, before and after all of them have sent."""

import sys
import time

from processes import HERE, WORK, Process, collect, cpu
from results import Table, footprint

REST_SECONDS = 6


def measure(table: Table, total: int) -> None:
    """Run the phases once."""
    command = [sys.executable, HERE / "member.py", WORK / "keys", total]
    members = [Process(f"member-{index}", [*command, index]) for index in range(total)]
    collect(members, "imported", seconds=120)

    def phase(row: str, size: int, spread_seconds: float) -> None:
        before, start = cpu(members), time.monotonic()
        for member in members:
            member.tell(size)
            time.sleep(spread_seconds / total)
        suspicions = sum(count for (count,) in collect(members, "done", seconds=90).values())
        times = {"s": time.monotonic() - start, "processor s": (cpu(members) - before) / 1e9}
        table.note(row, "seafoam", 0, {**times, "false suspicions so far": suspicions})

    def rest(row: str) -> float:
        time.sleep(REST_SECONDS)
        before = cpu(members)
        time.sleep(REST_SECONDS)
        micros, sizes = (cpu(members) - before) / 1000 / REST_SECONDS / total, footprint(members)
        table.note(row, "seafoam", 0, {"processor µs/s": micros, **sizes})
        return sizes["private MiB"]

    phase(f"{total} members start concurrently", 0, 0)
    idle = rest("an idle member")
    phase("each posts 100 B within 2 s", 100, 2)
    phase("each posts 20 kB within 4 s", 20_000, 4)
    row = "a member after all have sent"
    table.note(row, "seafoam", 0, {"private memory against idle": rest(row) / idle})
    killed = time.monotonic_ns()
    members.pop().kill()
    (last,) = max(collect(members, "gone", total - 1, seconds=15).values())
    table.note("kill -9 until all are told", "seafoam", 0, {"ms": (last - killed) / 1e6})
