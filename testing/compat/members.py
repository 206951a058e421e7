"""Processes that run `member.c` or a program like it, and what they must have seen."""

import contextlib
import queue
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

import pytest

from harness import Process, clean_environment, free_port
from harness.holds import Period, merged, violations
from releases import Packages

SECONDS = 30.0
# A condition is checked this often at least, and at each event.
CHECK_INTERVAL = 0.05
KEYS = (
    "c2VhZm9hbSBzZWFmb2FtIHNlYWZvYW0gc2VhZm9hbS4=",
    "Zm9hbSBzZWEgZm9hbSBzZWEgZm9hbSBzZWEgZm9hbS4=",
)
# Statuses in which a member counts as present.
PRESENT = ("alive", "suspected")
# The events with which `load.py` reports its jobs and its lock.
HOLDS = ("steady", "moving", "locked")


@dataclass(frozen=True)
class Line:
    """One event of one member."""

    member: str
    kind: str
    words: tuple[str, ...]


def compile_member(tree: Path, library: Path, directory: Path) -> Path:
    """Compile `member.c` with the header of a tree into a directory, and return the program."""
    flags = ["-std=c23", "-Wall", "-Wextra", "-Werror", "-g", f"-I{tree / 'include'}"]
    sources = [Path(__file__).with_name(name) for name in ("member.c", "groups.c", "claims.c")]
    link = [f"-L{library}", "-lseafoam", "-lpthread"]
    subprocess.run(["cc", *flags, *sources, "-o", directory / "member", *link], check=True)
    return directory / "member"


def run_alone(lines: Sequence[str], variables: dict[str, str]) -> list[str]:
    """Run lines of shell in a network of their own, and return the lines that they print.

    Commands without a configuration need that, because they use the default ports.
    """
    alone = ["unshare", "--map-root-user", "--net", "sh", "-ec"]
    if subprocess.run([*alone, "ip link set lo up"], check=False).returncode != 0:
        pytest.skip("needs root or user namespaces")
    script = "\n".join(["ip link set lo up", *lines])
    env = {**clean_environment(), "SEAFOAM_ARBITER": "none", **variables}
    output = subprocess.check_output([*alone, script], env=env, text=True, timeout=4 * SECONDS)
    return output.splitlines()


