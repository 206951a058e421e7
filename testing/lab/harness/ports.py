"""Ports that must be known before a process starts. All other listeners use port 0."""

import contextlib
import os
import random
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

# Rust, JavaScript and released tests choose from 20,000 up, and kernels from 32,768 up.
PORTS = range(12_000, 20_000)
_untried = iter(random.sample(PORTS, len(PORTS)))

_PROBE = """
import socket, sys
try:
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        socket.socket(type=kind).bind(("127.0.0.1", int(sys.argv[1])))
    print("free")
except OSError:
    pass
"""


@cache
def _lock_file() -> int:
    user = os.getuid() if hasattr(os, "getuid") else ""
    path = Path(tempfile.gettempdir(), f"seafoam-test-ports{user}")
    return os.open(path, os.O_RDWR | os.O_CREAT, 0o600)


def _reserve(port: int) -> None:
    """Lock the byte at offset `port` until this process exits, or raise `OSError`."""
    if sys.platform == "win32":
        import msvcrt

        os.lseek(_lock_file(), port, os.SEEK_SET)
        msvcrt.locking(_lock_file(), msvcrt.LK_NBLCK, 1)
    else:
        import fcntl

        fcntl.lockf(_lock_file(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)


def _can_bind(port: int) -> bool:
    """Try the port in a separate process.

    A child that another thread starts would inherit a socket of this process, and so keep the port
    bound until its `exec`.
    """
    return bool(subprocess.check_output([sys.executable, "-ISc", _PROBE, str(port)]))


def free_port() -> int:
    """Return a port that is free for TCP and UDP on loopback.

    No other call in any process of this user gets it, even while its listener restarts.
    """
    for port in _untried:
        with contextlib.suppress(OSError):
            _reserve(port)
            if _can_bind(port):
                return port
    raise OSError(f"no port in {PORTS} can be reserved and bound")
