"""One cluster in namespaces, and the faults and checks that scenes use."""

import asyncio
import base64
import os
import signal
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from rich.console import Console

from rig import agents
from rig.cluster import SLACK_S, Cluster
from rig.fleet import Cast, languages
from rig.history import SECOND, History, Mark, Tenure, now
from rig.netns import PORT, Network, missing
from rig.show import Show

LEASE_S = 3.0  # the default
RECORD_S = LEASE_S * 1.001 / 0.999 + 0.02  # a voter's record of a lease: docs/internals/election.md
BREATH_S = 0.05  # between two tenures of one node that goes on in a new term


@dataclass
class Figures:
    """The measurements of one scene, with their bounds and goals."""

    scene: str
    values: dict[str, list[float]] = field(default_factory=dict)
    goals: dict[str, float] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)


def fresh_key() -> str:
    """Return a new key in base64."""
    return base64.b64encode(os.urandom(32)).decode()


def prepare(console: Console) -> int | None:
    """Build the agents. If a stage cannot run, print the reason and return the exit code."""
    if lacking := missing():
        console.print(f"SKIP: {lacking}", style="yellow")
        return 0
    return None if agents.build(*languages()) else 1


def casts(prefix: str, count: int, first: int = 1, *, lighthouse: bool = False) -> list[Cast]:
    """Return numbered nodes, which take the languages in turn from the one at index `first`."""
    spoken = languages()
    return [
        Cast(f"{prefix}-{index + 1}", spoken[(first + index) % len(spoken)], lighthouse)
        for index in range(count)
    ]


class Stage(Cluster):
    """The cluster of all scenes. All of its nodes may lead."""

    def __init__(self, cast: Sequence[Cast], folder: Path, history: History, show: Show) -> None:
        """Begin without processes."""
        super().__init__(cast, folder, history, show)
        self.network = Network()
        self.figures = Figures("start")
        self.keys = [fresh_key()]  # the first one encrypts

    def inside(self, name: str) -> Sequence[str]:
        """Return the prefix that runs a command in the namespace of a node."""
        return self.network.inside(name)

    def settings(self, cast: Cast) -> Mapping[str, str]:
        """Return the environment of a node."""
        return {
            **super().settings(cast),
            # Some hosts get other addresses.
            "SEAFOAM_LISTEN_IP": self.network.ip(cast.name) if cast.lighthouse else "0.0.0.0",
            "SEAFOAM_LISTEN_PORT": str(PORT),
            "SEAFOAM_KEYS": ",".join(self.keys),
            "SEAFOAM_LIGHTHOUSES": ",".join(
                f"{house}={self.network.ip(house)}:{PORT}" for house in self.houses
            ),
        }

    async def open(self) -> None:
        """Start everything, and wait for the first leader."""
        await self._register.open()
        self.network.up(self.names)
        self.act("start", f"{len(self.cast)} nodes, lighthouses {' '.join(self.houses)}")
        await self.fleet.start(*self.cast)
        # At its first start, a voter must hear from the others before it votes.
        files = [self._folder / each / "term" for each in self.houses]
        await self.until("lighthouses have files", lambda: all(it.is_file() for it in files))
        await self.settle()

    async def close(self) -> None:
        """Remove all processes and namespaces."""
        self.network.down()
        await super().close()

    def expect(self, holds: bool, otherwise: str) -> None:
        """Record a failure unless the condition holds."""
        if not holds:
            self.figures.failures.append(otherwise)
            self.show.act(f"BROKEN: {otherwise}")

    def measure(self, name: str, seconds: float, goal: float | None = None) -> None:
        """Record a figure. A missed goal is no failure."""
        self.figures.values.setdefault(name, []).append(seconds)
        if goal is not None:
            self.figures.goals[name] = goal
        self.show.act(f"{name}: {seconds:.2f} s")

    def rotated(self, first: str) -> list[str]:
        """Return the voters in their order, beginning with this one."""
        at = self.houses.index(first)
        return self.houses[at:] + self.houses[:at]

    async def settle(self) -> None:
        """Wait until all nodes have a quorum and name the leader."""
        await self.until(
            "all are VALID and name one leader", lambda: self.history.all_agree(self.names)
        )

    async def heal(self) -> None:
        """Restore all links, and wait until the cluster has recovered."""
        mark = self.act("heal", "heal")
        self.network.heal()
        await self.settle()
        again = [it for it in self.history.verdicts if it.at > mark.at and it.valid]
        if again:
            took = max(mark.seconds_until(it.at) for it in again)
            self.measure("all VALID after the heal", took, goal=4.0)
            self.expect(took <= 4.0 + SLACK_S, f"VALID only {took:.2f} s after the heal")

    async def lead_from(self, names: Sequence[str]) -> Tenure:
        """Make one of these nodes the leader."""
        leading = self.leading()
        if leading.node in names:
            return leading
        mark = self.act("transfer", f"{leading.node} hands over to {names[0]}")
        self.fleet.agents[leading.node].tell(f"transfer {names[0]}")
        heir = await self.successor(mark)
        self.expect(heir.node == names[0], f"{heir.node} was not meant")
        await self.settle()
        return heir

    async def resign(self) -> tuple[Tenure, Tenure, Mark]:
        """Let the leader resign; return both tenures."""
        before = self.leading()
        mark = self.act("resign", f"{before.node} resigns")
        self.fleet.agents[before.node].tell("resign")
        return before, await self.successor(mark), mark

    async def steady(self, what: str, seconds: float) -> None:
        """Check for some time that the leader does not change."""
        before = self.leading()
        begin = now()
        while (left := seconds - (now() - begin) / SECOND) > 0:
            await asyncio.sleep(min(left, 30.0))
            if seconds > 60 and left > 30:
                self.show.act(f"{what}: {left - 30:.0f} s left")
        fresh = self.history.after(begin)
        led = before
        changes = 0
        for each in fresh:
            changes += each.node != led.node or each.begin - led.end > BREATH_S * SECOND
            led = each
        text = f"{changes} changes of the leader in {seconds:.0f} s"
        if len(fresh) > changes:
            # It met a voter without a stored term, as at the first start.
            text += f", which went on in a new term {len(fresh) - changes} times"
        self.figures.notes.append(text)
        self.show.act(f"{what}: {text}")
        names = ", ".join(each.node for each in fresh)
        self.expect(not changes and not led.ended, f"{what}: the lead changed: {names}")

    def stop(self, name: str) -> Mark:
        """Stop a process."""
        mark = self.act(f"stop {name}", f"SIGSTOP {name}")
        self.fleet.agents[name].signal(signal.SIGSTOP)
        return mark

    def cont(self, name: str) -> Mark:
        """Continue a stopped process."""
        mark = self.act(f"cont {name}", f"SIGCONT {name}")
        self.fleet.agents[name].signal(signal.SIGCONT)
        return mark

    def kill(self, *names: str) -> Mark:
        """End processes as a crash does."""
        mark = self.act(f"kill {' '.join(names)}", f"kill -9 {' '.join(names)}")
        self.fleet.kill(*names)
        return mark

    async def restart(self, *names: str) -> None:
        """Start processes again."""
        self.act(f"restart {' '.join(names)}", f"{' '.join(names)} again")
        await self.fleet.restart(*names)
