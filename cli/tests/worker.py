"""The command of the tests of `seafoam lead`, which witnesses that no other instance of it runs.

    worker.py FILE HOST [--stubborn] [--scatter]

All processes of an instance share an exclusive lock of FILE.lock, which the kernel releases when
the last of them has ended. If the lock is taken at the start, another instance still runs. Each
process also writes to FILE every 10 ms, beginning with the time at which the system started it.

A stubborn worker ignores SIGTERM. A scattered one starts two more processes that do so as well: one
in a process group of its own, and one that has left its session and its parent, as a daemon does.
"""

import fcntl
import os
import signal
import sys
import time
from pathlib import Path

SECOND = 1_000_000_000


def started() -> int:
    """Return when the system started this process, in ns of CLOCK_MONOTONIC, up to 10 ms early."""
    # The time since boot is the 22nd field (proc(5)). The second one is a name in parentheses.
    ticks = int(Path("/proc/self/stat").read_text().rpartition(")")[2].split()[19])
    suspended = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - time.monotonic_ns()
    return ticks * (SECOND // os.sysconf("SC_CLK_TCK")) - suspended


def work(out: int, host: str) -> None:
    """Write host, term, process and time on a line, until somebody ends this process."""
    own, at = f"{host} {os.environ['SEAFOAM_TERM']} {os.getpid()}", started()
    while True:
        os.write(out, f"{own} {at}\n".encode())
        time.sleep(0.01)
        at = time.monotonic_ns()


def main(path: str, host: str, *options: str) -> None:
    """Take the lock, and work."""
    out = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    lock = os.open(f"{path}.lock", os.O_WRONLY | os.O_CREAT, 0o600)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        Path(f"{path}.broken").write_text(f"{host} started while another instance ran\n")
    if "--stubborn" in options:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    if "--scatter" in options:
        if os.fork() == 0:
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            os.setpgid(0, 0)
            work(out, host)
        if (child := os.fork()) == 0:
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            os.setsid()
            if os.fork() == 0:
                work(out, host)
            os._exit(0)
        os.waitpid(child, 0)
    work(out, host)


if __name__ == "__main__":
    main(*sys.argv[1:])
