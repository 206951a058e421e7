"""`Group.serve` on threads: handlers that send requests do not block each other."""

import asyncio
import threading
from functools import partial

import seafoam
from seafoam import blocking
from support import SECONDS, blocking_groups, in_threads, run

# More than the 64 threads that `serve` has for requests.
WRITES = 70


def test_two_members_copy_a_burst_of_writes_to_each_other() -> None:
    with blocking_groups(2, "copies") as (one, two):
        # No copy is sent before all threads of both members are taken.
        all_taken, begun = threading.Event(), []

        def handle(group: blocking.Group, sender: seafoam.Node, payload: bytes) -> bytes:
            if payload == b"copy":
                return b"copied"
            begun.append(sender)
            if len(begun) >= 2 * 64:
                all_taken.set()
            assert all_taken.wait(SECONDS)
            return group.request(sender, b"copy", SECONDS)

        async def write() -> list[bytes]:
            pairs = [(one.asyncio, "n1"), (two.asyncio, "n0")] * WRITES
            return await asyncio.gather(*(it.request(to, b"write", SECONDS) for it, to in pairs))

        with in_threads(*(partial(it.serve, request=partial(handle, it)) for it in (one, two))):
            try:
                assert run(write()) == [b"copied"] * 2 * WRITES
            finally:
                one.leave()
                two.leave()