class Fleet:
    """The members of one cluster, and everything that they reported."""

    def __init__(self, program: Path, folder: Path, lighthouses: str = "", **settings: str) -> None:
        """Prepare members a to e; `lighthouses` has the names of those that are listed.

        Each member keeps its `state_dir`, and its port, over all of its processes.
        """
        self.folder = folder
        self.ports = {name: free_port() for name in "abcde"}
        self.history: list[Line] = []
        self.members: dict[str, Member] = {}
        self.variables: dict[str, str] = {}
        """The environment of all processes that start later, besides their settings."""
        self._program = program
        self._lines: queue.Queue[Line] = queue.Queue()
        self._ends = ExitStack()
        # It has the store of the machine, and the state of voters without a `state_dir`.
        self._state_home = self._ends.enter_context(tempfile.TemporaryDirectory())
        self._settings = {
            "cluster_name": f"compat-{uuid4()}",
            "arbiter": "none",  # required in a container
            "multicast_enabled": "false",
            "leader_lease_millis": "3000",
            "lighthouses": self.listed(lighthouses),
            **settings,
        }

    def __enter__(self) -> Fleet:
        """Return the fleet, which has no members yet."""
        return self

    def __exit__(self, *_: object) -> None:
        """Kill all members that are still running."""
        self._ends.close()

    def listed(self, names: str) -> str:
        """Return members as the configuration lists them."""
        return ",".join(f"{name}=127.0.0.1:{self.ports[name]}" for name in names)

    def seed_with(self, names: str) -> None:
        """Make these members the seeds of all that start later."""
        self._settings["initial_hosts"] = ",".join(f"127.0.0.1:{self.ports[n]}" for n in names)

    def start(self, name: str, library: Path, **settings: str) -> Member:
        """Start a member with the shared library of this folder, and wait until it listens."""
        begin = len(self.history)
        member = self.launch(name, library, **settings)
        started = self.wait(
            f"{name} starts", lambda: self.last(name, ("started", "failed"), since=begin)
        )
        assert started.kind == "started", started
        # The loader would otherwise take a library that is installed.
        loaded = Path("/proc", str(member.process.pid), "maps").read_text()
        assert str((library / "libseafoam.so.0").resolve()) in loaded
        self.members[name] = member
        return member

    def start_python(self, name: str, program: str, packages: Packages, **settings: str) -> Member:
        """Start a program of this directory, and check that it has loaded the intended version."""
        begin = len(self.history)
        command = [sys.executable, Path(__file__).with_name(program)]
        own = {"listen_ip": "127.0.0.1", "listen_port": str(self.ports[name]), **settings}
        member = self.spawn(name, command, {"PYTHONPATH": str(packages.python)}, own)
        started = self.wait(
            f"{name} starts", lambda: self.last(name, ("started", "ended"), since=begin)
        )
        assert Path(started.words[0]).is_relative_to(packages.python), started
        self.members[name] = member
        return member

    def launch(self, name: str, library: Path, **settings: str) -> Member:
        """Start the process of a member."""
        own = {
            "listen_port": str(self.ports[name]),
            "state_dir": str(self.folder / name),
            **self._settings,
            **settings,
        }
        return self.spawn(name, [self._program], {"LD_LIBRARY_PATH": str(library)}, own)

    def spawn(
        self,
        name: str,
        command: Sequence[object],
        variables: dict[str, str],
        settings: dict[str, str],
    ) -> Member:
        """Start any program that prints events and reads commands like `member.c`.

        A setting whose value is empty stays unset.
        """
        own = {**self._settings, "name": name, **settings}
        configured = {f"SEAFOAM_{key.upper()}": value for key, value in own.items() if value}
        home = {"XDG_STATE_HOME": self._state_home}
        env = {**clean_environment(), **home, **configured, **self.variables, **variables}
        process = Process([str(word) for word in command], env=env)

        def report(line: str) -> None:
            if words := line.split():
                self._lines.put(Line(name, words[0], tuple(words[1:])))

        process.follow(report, on_end=lambda: report(f"ended {process.wait()}"))
        member = Member(name, process, self)
        self._ends.callback(member.kill)
        return member

    def wait[T](self, what: str, condition: Callable[[], T | None], seconds: float = SECONDS) -> T:
        """Return what the condition returns once that is true; look again at each event."""
        deadline = time.monotonic() + seconds
        while True:
            value = condition()
            if value:
                return value
            if time.monotonic() > deadline:
                last = "\n".join(f"{line.member}: {line.kind} {line.words}" for line in self.tail())
                raise AssertionError(f"within {seconds:.0f} s not: {what}\n{last}")
            self._receive()

    def watch(self, seconds: float) -> list[Line]:
        """Return what is reported in a span of time, to see that something does not happen."""
        begin, deadline = len(self.history), time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._receive()
        return self.history[begin:]

    def _receive(self) -> None:
        """Wait briefly for an event, and add all that have arrived to the history."""
        with contextlib.suppress(queue.Empty):
            self.history.append(self._lines.get(timeout=CHECK_INTERVAL))
        self.history += [self._lines.get() for _ in range(self._lines.qsize())]

    def tail(self) -> list[Line]:
        """Return the last events, for messages."""
        return [line for line in self.history if line.kind not in ("leads", *HOLDS)][-40:]

    def last(self, member: str, kinds: Collection[str], since: int = 0) -> Line | None:
        """Return the last event of these kinds that a member reported."""
        for line in reversed(self.history[since:]):
            if line.member == member and line.kind in kinds:
                return line
        return None

    def agrees(self) -> bool:
        """Return whether every running member lists every other one, and nobody else, as alive."""
        names = set(self.members)
        return all(self.table(name) == dict.fromkeys(names, "alive") for name in names)

    def table(self, member: str) -> dict[str, str]:
        """Return the members that one of them lists as present, with their statuses."""
        known: dict[str, str] = {}
        for line in self.history:
            if line.member != member:
                continue
            if line.kind == "started":
                known = {member: "alive"}
            elif line.kind == "status":
                known[line.words[0]] = line.words[1]
        return {name: status for name, status in known.items() if status in PRESENT}

    def settle(self) -> None:
        """Wait until the members agree on who is there."""
        self.wait("all members list each other", self.agrees)

    def unreadable(self) -> dict[str, str]:
        """Return the members that dropped packets because they could not read them, with counts."""
        found = {name: member.ask("unreadable") for name, member in self.members.items()}
        return {name: counts for name, counts in found.items() if counts}

    def leader(self, above: int = 0) -> Period:
        """Wait until a running member leads in a term above this one."""

        def found() -> Period | None:
            now = [tenure for tenure in tenures(self.history) if tenure.token > above]
            return next((tenure for tenure in now if tenure.holder in self.members), None)

        return self.wait(f"a member leads in a term above {above}", found)


