"""A link that delays Ethernet frames between two TAP devices.

Many kernels of virtual machines lack netem. A TCP proxy is no substitute: it acknowledges data that
has not arrived, and hides the client's address from the server.
"""

import contextlib
import fcntl
import os
import select
import struct
import threading
import time
from collections import deque
from pathlib import Path
from typing import NamedTuple

TUN = Path("/dev/net/tun")
# From <linux/if_tun.h>.
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000
FRAME_BYTES = 2048
IDLE_S = 0.2


def open_tap(name: str) -> int:
    """Create a device in the namespace of this thread. It exists until its descriptor is closed."""
    descriptor = os.open(TUN, os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return descriptor


class _Frame(NamedTuple):
    due: float
    target: int
    data: bytes


class DelayLine:
    """Forwards frames in order, each after half of `round_trip_s`, which can change at any time."""

    def __init__(self, near: int, far: int, round_trip_s: float) -> None:
        """Take over the descriptors of both devices."""
        self.round_trip_s = round_trip_s
        self._opposite = {near: far, far: near}
        self._is_open = True
        self._thread = threading.Thread(target=self._forward, daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Remove both devices."""
        self._is_open = False
        self._thread.join()
        for descriptor in self._opposite:
            os.close(descriptor)

    def _forward(self) -> None:
        frames = deque[_Frame]()
        while self._is_open:
            wait_s = max(0, frames[0].due - time.monotonic()) if frames else IDLE_S
            readable, _, _ = select.select(list(self._opposite), [], [], wait_s)
            for source in readable:
                due = time.monotonic() + self.round_trip_s / 2
                frames.append(_Frame(due, self._opposite[source], os.read(source, FRAME_BYTES)))
            while frames and frames[0].due <= time.monotonic():
                frame = frames.popleft()
                with contextlib.suppress(OSError):  # the device is not up yet
                    os.write(frame.target, frame.data)
