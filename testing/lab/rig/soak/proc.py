"""Reads the figures of a process from /proc."""

import os
from pathlib import Path

from rig.history import now
from rig.soak.record import Sample

TICKS = os.sysconf("SC_CLK_TCK")
PAGE_KIB = os.sysconf("SC_PAGE_SIZE") // 1024


def load() -> float:
    """Return the load average of the last minute."""
    return float(Path("/proc/loadavg").read_text().split()[0])


def look(name: str, pid: int, *, is_collected: bool = False) -> Sample:
    """Return one sample. Raises OSError if the process has ended."""
    folder = Path("/proc") / str(pid)
    # The name of the program is in parentheses, and may contain any character.
    fields = (folder / "stat").read_text().rpartition(")")[2].split()
    user, system, threads = int(fields[11]), int(fields[12]), int(fields[17])
    # Pages of files come and go with the page cache, so only anonymous memory shows a leak.
    resident, shared = map(int, (folder / "statm").read_text().split()[1:3])
    anonymous = (resident - shared) * PAGE_KIB
    fds = sum(1 for _ in (folder / "fd").iterdir())
    return Sample(now(), name, anonymous, fds, threads, (user + system) / TICKS, is_collected)
