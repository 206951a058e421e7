"""The cluster of a soak test: the load on its nodes, and what they report."""

import asyncio
import contextlib
import random
import re
import signal
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from rig.fleet import AgentError, Cast
from rig.history import History, Mark, Write, now
from rig.show import Show
from rig.soak import proc
from rig.soak.judge import RECOVERY_S
from rig.soak.record import Death, Record, Recovery, Span
from rig.stage import Stage

SAMPLE_S = 3.0
TICK_S = 1.0
BROADCASTS = 3  # per second and node
SEND_TICKS, RECEIPT_TICKS, TAG_TICKS = 3, 10, 15
BACKLOG = 2  # an agent with this many unanswered commands gets no more
LOST_S = 150.0  # the run ends if the cluster has not recovered by then


@dataclass
class Tally:
    """The reports of one agent, apart from leadership."""

    generation: int = 0
    view: dict[str, tuple[int, str]] = field(default_factory=dict)
    waiting: list[tuple[str, str]] = field(default_factory=list)
    done: list[tuple[str, bool, str]] = field(default_factory=list)
    state: dict[str, int] | None = None
    sent: int = 0  # messages to it that were acknowledged
    failed: int = 0  # commands of the usual load
    unconfirmed: int = 0


class SoakCluster(Stage):
    """A stage whose agents get load and are sampled."""

    def __init__(
        self, cast: Sequence[Cast], folder: Path, history: History, show: Show, record: Record
    ) -> None:
        """Begin without processes."""
        self.record = record
        self.tallies = {each.name: Tally() for each in cast}
        self.stopped: set[str] = set()
        self.works = False
        self.word = "start"
        self._ticks = 0
        super().__init__(cast, folder, history, show)

    def settings(self, cast: Cast) -> Mapping[str, str]:
        """Return the environment of a node."""
        return {**super().settings(cast), "LAB_WORK": "1"}

    def written(self, write: Write) -> None:
        """Keep only the first of equal writes, because a long run has hundreds of thousands."""
        self.record.count("fenced writes")
        last = self.history.writes[-1] if self.history.writes else None
        if last is None or replace(last, at=write.at) != write:
            self.history.writes.append(write)

    def worked(self, name: str, row: dict[str, object]) -> bool:
        """Record a report of an agent about its load."""
        tally = self.tallies[name]
        match row:
            case {"event": "started", "generation": int(generation)}:
                self.tallies[name] = Tally(generation)
            case {
                "event": "status",
                "at": int(at),
                "node": str(node),
                "generation": int(generation),
                "status": str(status),
            }:
                before = tally.view.get(node, (0, ""))
                tally.view[node] = (generation, status)
                if status == "dead" and before[1] != "dead":
                    self._dead(at, name, node, generation)
            case {"event": "did", "what": str(what), "ok": bool(ok), "text": str(text)}:
                self._did(tally, what, ok, text)
            case {"event": "state", "stats": dict(stats)}:
                counts = {key: row[key] for key in ("heard", "got", "lagged", "taken", "missed")}
                tally.state = {_snake(key): int(it) for key, it in {**counts, **stats}.items()}
            case _:
                return False
        return True

    def _dead(self, at: int, by: str, node: str, generation: int) -> None:
        agent = self.fleet.agents.get(node)
        lives = agent is not None and agent.running and node not in self.stopped
        if lives and self.tallies[node].generation == generation:
            self.record.deaths.append(Death(at, by, node))

    def _did(self, tally: Tally, what: str, ok: bool, text: str) -> None:
        expected, argument = tally.waiting.pop(0)
        if expected != what:
            self.fleet.complaints.append(f"{what} was answered instead of {expected}")
        tally.done.append((what, ok, text))
        if what not in ("broadcast", "send", "receipt", "tags"):
            return
        tally.done.pop()
        self.record.count(f"{what} done" if ok else f"{what} failed")
        tally.failed += not ok
        if ok and what == "broadcast":
            self.record.count("broadcasts", BROADCASTS)
        if ok and what == "send":
            self.tallies[argument].sent += 1
        if ok and what == "receipt":
            missing = int(text.split()[1])
            tally.unconfirmed += missing
            self.record.count("receipts with somebody missing", missing > 0)

    def running(self) -> list[str]:
        """Return the nodes whose processes are neither ended nor stopped."""
        started = (name for name in super().running() if self.fleet.agents[name].started)
        return [name for name in started if name not in self.stopped]

    def order(self, name: str, what: str, argument: str = "") -> None:
        """Send a command to an agent, which answers its commands in order."""
        self.tallies[name].waiting.append((what, argument))
        self.fleet.agents[name].tell(f"{what} {argument}".strip())

    async def ask(
        self, names: Sequence[str], what: str, argument: str = "", seconds: float = 30.0
    ) -> list[str]:
        """Send a command to agents, and return their answers."""
        for name in names:
            self.tallies[name].done.clear()
            self.order(name, what, argument)

        def answered() -> bool:
            return all(any(it[0] == what for it in self.tallies[name].done) for name in names)

        await self.until(f"{what} is answered", answered, seconds)
        texts = []
        for name in names:
            _, ok, text = next(it for it in self.tallies[name].done if it[0] == what)
            if not ok:
                self.fail(f"{name}: {what} failed: {text}")
            texts.append(text)
        return texts

    async def drained(self) -> None:
        """Wait until all commands are answered."""
        names = self.running()
        await self.until(
            "all commands are answered", lambda: not any(self.tallies[it].waiting for it in names)
        )

    def fail(self, text: str) -> None:
        """Record a violation with its minute."""
        text = f"minute {self.record.minute(now()):.1f}: {text}"
        self.record.failures.append(text)
        self.show.act(f"BROKEN: {text}")

    def lacking(self) -> list[str]:
        """Return what is missing until all nodes see each other, a quorum and one leader."""
        names = self.running()
        found = []
        for name in names:
            view = self.tallies[name].view
            for other in names:
                generation, status = view.get(other, (0, "nothing"))
                if status != "alive" or generation != self.tallies[other].generation:
                    run = "" if generation == self.tallies[other].generation else " of another run"
                    found.append(f"{name} sees {other} as {status}{run}")
            if not self.history.is_valid(name):
                found.append(f"{name} is not VALID")
        leading = self.history.leading()
        if leading is None:
            found.append("nobody leads")
        else:
            for name in names:
                heard = self.history.leader_of(name)
                if heard != leading.node:
                    found.append(f"{name} names {heard} as leader, not {leading.node}")
        return found

    async def whole(self, what: str, since: Mark) -> None:
        """Wait until the cluster has recovered from a fault that ended at this mark."""
        late = ""
        with contextlib.suppress(AgentError):
            await self.until("whole", lambda: not self.lacking(), RECOVERY_S)
        if lacking := self.lacking():
            late = "; ".join(lacking[:4])
            self.show.act(f"not whole after {RECOVERY_S:.0f} s: {late}")
            await self.until(f"whole after {what}: {late}", lambda: not self.lacking(), LOST_S)
        seconds = since.seconds_until(now())
        self.record.recoveries.append(Recovery(what, seconds, late))
        self.show.act(f"{what}: all see all after {seconds:.1f} s")

    @contextlib.contextmanager
    def span(self, what: str, calm: bool) -> Iterator[Span]:
        """Record the block as one phase."""
        self.word = what
        span = Span(what, calm, now())
        self.record.spans.append(span)
        try:
            yield span
        finally:
            span.end = now()

    def freeze(self, name: str) -> None:
        """Stop a process. It may then be reported as DEAD."""
        self.stopped.add(name)
        self.stop(name)

    def thaw(self, name: str) -> Mark:
        """Continue a stopped process."""
        mark = self.cont(name)
        self.stopped.discard(name)
        return mark

    async def work(self, chance: random.Random) -> None:
        """Send commands to all agents each second, while the load is on."""
        while True:
            await asyncio.sleep(TICK_S)
            self._ticks += 1
            if not self.works:
                continue
            names = self.running()
            for number, name in enumerate(names):
                if len(self.tallies[name].waiting) > BACKLOG:
                    self.record.count("ticks that an agent was too busy for")
                    continue
                turn = self._ticks + number
                self.order(name, "broadcast", str(BROADCASTS))
                if turn % SEND_TICKS == 0 and len(names) > 1:
                    self.order(name, "send", chance.choice([it for it in names if it != name]))
                if turn % RECEIPT_TICKS == 0:
                    self.order(name, "receipt")
                if turn % TAG_TICKS == 0:
                    self.order(name, "tags", str(self._ticks))

    def sample(self, *, is_collected: bool = False) -> bool:
        """Sample the processes that live for the whole run. Return False if one has exited."""
        for name in self.record.steady:
            agent = self.fleet.agents.get(name)
            if agent is None or not agent.started:
                continue
            try:
                sample = proc.look(name, agent.process.pid, is_collected=is_collected)
            except OSError as error:
                self.fail(f"{name} is gone: {error}")
                return False
            self.record.samples.append(sample)
        return True

    async def watch(self) -> None:
        """Sample the processes and the load of the machine periodically."""
        while self.sample():
            self.record.loads.append((now(), proc.load()))
            await asyncio.sleep(SAMPLE_S)

    def thaw_all(self) -> None:
        """Continue all stopped processes."""
        for name in [*self.stopped]:
            self.fleet.agents[name].signal(signal.SIGCONT)
            self.stopped.discard(name)


def _snake(word: str) -> str:
    return re.sub(r"(?<!^)(?=[A-Z])", "_", word).lower()
