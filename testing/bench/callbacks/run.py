#!/usr/bin/env python3
"""Measure events per second into a callback, in several source trees in one run.

Each tree must be built: `PROFILE=release python3 tools/bindings.py`. The first one is the baseline.
Run this program with `PYTHONPATH=testing/lab`.

One receiver for each tree and language joins a cluster. In each round, its callback blocks at
the first broadcast, until all others are in its queue. The receivers then empty their queues one
after the other, so the network and the sender are not measured. A broadcast of one byte ends the
round. The receivers count their events, because a flood can lose some.
"""

from __future__ import annotations

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from contextlib import ExitStack
from pathlib import Path

import seafoam
from seafoam.blocking import Cluster

from harness import Process

HERE = Path(__file__).resolve().parent
LANGUAGES = ("python-asyncio", "python-threads", "node", "go", "java")
PAYLOAD = bytes(16)
END = bytes(1)
# A queue holds 4 MiB of payloads.
MOST_EVENTS = 200_000
# Number of broadcasts between two receipts, which keep the sender from outrunning the receivers.
WINDOW = 500
WARM_UP_ROUNDS = 2
TIMEOUT_SECONDS = 60


def build_go(tree: Path, directory: Path) -> Path:
    """Build the receiver with the module of a tree."""
    shutil.copy(HERE / "receiver.go", directory)
    (directory / "go.work").write_text(f"go 1.23\nuse .\nuse {tree / 'go'}\n")
    (directory / "go.mod").write_text("module receiver\ngo 1.23\n")
    env = os.environ | {"CGO_ENABLED": "1", "GOTOOLCHAIN": "local", "GOFLAGS": ""}
    subprocess.run(["go", "build", "-o", "receiver", "."], cwd=directory, env=env, check=True)
    return directory / "receiver"


def build_java(tree: Path, directory: Path) -> list[str | Path]:
    """Compile the receiver and the classes of a tree, and return the command."""
    find = [sys.executable, str(HERE.parents[2] / "tools" / "jdk.py")]
    jdk = Path(subprocess.check_output(find, text=True).strip()) / "bin"
    roots = [tree / "java" / "src" / name / "java" / "seafoam" for name in ("main", "generated")]
    sources = [HERE / "Receiver.java", *(file for root in roots for file in root.rglob("*.java"))]
    subprocess.run([jdk / "javac", "-encoding", "UTF-8", "-d", directory, *sources], check=True)
    return [jdk / "java", "--enable-native-access=ALL-UNNAMED", "-cp", directory, "Receiver"]


def command_of(language: str, tree: Path, directory: Path) -> list[str | Path]:
    """Build a receiver in `directory`, and return its command."""
    if language == "node":
        return ["node", HERE / "receiver.mjs", (tree / "node" / "index.mjs").as_uri()]
    if language == "go":
        return [build_go(tree, directory)]
    if language == "java":
        return build_java(tree, directory)
    return [sys.executable, HERE / "receiver.py", language.removeprefix("python-")]


def fill(sender: Cluster, receivers: list[Process], count: int) -> None:
    """Block each callback, and put `count` events into its queue."""
    sender.broadcast(PAYLOAD)
    for receiver in receivers:
        receiver.read_line("blocked")
    sent = 0
    while sent < count:
        try:
            if (count - sent) % WINDOW != 1:
                sender.broadcast(PAYLOAD)
            elif missing := sender.broadcast(
                PAYLOAD, receipt=True, timeout=TIMEOUT_SECONDS
            ).missing:
                raise SystemExit(f"no receipt from {missing}")
            sent += 1
        except seafoam.SeafoamError as error:
            if error.code != seafoam.ErrorCode.BUSY:
                raise
            time.sleep(0.005)
    time.sleep(1)  # lost broadcasts are retransmitted, and the gossip ends
    sender.broadcast(END, receipt=True, timeout=TIMEOUT_SECONDS)


def compare(language: str, trees: list[Path], count: int, rounds: int) -> list[list[float]]:
    """Return the rates of each tree."""
    settings = {"cluster_name": uuid.uuid4().hex, "listen_port": "0", "multicast_enabled": "false"}
    with ExitStack() as stack:
        sender = stack.enter_context(Cluster(**settings))  # type: ignore[arg-type]
        settings |= {"initial_hosts": sender.local_node().address, "log_level": "warn"}
        settings |= {"event_capacity": str(2 * MOST_EVENTS)}
        env = os.environ | {f"SEAFOAM_{key.upper()}": value for key, value in settings.items()}
        receivers = []
        for tree in trees:
            directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            library = tree / "target" / os.environ.get("PROFILE", "release") / "libseafoam.so"
            own = {"PYTHONPATH": str(tree / "py" / "python"), "SEAFOAM_LIBRARY": str(library)}
            command = command_of(language, tree, directory)
            receivers.append(stack.enter_context(Process(command, env=env | own)))
            receivers[-1].read_line("ready")
        sender.ready(len(trees) + 1, timeout=TIMEOUT_SECONDS)
        rates: dict[Process, list[float]] = {receiver: [] for receiver in receivers}
        for number in range(WARM_UP_ROUNDS + rounds):
            fill(sender, receivers, count)
            for receiver in reversed(receivers) if number % 2 else receivers:
                receiver.write_line("")
                rates[receiver].append(float(receiver.read_line("rate").split()[1]))
        sender.leave()  # while the receivers still acknowledge its last broadcasts
        return [values[WARM_UP_ROUNDS:] for values in rates.values()]


def main() -> None:
    """Print the median and the range of each language and tree."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("trees", nargs="+", type=lambda text: Path(text).resolve())
    parser.add_argument("--languages", default=",".join(LANGUAGES))
    parser.add_argument("--events", type=int, default=50_000, help=f"at most {MOST_EVENTS}")
    parser.add_argument("--rounds", type=int, default=7)
    given = parser.parse_args()
    if not 1 <= given.events <= MOST_EVENTS or not set(given.languages.split(",")) <= {*LANGUAGES}:
        parser.error(f"--events takes 1 to {MOST_EVENTS}, and --languages some of {LANGUAGES}")
    print("| language | tree | million events per second | range | ratio to the first |")
    print("| --- | --- | --- | --- | --- |")
    for language in given.languages.split(","):
        all_rates = compare(language, given.trees, given.events, given.rounds)
        for tree, rates in zip(given.trees, all_rates, strict=True):
            median = statistics.median(rates)
            spread = f"{min(rates) / 1e6:.2f} to {max(rates) / 1e6:.2f}"
            ratio = median / statistics.median(all_rates[0])
            print(f"| {language} | {tree.name} | {median / 1e6:.2f} | {spread} | {ratio:.2f} |")


if __name__ == "__main__":
    main()
