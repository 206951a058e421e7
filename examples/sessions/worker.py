#!/usr/bin/env python3
"""A worker that keeps chat sessions in memory, and streams its responses: `worker.py WEIGHT`."""

import asyncio
import json
import signal
import sys
from collections.abc import AsyncIterator

import seafoam

COPIES = 2


class Sessions:
    """The sessions of which this worker has a copy. A session is a set of turns."""

    def __init__(self, name: str, group: seafoam.Group) -> None:
        """Begin without sessions."""
        self.name, self.group = name, group
        self.turns: dict[str, set[str]] = {}

    def handle(self, _sender: seafoam.Node, data: bytes) -> str | AsyncIterator[str]:
        """Respond to a gateway or to another worker."""
        match json.loads(data):
            case {"session": session, "turn": turn, "words": words}:
                return self.respond(session, turn, words)
            case {"session": session, "merge": turns}:
                self.turns.setdefault(session, set()).update(turns)
                return json.dumps(sorted(self.turns[session]))
            case {"session": session}:
                return json.dumps(sorted(self.turns.get(session, ())))
        raise ValueError("unknown request")

    # snippet respond
    async def respond(self, session: str, turn: str, words: int) -> AsyncIterator[str]:
        """Store a turn in both zones, and then stream a response. A retry changes nothing."""
        self.turns.setdefault(session, set()).add(turn)
        turns = await self.exchange(session)
        yield json.dumps({"worker": self.name, "turns": sorted(turns)}) + "\n"
        for number in range(words):
            await asyncio.sleep(0.1)  # in place of a language model
            yield f"word {number}\n"
        # end

    async def exchange(self, session: str) -> set[str]:
        """Merge a session with the copies of its owners. Drop it if this worker is none of them."""
        turns = self.turns.setdefault(session, set())
        owners = [node.name for node in self.group.owners(session, COPIES)]
        for owner in owners:
            if owner != self.name:
                request = json.dumps({"session": session, "merge": sorted(turns)})
                turns.update(json.loads(await self.group.request(owner, request)))
        if owners and self.name not in owners:
            self.turns.pop(session, None)
        return turns

    async def hand_over(self) -> None:
        """Send each session to its present owners. If one has failed, the next change retries."""
        await asyncio.gather(*map(self.exchange, list(self.turns)), return_exceptions=True)


async def main(weight: int) -> None:
    """Serve until SIGTERM or Ctrl-C, and then drain."""
    loop, stop = asyncio.get_running_loop(), asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: loop.call_soon_threadsafe(stop.set))
    async with seafoam.Cluster() as cluster:
        group = cluster.group("sessions", weight=weight)
        sessions = Sessions(cluster.local_node().name, group)
        await group.ready()
        serving = asyncio.create_task(
            group.serve(request=sessions.handle, member=lambda *_: sessions.hand_over())
        )
        serving.add_done_callback(lambda _: stop.set())
        print("ready", cluster.local_node().address, flush=True)
        await stop.wait()

        # snippet drain
        group.set_weight(0)  # new turns go to other workers
        await sessions.hand_over()
        await cluster.leave()  # waits for the open streams
        await serving
        # end


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1])))
