"""Runs two nodes at once: `unshare --net python3 pair.py COMMAND...` runs COMMAND `one` and `two`.

The command ends with the status of `one`; `two` kills itself.
"""

import contextlib
import socket
import struct
import subprocess
import sys

_SIOCSIFFLAGS = 0x8914
_IFF_UP = 0x1


def turn_loopback_on() -> None:
    """Let programs use the loopback interface, which is down in a new network namespace."""
    if sys.platform != "linux":
        return
    import fcntl

    # Outside of a namespace, only root may do this, and the interface is up already.
    with socket.socket() as any_socket, contextlib.suppress(PermissionError):
        fcntl.ioctl(any_socket, _SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", _IFF_UP))


def main(command: list[str]) -> int:
    """Run both nodes to their end."""
    turn_loopback_on()
    nodes = [
        subprocess.Popen([*command, name], stdin=subprocess.DEVNULL) for name in ("one", "two")
    ]
    try:
        return nodes[0].wait()
    finally:
        for node in nodes:
            node.kill()
            node.wait()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
