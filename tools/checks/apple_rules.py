#!/usr/bin/env python3
"""Runs a command on Linux under known rules of macOS: `apple_rules.py COMMAND...`.

The rules are those of apple_rules.c, and a limit of 256 descriptors. The command still uses the
build for Linux, so this tests none of the code that only macOS compiles. That build does switch
to macOS's lock files, and to its search for the owners of sockets.
"""

import os
import resource
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

DESCRIPTORS = 256
# The controls. Each statement succeeds on Linux, and must end with this error under the rules.
_REJECTED = {
    "udp.bind(('127.0.0.2', 0))": "EADDRNOTAVAIL",
    "udp.bind(('224.0.0.0', 0)); udp.sendto(b'', own)": "EADDRNOTAVAIL",
    "udp.sendto(bytes(9217), own)": "EMSGSIZE",
    "look_up(own)": "",
    "hand_to_child(other); look_up(own)": "ENOENT",
    f"[udp.dup() for _ in range({DESCRIPTORS})]": "EMFILE",
}
_CONTROL = """\
import errno, socket, struct, subprocess
def hand_to_child(socket):
    global child
    child = subprocess.Popen(['cat'], stdin=subprocess.PIPE, pass_fds=[socket.fileno()])
    socket.close()
def look_up(address):  # sock_diag(7)
    diag = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, 4)
    header = struct.pack('=IHH8xBB2xi', 72, 20, 1, socket.AF_INET, socket.IPPROTO_UDP, -1)
    diag.send(header + struct.pack('!2xH16x4s16xq', address[1], socket.inet_aton(address[0]), -1))
    kind, code = struct.unpack_from('=4xH10xi', diag.recv(4096))
    if kind == 2:
        raise OSError(-code, '')
udp, other = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM)
other.bind(('127.0.0.1', 0))
own = other.getsockname()
try:
    {}
except OSError as error:
    print(errno.errorcode[error.errno], end='')
"""


def main(command: Sequence[str]) -> int:
    """Check that the rules apply, run the command, and return its exit status."""
    with tempfile.TemporaryDirectory(prefix="seafoam-apple-") as directory:
        library, source = Path(directory, "rules.so"), Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
        env = {**os.environ, "LD_PRELOAD": str(library), "APPLE_RULES_DIR": directory}
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS, hard))
        for statement, expected in _REJECTED.items():
            control = [sys.executable, "-c", _CONTROL.format(statement)]
            if subprocess.check_output(control, env=env, text=True) != expected:
                sys.exit(f"apple_rules: `{statement}` did not end with {expected or 'success'}")
        return subprocess.call(command, env=env)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
