"""The messages, requests and presence of a replica of the production rig."""

import asyncio
import contextlib
import itertools
import secrets
import time
from collections.abc import Callable

import seafoam

INTERVAL_S = 0.25
LENGTHS = (0, 0, 200, 5000, 70_000)
REQUEST_INTERVAL_S = 1.0


def encode(sender: str, number: int) -> bytes:
    """Return a payload, all of which follows from its first line."""
    line = f"{sender} {number}\n".encode()
    return line * (1 + LENGTHS[number % len(LENGTHS)] // len(line))


class Messenger:
    """Reports each step as a `Traffic` of `rig/production/history.py`."""

    def __init__(
        self, cluster: seafoam.Cluster, report: Callable[..., None], defect: str | None
    ) -> None:
        """Join the group."""
        self._group = cluster.group("news")
        self._report, self._defect = report, defect
        self._id = secrets.token_hex(4)
        self._note("joined")

    def _note(self, kind: str, sender: str = "", number: int = 0) -> None:
        self._report("traffic", kind=kind, at=time.monotonic(), sender=sender, number=number)

    def _receive(self, kind: str, payload: bytes) -> bytes:
        sender, digits = payload.decode().split(maxsplit=2)[:2]
        number = int(digits)
        if self._defect != "drops messages" or number % 3:
            self._note(kind if payload == encode(sender, number) else "damaged", sender, number)
        return b""

    async def serve(self) -> None:
        """Handle the events of the group."""
        await self._group.serve(
            message=lambda _, payload: self._receive("received", payload),
            subject_message=lambda _, __, payload: self._receive("received", payload),
            subject_request=lambda _, __, payload: self._receive("served", payload),
            lagged=lambda _: self._note("lagged"),
        )

    async def talk(self) -> None:
        """Send until the leave has closed the group."""
        await self._group.subscribe("prices")
        if self._defect != "hides presence":
            await self._group.announce("replicas", self._id)
        await self._group.ready()
        self._note("ready")
        await asyncio.gather(self._post(), self._request(), self._compare_presence())

    async def _post(self) -> None:
        for number in itertools.count(1):
            at = time.monotonic()  # before the call, because a pause can follow it
            with contextlib.suppress(seafoam.SeafoamError):
                for _ in range(2 if self._defect == "posts twice" else 1):
                    subject = "prices" if number % 2 else None
                    self._group.post(encode(self._id, number), subject=subject)
                self._report("traffic", kind="sent", at=at, sender=self._id, number=number)
            await asyncio.sleep(INTERVAL_S)

    async def _request(self) -> None:
        for number in itertools.count(1):
            with contextlib.suppress(seafoam.SeafoamError):
                await self._group.request_subject("prices", encode(self._id, number))
            await asyncio.sleep(REQUEST_INTERVAL_S)

    async def _compare_presence(self) -> None:
        while True:
            with contextlib.suppress(seafoam.SeafoamError):
                present = sorted(
                    entry.node.name for entry in await self._group.presence("replicas")
                )
                is_right = present == sorted(node.name for node in self._group.members())
                self._note("right presence" if is_right else "wrong presence")
            await asyncio.sleep(REQUEST_INTERVAL_S)
