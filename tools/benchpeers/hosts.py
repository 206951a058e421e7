"""Jobs in which each node is a process with its own link: cuts, pauses and processor quotas."""

import base64
import os
import re
import subprocess
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from benchpeers.room import Room
from harness import Process, StuckError, clean_environment, until
from harness.pauses import pausing

KINDS = ("cuts", "pauses", "quota")
CUTS_S = (1.5, 2, 2.5, 3, 3.5, 4, 4.5, 5)
SETTLE_S = 5
# Processor time in each 100 ms. It is the least that Linux accepts.
QUOTA_MICROS = 1000
# The links are routed. On one bridge, a hundred hosts would overflow the kernel's neighbour table.
LINK = """
ip link add eth0 type veth peer name {name} netns {room}
ip -n {room} address add {net}.1/24 dev {name}
ip -n {room} link set {name} up
ip address add {net}.2/24 dev eth0
ip link set eth0 up
ip link set lo up
ip route add default via {net}.1
exec "$@"
"""


class View:
    """The members as one node has logged them, in the words of `seafoam agent`."""

    def __init__(self) -> None:
        """Begin without members."""
        self.size = 0
        self.dead: set[str] = set()
        self.deaths = 0

    def note(self, line: str) -> None:
        """Read one line of the log."""
        if found := re.search(r" alive, (\d+) members$", line):
            self.size = int(found[1])
        for name, status in re.findall(r": (n\d+) is (\w+),", line):
            if status == "dead":
                self.deaths += 1
                self.dead.add(name)
            else:
                self.dead.discard(name)


def measure(
    kind: str, command: tuple[str, ...], nodes: int, seconds: float, room: Room
) -> dict[str, Any]:
    """Start a cluster, and return the figures of one of the `KINDS`."""
    key = base64.b64encode(os.urandom(32)).decode()
    views = [View() for _ in range(nodes)]
    room.route()
    with ExitStack() as stack:
        processes = [stack.enter_context(_start(command, room, it, key)) for it in range(nodes)]
        for process, view in zip(processes, views, strict=True):
            process.follow(view.note)
        until("all see all", lambda: all(view.size == nodes for view in views))
        time.sleep(SETTLE_S)
        if kind == "cuts":
            return {"cuts_with_death": _cuts(room, views)}
        signallers = [process.send_signal for process in processes]
        if kind == "quota":
            for process in processes:
                _throttle(process, stack)
        with pausing(signallers) if kind == "quota" else pausing(signallers, (1, 1), (2.5, 2.5)):
            time.sleep(seconds)
            if any(process.poll() is not None for process in processes):
                raise RuntimeError("a node has exited")
            deaths, took_s = _deaths(views), None
            killed, victim = time.monotonic(), f"n{nodes - 1}"
            processes[-1].kill()
            with suppress(StuckError):
                until("all report it", lambda: all(victim in view.dead for view in views[:-1]))
                took_s = time.monotonic() - killed
        return {f"false_deaths_{kind}": deaths, f"kill_{kind}_s": took_s}


def _start(command: tuple[str, ...], room: Room, number: int, key: str) -> Process:
    name, net = f"n{number}", f"10.{number // 256}.{number % 256}"
    variables = {
        "SEAFOAM_NAME": name,
        "SEAFOAM_LISTEN_IP": f"{net}.2",
        "SEAFOAM_INITIAL_HOSTS": "10.0.0.2",
        "SEAFOAM_KEYS": key,
        "SEAFOAM_MULTICAST_ENABLED": "false",
    }
    script = LINK.format(name=name, net=net, room=room.name)
    words = ("unshare", "--net", "sh", "-ec", script, "sh", *command)
    return Process(words, env=clean_environment() | variables, stderr=subprocess.STDOUT)


def _deaths(views: list[View]) -> int:
    return sum(view.deaths for view in views)


def _cuts(room: Room, views: list[View]) -> int:
    """Cut off one host after the other, and count the cuts that led to a reported death."""
    count = 0
    for turn, seconds in enumerate(CUTS_S, 1):
        before = _deaths(views)
        room.cut(f"n{turn % len(views)}", seconds)
        time.sleep(SETTLE_S)
        until("all have returned", lambda: not any(view.dead for view in views))
        count += _deaths(views) > before
    return count


def _throttle(node: Process, stack: ExitStack) -> None:
    """Let a node share a quota with a busy loop, which stands for its application."""
    root, limit = Path("/sys/fs/cgroup/cpu"), "cpu.cfs_quota_us"
    if not (root / limit).exists():
        root, limit = root.parent, "cpu.max"  # cgroups v2
    group = root / f"sfpeers-{node.pid}"
    group.mkdir()
    stack.callback(group.rmdir)
    (group / limit).write_text(str(QUOTA_MICROS))
    for process in (node, Process(("sh", "-c", "while :; do :; done"))):
        stack.callback(process.close)  # only an empty group can be removed
        (group / "cgroup.procs").write_text(str(process.pid))
    # An exit needs processor time too.
    stack.callback((group / limit).write_text, str(100 * QUOTA_MICROS))