@dataclass
class Member:
    """One process."""

    name: str
    process: Process
    fleet: Fleet

    def ask(self, command: str, argument: str = "") -> str:
        """Give a command, and return its result. Fails if the command does."""
        answer = self._ask(command, argument)
        assert answer.kind == "done", answer
        return " ".join(answer.words[1:])

    def fails(self, command: str, argument: str = "") -> str:
        """Give a command that must fail, and return its error."""
        answer = self._ask(command, argument)
        assert answer.kind == "failed", answer
        return " ".join(answer.words[1:])

    def until(self, command: str, argument: str, wanted: str) -> None:
        """Give a command again and again until it succeeds and returns what is wanted."""
        done = ("done", command, *wanted.split())

        def is_done() -> bool:
            answer = self._ask(command, argument)
            return (answer.kind, *answer.words) == done

        self.fleet.wait(f"{command} {argument} of {self.name} returns {wanted!r}", is_done)

    def tell(self, command: str, argument: str = "") -> None:
        """Give a command without waiting for its result."""
        self.process.write_line(f"{command} {argument}")

    def _ask(self, command: str, argument: str) -> Line:
        begin = len(self.fleet.history)
        self.tell(command, argument)
        return self.result(since=begin)

    def result(self, since: int) -> Line:
        """Wait for the result of a command that was given at this place of the history."""
        return self.fleet.wait(
            f"{self.name} answers a command",
            lambda: self.fleet.last(self.name, ("done", "failed", "ended"), since=since),
        )

    def leave(self) -> None:
        """Let the member leave the cluster and end."""
        assert self.process.stdin is not None
        del self.fleet.members[self.name]
        begin = len(self.fleet.history)
        self.process.stdin.close()
        ended = self.fleet.wait(
            f"{self.name} ends", lambda: self.fleet.last(self.name, ("ended",), since=begin)
        )
        assert ended.words == ("0",), ended

    def kill(self) -> None:
        """Kill the process."""
        self.fleet.members.pop(self.name, None)
        self.process.close()


def tenures(history: Iterable[Line], kind: str = "leads") -> list[Period]:
    """Return who led when in ms, ordered by term. Other kinds of events report jobs and locks."""
    lines = (line for line in history if line.kind == kind)
    return merged(Period(kind, line.member, *map(int, line.words)) for line in lines)


def wrong_leaders(history: Iterable[Line], kind: str = "leads") -> list[str]:
    """Return where two members led at one time, or a term did not rise."""
    return [violation.text for violation in violations(tenures(history, kind))]


def wrong_holders(history: Sequence[Line]) -> list[str]:
    """Return where a job or the lock of `load.py` had two holders, or its token did not rise."""
    return [wrong for kind in HOLDS for wrong in wrong_leaders(history, kind)]


def wrong_deaths(history: Iterable[Line], killed: Collection[str] = ()) -> list[str]:
    """Return who reported a member as dead that was not killed."""
    return [
        f"{line.member} reported {line.words[0]} as dead"
        for line in history
        if line.kind == "status" and line.words[1] == "dead" and line.words[0] not in killed
    ]


def complaints(history: Iterable[Line]) -> list[str]:
    """Return the warnings and errors in the logs."""
    return [
        f"{line.member}: {' '.join(line.words)}"
        for line in history
        if line.kind == "log" and line.words[0] in ("warn", "error")
    ]
