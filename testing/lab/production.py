"""Runs replicas under the conditions of production, through seeded faults (root).

    make rig FAULTS=1000 RIGS=6 SEED=1

The rigs are independent and run side by side. They have consecutive seeds, and take the deciders in
turn. SIGINT or SIGTERM ends the run early, with the summary so far.
"""

import argparse
import contextlib
import itertools
import multiprocessing
import shutil
import signal
import sys
import time
import traceback
from collections.abc import Callable
from dataclasses import replace
from multiprocessing.connection import Connection
from multiprocessing.synchronize import Semaphore
from pathlib import Path

from harness import StuckError
from rig import netns
from rig.production.conditions import DATABASES, DECIDERS, Conditions
from rig.production.faults import (
    FAULTS,
    crowd,
    dropped_keys,
    last_will,
    new_key,
    possible,
    resign,
    schedule,
)
from rig.production.history import Breakdown
from rig.production.replicas import COORDINATION, MAP_USER
from rig.production.site import Site, missing
from rig.production.summary import Summary, describe, summarize
from stores import TOP


def _on_signals(handler: Callable[..., None]) -> None:
    signal.signal(signal.SIGINT, handler)
    signal.signal(signal.SIGTERM, handler)


def _ignore(*_: object) -> None:
    """Ignore a signal. Child processes would inherit SIG_IGN."""


def _interrupt(*_: object) -> None:
    _on_signals(_ignore)  # the cleanup must complete
    raise KeyboardInterrupt


def _play(site: Site, only: list[str], remaining: Semaphore) -> None:
    site.start(site.size)
    site.await_progress()
    for number, fault in enumerate(schedule(site.conditions, only), 1):
        if not remaining.acquire(block=False):
            return
        print(
            f"{time.strftime('%T')} {site.conditions.name}: {number} {fault.__name__}", flush=True
        )
        site.inject(fault)


def _run_rig(
    conditions: Conditions, options: argparse.Namespace, remaining: Semaphore, result: Connection
) -> None:
    """Run one rig in a process of its own, and send its summary however it ends."""
    _on_signals(_interrupt)
    directory = options.output.resolve() / conditions.name
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    site = Site(conditions, directory, MAP_USER if options.map else COORDINATION)
    with contextlib.ExitStack() as stack, contextlib.suppress(KeyboardInterrupt):
        try:
            _play(stack.enter_context(site.opened()), options.only, remaining)
        except Exception as error:  # noqa: BLE001 - the history so far is still judged
            text = str(error) if isinstance(error, StuckError) else traceback.format_exc()
            print(f"{conditions.name} stops: {text}", flush=True)
            site.history.add(Breakdown(text))
        _on_signals(_ignore)
    result.send(summarize(conditions.name, site.history))


def _run_all(rigs: list[Conditions], options: argparse.Namespace) -> list[Summary]:
    remaining = multiprocessing.Semaphore(options.faults)
    results = {}
    for conditions in rigs:
        print(conditions, flush=True)
        receiver, sender = multiprocessing.Pipe(duplex=False)
        arguments = (conditions, options, remaining, sender)
        process = multiprocessing.Process(target=_run_rig, args=arguments)
        process.start()
        sender.close()
        results[process] = receiver

    def interrupt_all(*_: object) -> None:
        for process in results:
            process.terminate()

    _on_signals(interrupt_all)
    summaries = []
    for process, receiver in results.items():
        with contextlib.suppress(EOFError):  # a rig without a summary counts as failed
            summaries.append(receiver.recv())
        process.join()
    return summaries


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--faults", type=int, default=100, help="of all rigs together")
    parser.add_argument("--rigs", type=int, help="by default, one for each decider")
    parser.add_argument("--seed", type=int, default=1, help="of the first rig")
    parser.add_argument("--deciders", nargs="+", choices=DECIDERS, default=DATABASES)
    parser.add_argument(
        "--only", nargs="+", choices=[fault.__name__ for fault in FAULTS], default=[]
    )
    parser.add_argument("--lease", type=float, help="seconds, instead of the default leases")
    parser.add_argument("--without-peers", action="store_true", help="reach only the arbiter")
    parser.add_argument("--certificates", action="store_true", help="instead of a key")
    parser.add_argument("--output", type=Path, default=TOP / "build" / "rig", help="for the logs")
    parser.add_argument("--map", action="store_true", help="call a shared map instead (needs Go)")
    options = parser.parse_args()
    if options.without_peers and (options.map or {"voters", "machine"} & set(options.deciders)):
        parser.error("maps, voters and one machine need peers")
    omitted = [resign, dropped_keys, crowd] if options.map else []
    if options.lease:
        omitted.append(crowd)  # with short leases, it overloads a small machine
    if options.certificates:
        omitted += [new_key, last_will]  # both need a key
    options.only = options.only or [fault.__name__ for fault in FAULTS if fault not in omitted]
    for decider in options.deciders:
        if not possible(decider, options.only):
            parser.error(f"{decider} has none of these faults: {' '.join(options.only)}")
    return options


def main() -> int:
    """Read the options, and run."""
    options = _options()
    seeds = range(options.seed, options.seed + (options.rigs or len(options.deciders)))
    rigs = []
    for seed, decider in zip(seeds, itertools.cycle(options.deciders)):
        if lack := missing(decider):
            print(f"SKIP: {lack}")
        else:
            conditions = Conditions.of(decider, seed, options.lease)
            conditions = replace(conditions, has_certificates=options.certificates)
            rigs.append(replace(conditions, has_peers=not options.without_peers))
    passed = 0
    if rigs:
        netns.sweep()  # here, because the rigs would race for it
        summaries = _run_all(rigs, options)
        print(describe(summaries), f"logs and histories: {options.output}", sep="\n")
        passed = sum(bool(summary.idle_s) and not summary.violations for summary in summaries)
    print(f"{passed} passed, {len(rigs) - passed} failed, {len(seeds) - len(rigs)} skipped")
    return 0 if passed == len(rigs) else 1


if __name__ == "__main__":
    sys.exit(main())
