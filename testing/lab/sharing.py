"""Five processes share work exclusively, in network namespaces, under random faults (root).

    make -C testing/lab exclusive MINUTES=5 SEED=1

The run fails if two programs have worked on a key at once, or if the numbers for fencing do not
rise. For each kind of fault, it prints the longest time for which a key had no worker.
"""

from __future__ import annotations

import argparse
import random
import shutil
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from rich.console import Console
from seafoam import generate_key

from lab import install
from rig.netns import Network, missing
from rig.periods import longest_idle, violations
from rig.workers import KEYS, LIGHTHOUSES, NAMES, Site, StuckError

Fault = Callable[[Site, str, random.Random], None]
SHOWN = 5
"""Number of violations that are printed."""


def killed(site: Site, name: str, chance: random.Random) -> None:
    """The process is killed, and started again."""
    site.running[name].kill()
    time.sleep(chance.uniform(0, 4 * site.lease_s))
    site.start(name)


def leader_killed(site: Site, _name: str, chance: random.Random) -> None:
    """The process that leads is killed, and started again."""
    killed(site, site.leader(), chance)


def stopped(site: Site, name: str, chance: random.Random) -> None:
    """The process is stopped."""
    site.running[name].pause(chance.uniform(1, 5) * site.lease_s)


def cut_off(site: Site, name: str, chance: random.Random) -> None:
    """The host and another one are cut off from the rest."""
    side = {name, chance.choice(NAMES)}
    site.network.split(side, set(NAMES) - side)
    time.sleep(chance.uniform(1, 6) * site.lease_s)


def one_way(site: Site, name: str, chance: random.Random) -> None:
    """The host receives nothing, or nothing that it sends arrives."""
    chance.choice([site.network.drop_inbound, site.network.drop_outbound])(name)
    time.sleep(chance.uniform(1, 6) * site.lease_s)


def lossy(site: Site, _name: str, chance: random.Random) -> None:
    """A fifth of all packets is lost."""
    site.network.lose(20)
    time.sleep(chance.uniform(1, 6) * site.lease_s)


def dropped_keys(site: Site, name: str, chance: random.Random) -> None:
    """The program drops keys from its list and is slow to stop them, while weights change."""
    stop_s = chance.uniform(1, 3) * site.lease_s
    kept = chance.sample(KEYS, chance.randrange(len(KEYS) // 2))
    site.running[name].share(kept, stop_s=stop_s)
    for other in NAMES:
        if other != name:
            site.running[other].share(weight=chance.randint(1, 10))
    time.sleep(2 * stop_s + site.lease_s)
    for worker in site.running.values():
        worker.share()
    time.sleep(stop_s)  # a cut during a slow stop is beyond the promise


def _restart(site: Site, name: str, lease_s: float) -> None:
    site.running[name].leave()
    site.start(name, lease_s)
    site.settle()
    if name in LIGHTHOUSES:
        time.sleep(max(lease_s, site.lease_s))  # it does not vote before


def rolling_restart(site: Site, _name: str, chance: random.Random) -> None:
    """All processes leave and start again, one after the other."""
    for name in chance.sample(NAMES, len(NAMES)):
        _restart(site, name, site.lease_s)


def other_lease(site: Site, _name: str, chance: random.Random) -> None:
    """Nodes restart one by one with a longer lease and back, while hosts are cut off."""
    longer_s = chance.uniform(2, 3) * site.lease_s
    changed = chance.sample(NAMES, chance.randint(1, len(NAMES)))
    for lease_s in (longer_s, site.lease_s):
        for name in changed:
            _restart(site, name, lease_s)
            cut_off(site, name, chance)
            site.network.heal()
            site.settle()


FAULTS: tuple[Fault, ...] = (
    killed,
    leader_killed,
    stopped,
    cut_off,
    one_way,
    lossy,
    dropped_keys,
    rolling_restart,
    other_lease,
)


def _in_rounds(faults: Sequence[Fault], chance: random.Random) -> Iterator[Fault]:
    """Yield the faults for ever, each once in a round, so that a short run has all of them."""
    while True:
        yield from chance.sample(faults, len(faults))


def _run(site: Site, options: argparse.Namespace, idle: dict[str, list[float]]) -> list[str]:
    """Cause faults until the time is over or a promise is broken. Return what was broken."""
    chance = random.Random(options.seed)
    faults = [fault for fault in FAULTS if not options.only or fault.__name__ in options.only]
    for name in NAMES:
        site.start(name)
        if options.neighbours:
            site.start_neighbour(name)
    site.settle()
    deadline = time.monotonic() + options.minutes * 60
    for fault in _in_rounds(faults, chance):
        time.sleep(chance.uniform(1, 3) * site.lease_s)
        name, begin = chance.choice(NAMES), time.monotonic()
        fault(site, name, chance)
        site.network.heal()
        site.settle()
        periods = site.periods()
        idle_s = longest_idle(periods, KEYS, begin, time.monotonic())
        idle[fault.__name__].append(idle_s)
        print(f"{fault.__name__}: a key was idle for {idle_s:.2f} s", flush=True)
        if found := violations(periods):
            return [f"{fault.__name__}, after {at - begin:.1f} s: {text}" for at, text in found]
        if time.monotonic() > deadline:
            break
    return []


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--lease", type=float, default=1, help="seconds")
    parser.add_argument("--only", nargs="+", choices=[fault.__name__ for fault in FAULTS])
    parser.add_argument("--neighbours", action="store_true", help="a second member on each host")
    return parser.parse_args()


def main() -> None:
    """Read the options, and run."""
    options = _options()
    install(Console(highlight=False))
    if lack := missing():
        sys.exit(f"exclusive: {lack}")
    folder = Path(tempfile.mkdtemp(prefix="seafoam-exclusive-"))
    network, idle = Network(), defaultdict[str, list[float]](list)
    try:
        network.up(NAMES)
        site = Site(network, folder, generate_key(), options.lease)
        try:
            broken = _run(site, options, idle)
        except StuckError as error:
            broken = [str(error), *(text for _, text in violations(site.periods()))]
        finally:
            site.close()
    finally:
        network.down()
    print("| fault | times | longest idle time of a key, s: median | most |")
    print("| --- | --- | --- | --- |")
    for kind, seconds in sorted(idle.items()):
        median = statistics.median(seconds)
        print(f"| {kind} | {len(seconds)} | {median:.2f} | {max(seconds):.2f} |")
    if broken:
        print(*broken[:SHOWN], sep="\n")
        sys.exit(f"exclusive: {len(broken)} violations; the logs are in {folder}")
    print(f"{len(site.periods())} periods of work on {len(KEYS)} keys, no two at once")
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
