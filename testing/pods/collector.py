"""Receives the reports of the applications on the control host."""

import contextlib
import json
import socket
import threading
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path

from application import COLLECTOR
from confinement import Host
from history import History, Report

from rig import netns

SO_RCVBUFFORCE = 33
"""From socket(7). Python does not define it."""
BUFFER_BYTES = 16 << 20


@contextlib.contextmanager
def collect(control: Host) -> Iterator[Mapping[str, History]]:
    """Yield the history of each namespace, and copy all reports to `reports.log`."""
    histories = defaultdict[str, History](History)
    with netns.entered(Path(f"/proc/{control.pid}/ns/net")):
        receiver = socket.socket(type=socket.SOCK_DGRAM)
    # A lost report would look like a lost message.
    receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES)
    receiver.bind(COLLECTOR)

    def receive() -> None:
        with (control.logs / "reports.log").open("wb", buffering=0) as log:
            while datagram := receiver.recv(65536):
                log.write(datagram + b"\n")
                namespace, *fields = json.loads(datagram)
                histories[namespace].reports.append(Report(*fields))

    thread = threading.Thread(target=receive, daemon=True)
    thread.start()
    with receiver:
        try:
            yield histories
        finally:
            receiver.sendto(b"", COLLECTOR)
            thread.join()
