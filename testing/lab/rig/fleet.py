"""Starts the agents, sends them commands and signals, and reads their reports."""

import asyncio
import contextlib
import json
import signal
import sys
import time
from asyncio.subprocess import PIPE, Process
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from harness import clean_environment
from rig.agents import command, missing_tool
from rig.history import History, Woke, now
from rig.samples import Samples

# Long enough for a busy machine.
START_S = 20.0
END_S = 6.0
# On macOS, the clocks of these agents go on while the machine sleeps, unlike that of Python.
_MACOS_CLOCKS = {
    "c": time.CLOCK_MONOTONIC,
    "rust": time.CLOCK_MONOTONIC,
    "cpp": time.CLOCK_MONOTONIC_RAW,
    "node": time.CLOCK_MONOTONIC_RAW,
}
_OTHER_CLOCKS = _MACOS_CLOCKS if sys.platform == "darwin" else {}


class AgentError(Exception):
    """An agent has violated the protocol, or a wait has timed out."""


@dataclass(frozen=True)
class Cast:
    """One node of a cluster."""

    name: str
    language: str
    lighthouse: bool = False
    eligible: bool = True


def languages(*further: str) -> list[str]:
    """Return the languages that this machine can build: those of the lab, and the given ones."""
    known = ("c", "go", "python", "node", "cpp", "rust", *further)
    return [each for each in known if not missing_tool(each)]


@dataclass
class Agent:
    """One running process of one node."""

    cast: Cast
    process: Process
    run: int
    samples: Samples
    started: bool = False

    @property
    def running(self) -> bool:
        """Whether the process is running."""
        return self.process.returncode is None

    def tell(self, word: str) -> None:
        """Write a command to its standard input."""
        if self.process.stdin is None or not self.running:
            raise AgentError(f"{self.cast.name} has ended and cannot be told {word!r}")
        self.process.stdin.write(f"{word}\n".encode())

    def signal(self, number: signal.Signals) -> None:
        """Send it a signal."""
        with contextlib.suppress(ProcessLookupError):
            self.process.send_signal(number)


