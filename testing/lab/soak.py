#!/usr/bin/env python3
"""Run one cluster in several languages under load and faults, and check that nothing leaks.

Without root for the network namespaces, it prints the reason and exits with 0.
"""

import argparse
import asyncio
import platform
import random
import signal
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from rich.console import Console

from rig import netns
from rig.agents import TOP
from rig.checker import problems as problems_of_leading
from rig.cluster import INTERRUPTED, cancel_on
from rig.fleet import AgentError, Cast, languages
from rig.history import SECOND, History, now
from rig.show import Show, print_table, print_verdict
from rig.soak import judge, report
from rig.soak.cluster import SoakCluster
from rig.soak.phases import CALM, TROUBLE, play
from rig.soak.record import Record, read
from rig.stage import casts, prepare

SHORT_MIN, LONG_MIN = 10.0, 120.0
HOUSES, MOVERS = 3, 6
PROGRESS_S = 15.0
KEPT_S = 300.0  # interval between two writes of the record, in case the machine stops
END_S = 180.0  # time that the last phase may take beyond the end


def main(argv: Sequence[str]) -> int:
    """Run the soak test, and return the exit code."""
    arguments = _arguments(argv)
    console = Console(highlight=False)
    if arguments.report is not None:
        record = read(arguments.report)
        return _conclude(console, record, arguments.out, arguments.docs)
    if (code := prepare(console)) is not None:
        return code
    console.print(f"soak: {arguments.minutes:.0f} minutes, seed {arguments.seed}")
    with tempfile.TemporaryDirectory(prefix="seafoam-soak-") as folder:
        history = History()
        record = Record(arguments.seed, arguments.minutes, history.begin)
        steady = [Cast(f"steady-{language}", language) for language in languages()]
        record.steady = [each.name for each in steady]
        cast = [*casts("house", HOUSES, lighthouse=True), *steady, *casts("mover", MOVERS)]
        cluster = SoakCluster(cast, Path(folder), history, Show(console, history), record)
        try:
            asyncio.run(_run(cluster, arguments))
        except KeyboardInterrupt, asyncio.CancelledError:
            record.write(arguments.out / "record.json")
            text = "interrupted; processes and namespaces are gone, --report judges what was seen"
            console.print(text, style="red")
            return INTERRUPTED
    record.about = {
        "nodes": str(len(cast)),
        "languages": ", ".join(languages()),
        "machine": f"{platform.system()} {platform.release()}",
    }
    history.write(arguments.out / "history.json")
    record.failures += problems_of_leading(history)
    record.totals["tenures"] = len(history.tenures)
    return _conclude(console, record, arguments.out, arguments.docs)


async def _run(cluster: SoakCluster, arguments: argparse.Namespace) -> None:
    cancel_on(signal.SIGTERM, signal.SIGHUP)
    chance = random.Random(arguments.seed)
    beside: list[asyncio.Task[None]] = []
    cluster.show.quiet = True  # the agents' reports appear only as figures
    try:
        await cluster.open()
        cluster.record.begin = now()
        end = cluster.record.begin + int(arguments.minutes * 60 * SECOND)
        sampling = asyncio.create_task(cluster.watch())
        beside = [sampling] + [
            asyncio.create_task(run)
            for run in (
                cluster.work(random.Random(chance.random())),
                _tell(cluster, end),
                _keep(cluster, arguments.out),
            )
        ]
        cluster.works = True
        await asyncio.wait_for(_rounds(cluster, chance, end), arguments.minutes * 60 + END_S)
        sampling.cancel()  # it would report each process that quits as gone
        cluster.record.failures += await cluster.fleet.quit()
    except TimeoutError:
        cluster.fail(f"not finished in time: {cluster.word}")
    except (AgentError, netns.NetworkError) as error:
        cluster.fail(str(error))
    finally:
        cluster.record.end = now()
        for each in beside:
            each.cancel()
        cluster.thaw_all()
        await cluster.close()
        _logged(cluster)


async def _rounds(cluster: SoakCluster, chance: random.Random, end: int) -> None:
    await play(cluster, CALM, chance)
    while now() < end:
        cluster.record.count("rounds")
        order = chance.sample(TROUBLE, len(TROUBLE))
        for number, phase in enumerate(order):
            if now() < end:
                await play(cluster, phase, chance)
            if number == len(order) // 2 and now() < end:
                await play(cluster, CALM, chance)
        await play(cluster, CALM, chance)
    last = {name: cluster.tallies[name].state for name in cluster.running()}
    for counter in judge.NEVER:
        for name, state in last.items():
            if state and state[counter]:
                cluster.fail(f"{name}: {counter} is {state[counter]} at the end")


def _logged(cluster: SoakCluster) -> None:
    """Check the standard error of an agent."""
    for name, text in cluster.fleet.errors:
        cluster.record.failures.append(f"{name} wrote: {text}")


async def _tell(cluster: SoakCluster, end: int) -> None:
    while True:
        await asyncio.sleep(PROGRESS_S)
        left = max(end - now(), 0) / SECOND / 60
        totals = cluster.record.totals
        newest = {name: cluster.record.of(name)[-1] for name in cluster.record.steady}
        sizes = " ".join(
            f"{name.partition('-')[2]} {it.rss / 1024:.1f} MiB {it.fds} fds {it.threads} threads"
            for name, it in newest.items()
        )
        cluster.show.act(
            f"{cluster.word}: {left:.1f} min left; {totals.get('broadcasts', 0)} broadcasts, "
            f"{totals.get('send done', 0)} messages, {totals.get('kill -9', 0)} kills, "
            f"{totals.get('rotations of the key', 0)} rotations, "
            f"{len(cluster.record.failures)} broken; {sizes}"
        )


async def _keep(cluster: SoakCluster, out: Path) -> None:
    while True:
        await asyncio.sleep(KEPT_S)
        # A thread writes a copy, because hours of samples take a second.
        await asyncio.to_thread(cluster.record.so_far(now()).write, out / "record.json")


def _conclude(console: Console, record: Record, out: Path, docs: bool) -> int:
    found = judge.problems(record)
    record.write(out / "record.json")
    report.draw(record, out, "soak")
    (out / "report.md").write_text(report.markdown(record, found), encoding="utf-8")
    if docs:
        report.draw(record, TOP / "docs" / "charts", "soak")
        report.put(TOP / "docs" / "internals" / "measurements.md", report.summary(record, found))
    for table in report.tables(record):
        print_table(console, table)
    files = f"seed {record.seed}; record.json, history.json, report.md, charts: {out}"
    return print_verdict(console, found, files, report.verdict(found))


def _arguments(argv: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, help="how long; 10, with --long 120")
    parser.add_argument(
        "--long", action="store_true", help="two hours; writes docs/internals/measurements.md"
    )
    parser.add_argument("--seed", type=int, help="of the order of things; a new one by default")
    parser.add_argument(
        "--docs", action="store_true", help="write docs/internals/measurements.md and its charts"
    )
    parser.add_argument("--report", type=Path, metavar="RECORD", help="only judge and draw again")
    parser.add_argument("--out", type=Path, default=TOP / "build" / "soak", metavar="FOLDER")
    arguments = parser.parse_args(argv)
    if arguments.minutes is None:
        arguments.minutes = LONG_MIN if arguments.long else SHORT_MIN
    if arguments.minutes < 1:
        parser.error("--minutes takes 1 or more")
    if arguments.seed is None:
        arguments.seed = random.SystemRandom().randrange(10**6)
    arguments.docs = arguments.docs or arguments.long
    return arguments


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
