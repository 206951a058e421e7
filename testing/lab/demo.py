#!/usr/bin/env python3
"""Show one cluster in many languages: broadcasts, a leader, a leave, a crash and a cut.

Exits with 0 only if every node saw what it should. Leases last one second instead of three, so that
the demo is short.
"""

import argparse
import asyncio
import contextlib
import resource
import signal
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from rich.console import Console

from rig import agents
from rig.checker import problems
from rig.cluster import INTERRUPTED, SLACK_S, Cluster, cancel_on
from rig.fleet import AgentError, Cast, languages
from rig.history import SECOND, History, now
from rig.relay import IP, Relay
from rig.show import Show, print_verdict
from rig.views import Instance, Views

LEASE_MILLIS = 1000
DEADLINE_S = 90.0
HEAL_S = 15.0
PAUSE_S = 1.5  # makes each leader visible in the timeline
DESCRIPTORS = 1024  # the relay takes two for each connection, and macOS allows 256 by default


class Demo(Cluster):
    """One cluster, and the steps of the demo."""

    patience_s = 20.0  # enough for a busy machine; the real times are printed

    def __init__(
        self, console: Console, folder: Path, spoken: Sequence[str], verbose: bool
    ) -> None:
        """Prepare one candidate in each language, and three voters."""
        eligible = [Cast(f"{each}-1", each) for each in spoken]
        voters = [
            Cast(f"voter-{number}", spoken[number % len(spoken)], lighthouse=True, eligible=False)
            for number in range(1, 4)
        ]
        history = History()
        show = Show(console, history, verbose=verbose)
        super().__init__([*voters, *eligible], folder, history, show)
        self._relay = Relay()
        self._views = Views()
        self.failures: list[str] = []

    def worked(self, name: str, row: dict[str, object]) -> bool:
        """Record a report of an agent about members or broadcasts."""
        return self._views.take(name, row)

    def settings(self, cast: Cast) -> Mapping[str, str]:
        """Return the environment of a node."""
        advertised = {name: f"{ip}:{port}" for name, (ip, port) in self._relay.advertised.items()}
        return {
            **super().settings(cast),
            "SEAFOAM_LISTEN_IP": IP,
            "SEAFOAM_LISTEN_PORT": str(self._relay.listening[cast.name][1]),
            "SEAFOAM_ADVERTISE_ADDRESS": advertised[cast.name],
            "SEAFOAM_LIGHTHOUSES": ",".join(f"{name}={advertised[name]}" for name in self.houses),
            "SEAFOAM_LEADER_ELIGIBLE": str(cast.eligible).lower(),
            "SEAFOAM_LEADER_LEASE_MILLIS": str(LEASE_MILLIS),
            "LAB_WORK": "1",
        }

    async def play(self) -> None:
        """Run all steps."""
        await self._register.open()
        await self._relay.open(self.names)
        await self._begin()
        await self._broadcast()
        await self._leave()
        killed = await self._crash()
        self.failures += self._views.false_deaths(killed)
        await self._cut()
        self.show.quiet = True  # leaders change while all nodes quit
        self.failures += await self.fleet.quit()

    async def close(self) -> None:
        """End all processes and close all sockets."""
        await super().close()
        await self._relay.close()

    async def _begin(self) -> None:
        self.act("start", f"{len(self.names)} processes start: {' '.join(self.names)}")
        await self.fleet.start(*self.cast)
        started = now()
        for name in self.names:
            await self._all_see(name, "alive")
        self._report("joined: each sees all others", started)
        await self._all_agree("all have a quorum and name one leader")
        await asyncio.sleep(PAUSE_S)

    async def _broadcast(self) -> None:
        senders = self.plain
        mark = self.act("broadcast", "one broadcast from each language")
        receipts, counts = self._views.receipts, self._views.broadcasts
        for name in senders:
            self.fleet.agents[name].tell("receipt")
        await self.until("all receipts", lambda: len(receipts) == len(senders))
        self._report("delivered: all others have confirmed them", mark.at)
        for name, text in receipts.items():
            self.expect(text == f"{len(self.cast) - 1} 0", f"{name}: confirmed and missing: {text}")
        await asyncio.sleep(PAUSE_S)  # gossip goes on, and must deliver nothing twice
        for agent in self.fleet.agents.values():
            agent.tell("state")
        await self.until("all counts", lambda: len(counts) == len(self.cast))
        for name, count in counts.items():
            wanted = len(senders) - (name in senders)
            self.expect(count == wanted, f"{name} received {count} broadcasts, not {wanted}")

    async def _leave(self) -> None:
        leader = self.leading().node
        name = next(each for each in self.plain if each != leader)
        mark = self.act(f"leave {name}", f"{name} leaves")
        self.fleet.agents[name].tell("quit")
        await self._all_see(name, "left")
        self._report(f"left: all others know that {name} has left", mark.at)
        await self.fleet.ended(name)
        code = self.fleet.agents[name].process.returncode
        self.expect(code == 0, f"{name} ended with exit code {code}")
        await asyncio.sleep(PAUSE_S)

    async def _crash(self) -> Instance:
        before = self.leading()
        killed = self._views.instance(before.node)
        mark = self.act(f"kill {before.node}", f"kill -9 {before.node}, which leads")
        self.fleet.kill(before.node)
        await self.fleet.ended(before.node)
        await self._all_see(before.node, "dead")
        self._report(f"dead: all others know that {before.node} is gone", mark.at)
        after = await self.successor(mark)
        self.expect(after.term > before.term, f"the successor's term {after.term} is not higher")
        took = mark.seconds_until(after.begin)
        self.show.result(f"replaced: {after.node} leads, {took:.2f} s after the kill")
        await self._all_agree("all name the successor")
        mark = self.act(f"restart {before.node}", f"{before.node} starts again")
        await self.fleet.restart(before.node)
        await self._all_see(before.node, "alive")
        self._report("back: all others see the new process", mark.at)
        await self._all_agree("it has a quorum again")
        await asyncio.sleep(PAUSE_S)
        return killed

    async def _cut(self) -> None:
        before = self.leading()
        minority = [before.node, self.cast[0].name]
        majority = [name for name in self.running() if name not in minority]
        text = f"cut: {' '.join(minority)} | {' '.join(majority)}"
        mark = self.act("cut", text)
        self._relay.cut(minority, majority)
        promise = self.validity_s

        def decided() -> bool:
            valid = any(self.history.is_valid(each) for each in minority)
            return not valid and bool(self.history.after(mark.at))

        await self.until("minority INVALID, majority has a leader", decided)
        after = self.history.after(mark.at)[0]
        lost = before.end  # later reports have updated it
        self.expect(after.node in majority, f"{after.node} of the minority was elected")
        self.expect(after.term > before.term, f"term {after.term} is not above {before.term}")
        self.expect(
            before.ended and lost < after.begin, f"{before.node} led on beside {after.node}"
        )
        down, up = mark.seconds_until(lost), mark.seconds_until(after.begin)
        self.show.result(
            f"{before.node} led until {down:.2f} s after the cut, {after.node} from {up:.2f} s on"
        )
        for node in minority:
            last = self.history.verdicts_of(node)[-1]
            took = mark.seconds_until(last.at)
            self.show.result(f"{node} lost its quorum after {took:.2f} s (limit: {promise:.2f} s)")
            self.expect(took <= promise + SLACK_S, f"{node} INVALID only after {took:.2f} s")
        for node in majority:
            invalid = self.history.verdicts_of(node, mark.at)
            self.expect(not invalid, f"{node} of the majority did not stay VALID")
        await self._heal(minority)

    async def _heal(self, minority: Sequence[str]) -> None:
        mark = self.act("heal", "heal")
        self._relay.heal()
        await self._all_agree("all are VALID and name one leader", HEAL_S)
        again = [it for it in self.history.verdicts if it.at > mark.at and it.node in minority]
        took = max(mark.seconds_until(it.at) for it in again)
        self.show.result(
            f"healed: all have a quorum after {took:.2f} s; {self.leading().node} leads"
        )

    async def _all_agree(self, what: str, seconds: float | None = None) -> None:
        await self.until(what, lambda: self.history.all_agree(self.running()), seconds)

    async def _all_see(self, node: str, status: str) -> None:
        await self.until(
            f"all see {node} as {status}", lambda: self._views.all_see(self.running(), node, status)
        )

    def _report(self, text: str, since: int) -> None:
        self.show.result(f"{text}, after {(now() - since) / SECOND:.3f} s")

    def expect(self, holds: bool, otherwise: str) -> None:
        """Record a failure unless the condition holds."""
        if not holds:
            self.failures.append(otherwise)


