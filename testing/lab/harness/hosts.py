"""A host that seafoam has never run on: its own network, root, homes and temporary directories.

It has the users root, `app` and `guest`, and `nobody`, who has no home. Its processes get only the
variables that cron would give them. It needs Linux and root.
"""

import contextlib
import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Literal

from harness.process import Process
from harness.waiting import LONG_S

TREE = Path(__file__).resolve().parents[3]
PROGRAMS = TREE / os.environ.get("CARGO_TARGET_DIR", "target") / "debug"
USERS = {
    "root": (0, "/root"),
    "app": (61001, "/var/lib/app"),
    "guest": (61002, "/var/lib/guest"),
    "nobody": (65534, "/nonexistent"),
}

type Kind = Literal["machine", "overlay", "mounted name", "booted overlay"]
"""The second and third are containers without a marker. The last is a machine."""

_OVERLAY = "mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay root"
_ROOTS: dict[Kind, str] = {
    "machine": "mount --bind upper root",
    "overlay": _OVERLAY,
    "mounted name": "mount --bind upper root",
    "booted overlay": f"mkdir -p lower/run/systemd/system; {_OVERLAY}",
}
_SYSTEM = ("/bin", "/sbin", "/lib", "/lib64", "/usr")
_KERNEL = ("/dev", "/proc", "/sys")


def why_unavailable() -> str | None:
    """Return why this process cannot create a host, or None if it can."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "needs root on Linux"
    if subprocess.run(["unshare", "-mn", "true"], check=False, capture_output=True).returncode:
        return "needs root with the right to mount"
    kind = subprocess.check_output(["stat", "-f", "-c%T", "/var/tmp"], text=True).strip()
    return f"needs a disk for /var/tmp, not {kind}" if kind in ("tmpfs", "overlayfs") else None


def _setup(kind: Kind, visible: Sequence[Path], shared: Sequence[Path]) -> str:
    passwd = "".join(
        f"{name}:x:{id_}:{id_}::{home}:/bin/sh\n" for name, (id_, home) in USERS.items()
    )
    # Tests delete and change files as root, and the clone can be anywhere, also below /tmp.
    read_only = shlex.join([*_SYSTEM, *map(str, visible)])
    writable = shlex.join([*_KERNEL, *map(str, shared)])
    return f"""set -e; umask 022; ip link set lo up; mkdir lower upper work root; {_ROOTS[kind]}
        cd root; mkdir -p etc root var/lib/app var/lib/guest old; mkdir -p -m 1777 tmp var/tmp
        chown 61001 var/lib/app; chown 61002 var/lib/guest; chmod 700 var/lib/*
        printf %s {shlex.quote(passwd)} >etc/passwd; echo 127.0.0.1 localhost >etc/hosts
        echo host >etc/hostname; [ ! -e /etc/ld.so.cache ] || cp /etc/ld.so.cache etc
        {"mount --bind etc/hostname etc/hostname" if kind == "mounted name" else ""}
        for at in {read_only}; do [ ! -e "$at" ] || mount --mkdir --rbind -o ro "$at" ".$at"; done
        for at in {writable}; do mount --mkdir --rbind "$at" ".$at"; done
        mount -t tmpfs -o mode=1777 shm dev/shm
        pivot_root . old; umount -l old; echo ready; exec cat"""


class Host:
    """Starts processes on the host."""

    def __init__(self, first: Process, stack: contextlib.ExitStack) -> None:
        """Take the process that has the namespaces."""
        self._first, self._stack = first, stack

    def command(self, line: str, user: str, variables: dict[str, str]) -> list[str]:
        """Return the command that runs a line of the shell at the top of the clone."""
        id_, home = USERS[user]
        path = f"{Path(sys.executable).parent}:{PROGRAMS}:/usr/sbin:/usr/bin:/sbin:/bin"
        python = {"PYTHONPATH": str(TREE / "py" / "python"), "PYTHONDONTWRITEBYTECODE": "1"}
        variables = {"HOME": home, "PATH": path, "PYTHONUNBUFFERED": "1"} | python | variables
        enter = ["nsenter", f"--target={self._first.pid}", "--mount", "--net"]
        become = ["setpriv", f"--reuid={id_}", f"--regid={id_}", "--clear-groups"]
        assignments = [f"{name}={value}" for name, value in variables.items()]
        return [*enter, *become, "env", "-i", f"--chdir={TREE}", *assignments, "sh", "-c", line]

    def start(self, line: str, user: str = "root", **variables: str) -> Process:
        """Start a line of the shell. It ends with the host."""
        command = self.command(line, user, variables)
        return self._stack.enter_context(Process(command, own_group=True, stderr=subprocess.STDOUT))

    def run(self, line: str, user: str = "root", **variables: str) -> str:
        """Run a line of the shell, and return its output and errors."""
        command = self.command(f"exec 2>&1; {line}", user, variables)
        done = subprocess.run(command, capture_output=True, text=True, timeout=LONG_S, check=False)
        return (done.stdout + done.stderr).strip()


@contextlib.contextmanager
def host(kind: Kind = "machine", *shared: Path) -> Iterator[Host]:
    """Yield a host that sees the interpreter, the build and the examples. It can write `shared`."""
    interpreter = {
        Path(sys.prefix),
        Path(sys.base_prefix),
        Path(sys.executable).resolve().parents[1],
    }
    paths = [*interpreter, PROGRAMS, TREE / "py" / "python", TREE / "examples"]
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
        command = ["unshare", "-mn", "sh", "-c", _setup(kind, sorted(paths), shared)]
        first = stack.enter_context(Process(command, cwd=directory))
        first.read_line("ready")
        yield Host(first, stack)
