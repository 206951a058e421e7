#!/usr/bin/env python3
"""Run real processes in network namespaces under cuts, stops, crashes and packet loss.

Without root it prints the reason and exits with 0. The reports of all nodes are stored as JSON,
checked as a whole, and drawn.
"""

import argparse
import asyncio
import signal
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from statistics import median_low

from rich.console import Console

from rig import netns
from rig.agents import TOP
from rig.checker import problems
from rig.cluster import INTERRUPTED, cancel_on
from rig.fleet import AgentError
from rig.history import History
from rig.picture import draw
from rig.report import Row, Table
from rig.scenes import SCENES, Scene
from rig.show import Show, print_table, print_verdict
from rig.stage import Figures, Stage, casts, prepare

HOUSES, PLAIN = 5, 3
SCENE_S = 300.0
LONG_SCENE_S = 1200.0


def main(argv: Sequence[str]) -> int:
    """Run the scenes that were asked for; return the exit code."""
    arguments = _arguments(argv)
    console = Console(highlight=False)
    if (code := prepare(console)) is not None:
        return code
    chosen = [
        each
        for each in SCENES
        if (each.name in arguments.only if arguments.only else arguments.long or not each.long_only)
    ]
    with tempfile.TemporaryDirectory(prefix="seafoam-lab-") as folder:
        history = History()
        cast = [*casts("house", HOUSES, lighthouse=True), *casts("plain", PLAIN, HOUSES + 1)]
        stage = Stage(cast, Path(folder), history, Show(console, history))
        figures: list[Figures] = []
        try:
            asyncio.run(_run(stage, chosen, arguments.long, figures))
        except KeyboardInterrupt, asyncio.CancelledError:
            console.print("interrupted; processes and namespaces are gone", style="red")
            return INTERRUPTED
    return _conclude(console, history, figures, arguments.out)


async def _run(stage: Stage, chosen: Sequence[Scene], long: bool, figures: list[Figures]) -> None:
    cancel_on(signal.SIGTERM, signal.SIGHUP)
    begin = time.monotonic()
    figures.append(stage.figures)
    try:
        await stage.open()
        for number, scene in enumerate(chosen, 1):
            elapsed = time.monotonic() - begin
            text = f"--- {number}/{len(chosen)} {scene.name}: {scene.says} ({elapsed:.0f} s so far)"
            stage.show.act(text)
            stage.figures = Figures(scene.name)
            figures.append(stage.figures)
            limit = LONG_SCENE_S if long else SCENE_S
            await asyncio.wait_for(scene.play(stage, long), limit)
        stage.show.quiet = True  # leaders change while all nodes quit
        stage.figures.failures += await stage.fleet.quit()
    except TimeoutError:
        stage.figures.failures.append("not finished in time")
    except (AgentError, netns.NetworkError) as error:
        stage.figures.failures.append(str(error))
    finally:
        stage.show.quiet = True
        await stage.close()


def _conclude(console: Console, history: History, figures: Sequence[Figures], out: Path) -> int:
    history.write(out / "history.json")
    draw(history, out / "timeline.svg")
    table = _table(figures)
    (out / "report.md").write_text(table.markdown(), encoding="utf-8")
    print_table(console, table)
    wrong = [f"{each.scene}: {text}" for each in figures for text in each.failures]
    wrong += problems(history)
    refused = sum(not each.accepted for each in history.writes)
    return print_verdict(
        console,
        wrong,
        f"{len(history.tenures)} tenures, {len(history.writes)} fenced writes, "
        f"{refused} refused; history.json, timeline.svg, report.md: {out}",
        f"{len(wrong)} promises broken" if wrong else "every promise was kept",
    )


def _table(figures: Sequence[Figures]) -> Table:
    rows: list[Row] = []
    for each in figures:
        for name, values in each.values.items():
            goal, median, worst = each.goals.get(name), median_low(values), max(values)
            verdict = "" if goal is None else f"{goal:.2f}" + " MISSED" * (worst > goal)
            rows.append((each.scene, name, len(values), f"{median:.2f}", f"{worst:.2f}", verdict))
        rows += [(each.scene, note, "", "", "", "") for note in each.notes]
    headings = ("scene", "what", "times", "median, s", "worst, s", "goal, s")
    return Table("seafoam under real faults", headings, rows)


def _arguments(argv: Sequence[str]) -> argparse.Namespace:
    names = [each.name for each in SCENES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help=f"words of {', '.join(names)}")
    parser.add_argument("--long", action="store_true", help="all scenes, at length")
    parser.add_argument("--out", type=Path, default=TOP / "build" / "lab", metavar="FOLDER")
    arguments = parser.parse_args(argv)
    arguments.only = arguments.only.replace(",", " ").split()
    unknown = [name for name in arguments.only if name not in names]
    if unknown:
        parser.error(f"no such scene: {', '.join(unknown)}; there are {', '.join(names)}")
    return arguments


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