def main(argv: Sequence[str]) -> int:
    """Run the demo, judge what was seen, return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", type=Path, metavar="FILE", help="keep the history there")
    installed = languages("java")
    parser.add_argument("--languages", default=",".join(installed), metavar="LIST")
    parser.add_argument("--verbose", action="store_true", help="show all that each node reports")
    arguments = parser.parse_args(argv)
    console = Console(highlight=False)
    spoken = list(dict.fromkeys(arguments.languages.split(",")))
    # One candidate leaves, one is cut off, and one takes over.
    if len(spoken) < 3 or not set(spoken) <= set(installed):
        parser.error(
            f"--languages {arguments.languages}: choose three or more of those that "
            f"are installed: {', '.join(installed)}"
        )
    if not agents.build(*spoken):
        return 1
    _raise_descriptor_limit()
    with tempfile.TemporaryDirectory(prefix="seafoam-demo-") as folder:
        demo = Demo(console, Path(folder), spoken, arguments.verbose)
        try:
            asyncio.run(_run(demo))
        except KeyboardInterrupt, asyncio.CancelledError:
            console.print("interrupted; every node was ended", style="red")
            return INTERRUPTED
    if arguments.json is not None:
        demo.history.write(arguments.json)
    return _conclude(console, demo)


def _raise_descriptor_limit() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = DESCRIPTORS if hard == resource.RLIM_INFINITY else min(DESCRIPTORS, hard)
    if soft < wanted:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


async def _run(demo: Demo) -> None:
    cancel_on(signal.SIGTERM)
    try:
        await asyncio.wait_for(demo.play(), DEADLINE_S)
    except TimeoutError:
        demo.failures.append(f"not finished within {DEADLINE_S:.0f} s")
    except AgentError as error:
        demo.failures.append(str(error))
    finally:
        demo.show.quiet = True
        await demo.close()


def _conclude(console: Console, demo: Demo) -> int:
    demo.show.timeline()
    wrong = demo.failures + problems(demo.history)
    history = demo.history
    accepted = sum(each.accepted for each in history.writes)
    return print_verdict(
        console,
        wrong,
        f"{len(history.nodes)} nodes, {len(history.tenures)} leaders with rising terms, never "
        f"two at once; {accepted} of {len(history.writes)} fenced writes accepted"
        if not wrong
        else f"{len(wrong)} promises broken",
    )


if __name__ == "__main__":
    with contextlib.suppress(BrokenPipeError):
        sys.exit(main(sys.argv[1:]))