class Fleet:
    """All processes of one cluster and what they report."""

    def __init__(
        self,
        history: History,
        settings: Callable[[Cast], Mapping[str, str]],
        inside: Callable[[str], Sequence[str]],
        tell: Callable[[str, str], None],
        worked: Callable[[str, dict[str, object]], bool],
    ) -> None:
        """Take the settings of each node, and the command that enters its namespace.

        Other events than those of leadership go to `worked`, which returns whether it knows them.
        """
        self.history = history
        self.agents: dict[str, Agent] = {}
        self._all: list[Agent] = []
        self._settings = settings
        self._inside = inside
        self._tell = tell
        self._worked = worked
        self._changed = asyncio.Event()
        self._readers: set[asyncio.Task[None]] = set()
        self.complaints: list[str] = []
        # What agents wrote to standard error, with the name of the agent.
        self.errors: list[tuple[str, str]] = []

    async def start(self, *cast: Cast) -> None:
        """Start processes, and wait until each listens."""
        fresh = [await self._spawn(each) for each in cast]
        self._all += fresh
        await self.until("they listen", lambda: all(each.started for each in fresh), START_S)

    async def _spawn(self, cast: Cast) -> Agent:
        process = await asyncio.create_subprocess_exec(
            *(*self._inside(cast.name), *command(cast.language, "member")),
            stdin=PIPE,
            stdout=PIPE,
            stderr=PIPE,
            env={**clean_environment(), "SEAFOAM_NAME": cast.name, **self._settings(cast)},
            start_new_session=True,  # Ctrl-C reaches only this process, which ends the agents
        )
        samples = Samples(self.history, cast.name, process.pid, partial(self._tell, cast.name))
        agent = Agent(cast, process, process.pid, samples)
        self.agents[cast.name] = agent
        self.history.nodes[cast.name] = cast.language + (" lighthouse" * cast.lighthouse)
        for read in (self._read(agent), self._read_errors(agent)):
            task = asyncio.ensure_future(read)
            self._readers.add(task)
            task.add_done_callback(self._readers.discard)
        return agent

    def kill(self, *names: str) -> None:
        """End processes as a crash does."""
        for name in names:
            self.agents[name].signal(signal.SIGKILL)

    async def ended(self, *names: str) -> None:
        """Wait until processes are gone."""
        for name in names:
            await asyncio.wait_for(self.agents[name].process.wait(), END_S)

    async def restart(self, *names: str) -> None:
        """Start ended nodes again."""
        await self.ended(*names)
        await self.start(*(self.agents[name].cast for name in names))

    async def until(self, what: str, condition: Callable[[], bool], seconds: float) -> None:
        """Wait until a condition holds."""
        end = now() + int(seconds * 1e9)
        while not condition():
            rest = (end - now()) / 1e9
            dead = [it.cast.name for it in self.agents.values() if not it.running]
            if rest <= 0 or self.complaints:
                told = "; ".join(self.complaints)
                raise AgentError(
                    f"not within {seconds:.1f} s: {what}"
                    + (f"; {told}" if told else "")
                    + (f"; ended: {', '.join(dead)}" if dead else "")
                )
            self._changed.clear()
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._changed.wait(), rest)

    async def quit(self) -> list[str]:
        """Ask all agents to quit, and describe those that did not end cleanly."""
        running = [each for each in self.agents.values() if each.running]
        for each in running:
            each.tell("quit")
        for each in running:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(each.process.wait(), END_S)
        last_errors = dict(self.errors)
        return [
            f"{each.cast.name} did not end cleanly: {each.process.returncode}; "
            f"its last error: {last_errors.get(each.cast.name, 'none')}"
            for each in running
            if each.process.returncode != 0
        ]

    async def end(self) -> None:
        """Kill all processes."""
        for each in self._all:
            each.signal(signal.SIGKILL)
        for each in self._all:
            await each.process.wait()
        if self._readers:
            await asyncio.wait(self._readers, timeout=2.0)

    async def _read(self, agent: Agent) -> None:
        assert agent.process.stdout is not None
        clock = _OTHER_CLOCKS.get(agent.cast.language)
        ahead = 0 if clock is None else time.clock_gettime_ns(clock) - now()
        while line := await agent.process.stdout.readline():
            if not line.endswith(b"\n"):
                break  # it was killed in the middle of a line
            try:
                row = json.loads(line)
                if ahead:
                    row |= {key: row[key] - ahead for key in ("before", "at") if key in row}
                self._take(agent, row)
            except (ValueError, KeyError) as error:
                self.complaints.append(f"{agent.cast.name} said {line!r}: {error!r}")
            self._changed.set()
        for tenure in self.history.tenures:
            if tenure.run == agent.run:
                tenure.ended = True  # the process has ended
        self._changed.set()

    async def _read_errors(self, agent: Agent) -> None:
        assert agent.process.stderr is not None
        while line := await agent.process.stderr.readline():
            text = line.decode(errors="replace").rstrip()
            self.errors.append((agent.cast.name, text))
            self._tell(agent.cast.name, text)

    def _take(self, agent: Agent, row: dict[str, object]) -> None:
        history, node = self.history, agent.cast.name
        match row["event"]:
            case "started":
                agent.started = True
                self._worked(node, row)
            case "sample":
                at, leader = _number(row, "at"), row["leader"]
                agent.samples.lead(_number(row, "before"), _number(row, "term"), at)
                agent.samples.view(at, bool(row["valid"]), None if leader is None else str(leader))
            case "woke":
                gap, leads = _number(row, "gap"), bool(row["leads"])
                history.woke.append(Woke(_number(row, "at"), node, gap, leads))
                word = "true" if leads else "false"
                self._tell(node, f"wakes after {gap / 1e9:.2f} s, is_leader() is {word}")
            case "did" if row["what"] in ("resign", "transfer"):
                if not row["ok"]:  # the node may have lost the lead meanwhile
                    self._tell(node, f"{row['what']}: {row['text']}")
            case other if not self._worked(node, row):
                raise ValueError(f"no such event: {other}")


def _number(row: dict[str, object], key: str) -> int:
    value = row[key]
    if not isinstance(value, int):
        raise ValueError(f"{key} is no number")
    return value
