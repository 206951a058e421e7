"""What both workers for Python share. team.py describes the protocol."""

import os

KEYS = [f"{os.environ['WIDE_KEY']}:{index}" for index in range(1024)]
BURST = 100
WAIT_S = 60


class State:
    """The arguments of the current command, and the counts of messages."""

    def __init__(self) -> None:
        """Start without a command."""
        self.size, self.payload = 0, b""
        self.sent = self.received = 0

    def parse(self, line: str) -> tuple[str, range]:
        """Return the name of a command's method, and the numbers of its calls."""
        operation, size, first, count = line.split()
        if self.size != int(size):
            self.size, self.payload = int(size), b"x" * int(size)
        return operation.replace(".", "_"), range(int(first), int(first) + int(count))

    def count(self, *_: object) -> None:
        """Handle a message."""
        self.received += 1

    def respond(self, _: object, request: bytes) -> bytes:
        """Return a request's bytes, or for an empty request the number of received messages."""
        return request or b"%d" % self.received

    def statements(self) -> list[bytes]:
        """Return the SQL that the command's size selects."""
        return os.environb[b"WIDE_SQL_%d" % self.size].split(b";")
