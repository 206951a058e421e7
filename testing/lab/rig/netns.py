"""Network namespaces on one bridge, whose links can be cut or lose packets.

Each node has a namespace with one end of a veth pair. The other end is a port of a bridge in a
further namespace. All rules are in the bridge's forward hook, so a node sees only what it would see
of a broken cable. The names of the namespaces contain the process id of the lab.
"""

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path

from rig.delay import TUN, DelayLine, open_tap

PREFIX = "seafoam-lab"
PORT = 7946
PER_MILLE = 1000


class NetworkError(Exception):
    """A command of the network failed."""


def missing(*, distant: bool = False) -> str | None:
    """Return what this machine lacks for such a network, optionally with distant nodes, or None."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    if distant and not TUN.exists():
        return f"{TUN} does not exist"
    absent = [tool for tool in ("ip", "nft") if shutil.which(tool) is None]
    if absent:
        return f"not installed: {', '.join(absent)} (packages iproute2, nftables)"
    name = f"{PREFIX}-{os.getpid()}-try"
    try:
        _run("ip", "netns", "add", name)
        _run("ip", "-n", name, "link", "add", "br0", "type", "bridge")
        table = "table bridge f { chain cut { type filter hook forward priority 0; "
        table += "numgen random mod 1000 < 1 drop; }; }"
        _run("ip", "netns", "exec", name, "nft", "-f", "-", text=table)
    except NetworkError as error:
        return str(error)
    finally:
        subprocess.run(["ip", "netns", "del", name], check=False, capture_output=True)
    return None


def sweep() -> None:
    """Remove the namespaces of an earlier lab that was killed."""
    listed = _run("ip", "netns", "list")
    for name, pid in re.findall(rf"^({PREFIX}-(\d+)-\S+)", listed, re.MULTILINE):
        if not Path(f"/proc/{pid}").exists():
            _run("ip", "netns", "del", name)


class Network:
    """All links of one cluster."""

    def __init__(self) -> None:
        """Begin without any node."""
        self._numbers: dict[str, int] = {}
        self._moves: dict[str, int] = {}
        self._bridge = f"{PREFIX}-{os.getpid()}-bridge"
        self._dropped: set[tuple[str, str]] = set()
        self._loss = 0
        self._lines: list[DelayLine] = []

    def up(self, names: Iterable[str]) -> None:
        """Create a namespace and a link for each of these nodes."""
        sweep()
        _run("ip", "netns", "add", self._bridge)
        _run("ip", "-n", self._bridge, "link", "add", "br0", "type", "bridge")
        _run("ip", "-n", self._bridge, "link", "set", "br0", "up")
        for name in names:
            self._create(name)
            pair = ("type", "veth", "peer", "name", self._port(name), "netns", self._bridge)
            _run("ip", "link", "add", "eth0", "netns", self._space(name), *pair)
            self._connect(name)
        self._apply()

    def add_distant(self, name: str, round_trip_s: float) -> DelayLine:
        """Add a node whose link delays each packet, and return that link."""
        self._create(name)
        with self.entered(name):
            far = open_tap("eth0")
        with entered(Path("/run/netns", self._bridge)):
            near = open_tap(self._port(name))
        self._lines.append(DelayLine(near, far, round_trip_s))
        self._connect(name)
        return self._lines[-1]

    def _create(self, name: str) -> None:
        self._numbers[name] = len(self._numbers) + 1
        _run("ip", "netns", "add", self._space(name))

    def _connect(self, name: str) -> None:
        _run("ip", "-n", self._bridge, "link", "set", self._port(name), "master", "br0", "up")
        self._address(name, "add")
        _run(
            "ip", "-n", self._space(name), "-batch", "-", text="link set lo up\nlink set eth0 up\n"
        )

    def down(self) -> None:
        """Remove all namespaces that exist."""
        while self._lines:
            self._lines.pop().close()
        for space in [*(self._space(name) for name in self._numbers), self._bridge]:
            subprocess.run(["ip", "netns", "del", space], check=False, capture_output=True)

    def ip(self, name: str) -> str:
        """Return the address of a node."""
        return f"10.77.{self._moves.get(name, 0)}.{self._numbers[name]}"

    def move(self, name: str) -> None:
        """Give a node's host another address, and remove the old one."""
        self._address(name, "del")
        self._moves[name] = self._moves.get(name, 0) + 1
        self._address(name, "add")

    def inside(self, name: str) -> list[str]:
        """Return the prefix that runs a command in a node's namespace, with the same pid."""
        return ["ip", "netns", "exec", self._space(name)]

    def entered(self, name: str) -> contextlib.AbstractContextManager[None]:
        """Put the sockets and processes that this thread creates in a block on a node's host."""
        return entered(Path("/run/netns", self._space(name)))

    def drop(self, links: Iterable[tuple[str, str]]) -> None:
        """Drop all packets on these links, each of which is a sender and a receiver."""
        self._dropped = set(links)
        self._apply()

    def split(self, *sides: Collection[str]) -> None:
        """Let packets pass within each side only."""
        joined = {(a, b) for side in sides for a in side for b in side}
        self.links(joined)

    def links(self, joined: Collection[tuple[str, str]]) -> None:
        """Let packets pass between these pairs only, both ways."""
        both = {*joined, *((b, a) for a, b in joined)}
        self._dropped = {pair for pair in self._pairs() if pair not in both}
        self._apply()

    def drop_inbound(self, name: str) -> None:
        """Drop all packets to a node."""
        self._dropped = {pair for pair in self._pairs() if pair[1] == name}
        self._apply()

    def drop_outbound(self, name: str) -> None:
        """Drop all packets from a node."""
        self._dropped = {pair for pair in self._pairs() if pair[0] == name}
        self._apply()

    def lose(self, percent: int) -> None:
        """Lose this share of all packets, at random."""
        self._loss = percent
        self._apply()

    def heal(self) -> None:
        """Let everything pass."""
        self._dropped = set()
        self._loss = 0
        self._apply()

    def _pairs(self) -> Iterable[tuple[str, str]]:
        return ((a, b) for a in self._numbers for b in self._numbers if a != b)

    def _apply(self) -> None:
        # ARP always passes. Otherwise a cut in one direction would soon affect both.
        rules = ["ether type arp accept"]
        if self._dropped:
            pairs = ", ".join(
                f'"{self._port(a)}" . "{self._port(b)}"' for a, b in sorted(self._dropped)
            )
            rules.append(f"iifname . oifname {{ {pairs} }} drop")
        if self._loss:
            rules.append(f"numgen random mod {PER_MILLE} < {self._loss * PER_MILLE // 100} drop")
        # One transaction: there is no moment at which neither the old nor the new rules hold.
        chain = "\n".join(["type filter hook forward priority 0;", *rules])
        text = f"flush ruleset\ntable bridge f {{\nchain cut {{\n{chain}\n}}\n}}\n"
        _run("ip", "netns", "exec", self._bridge, "nft", "-f", "-", text=text)

    def _address(self, name: str, change: str) -> None:
        words = ("addr", change, f"{self.ip(name)}/16", "dev", "eth0")
        _run("ip", "-n", self._space(name), *words)

    def _space(self, name: str) -> str:
        return f"{PREFIX}-{os.getpid()}-{self._numbers[name]}"

    def _port(self, name: str) -> str:
        return f"port{self._numbers[name]}"


@contextlib.contextmanager
def entered(space: Path) -> Iterator[None]:
    """Move this thread into the network namespace of a file for the duration of a block."""
    with Path("/proc/thread-self/ns/net").open() as own, space.open() as other:
        os.setns(other, os.CLONE_NEWNET)
        try:
            yield
        finally:
            os.setns(own, os.CLONE_NEWNET)


def _run(*words: str, text: str | None = None) -> str:
    done = subprocess.run(words, input=text, text=True, capture_output=True, check=False)
    if done.returncode != 0:
        raise NetworkError(f"{' '.join(words)}: {done.stderr.strip()}")
    return done.stdout
