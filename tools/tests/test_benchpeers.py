"""The report on other libraries shows what was measured, and names the best one."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import bench_peers
import pytest
from benchpeers import report
from benchpeers.hosts import View
from benchpeers.report import Cell, Measure
from benchpeers.room import cpu_seconds

SECONDS = Measure("kill_all_s", "killed")
DEATHS = Measure("false_deaths", "called dead", count=True)


def run(peer: str, nodes: int = 100, **figures: float | None) -> dict[str, Any]:
    return {"peer": peer, "nodes": nodes, "kind": "main", **figures}


def row(**middles: float) -> dict[str, Cell]:
    return {name: Cell((value,), 0) for name, value in middles.items()}


@pytest.mark.parametrize("nodes", [10, 100])
def test_only_runs_with_a_hundred_nodes_rewrite_the_page(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, nodes: int
) -> None:
    before = report.PAGE.read_text()
    page, chart = tmp_path / "page.md", tmp_path / "docs" / report.CHART.name
    page.write_text(before)
    chart.parent.mkdir()
    for name, path in {"PAGE": page, "CHART": chart, "DATA": tmp_path / "results.json"}.items():
        monkeypatch.setattr(report, name, path)
    runs = [run(name, nodes, kill_all_s=7.0, load=0.5) for name in ("seafoam", "foca")]
    report.write({"measured": "today", "machine": "2 cores", "runs": runs})
    line = "| killed node: all others report it dead, s | 7 | 7 |"
    assert line in (tmp_path / "report.md").read_text()
    assert (line in page.read_text()) == chart.exists() == (nodes == 100)
    assert (page.read_text() == before) == (nodes == 10)


def test_the_chart_of_the_readme_names_each_library_with_its_median() -> None:
    runs = [run("seafoam", kill_all_s=seconds) for seconds in (0.2, 0.25, 0.9)]
    runs += [run("hashicorp", kill_all_s=11.0), run("foca", kill_all_s=None)]
    chart = report.headline(runs)
    assert "seafoam: 0.25 s" in chart
    assert "hashicorp/memberlist: 11 s" in chart
    assert "foca" not in chart


def test_what_is_measured_anew_replaces_its_like_alone() -> None:
    runs = [
        run("foca", 10),
        run("foca", 100),
        run("smudge", 10),
        {**run("foca", 10), "kind": "rest"},
    ]
    assert bench_peers.without(runs, run("foca", 10)) == runs[1:]


def test_a_death_counts_even_if_the_member_returns() -> None:
    view = View()
    view.note("n0: n1, n2 are alive, 3 members")
    view.note("n0: n1 is dead, was suspected, by n2")
    view.note("n0: n2 is dead, 1 members")
    view.note("n0: n1 is alive, was dead")
    assert (view.size, view.deaths, view.dead) == (3, 2, {"n2"})


def test_each_row_of_the_summary_is_a_measure() -> None:
    assert set(report.BRIEF_KEYS) <= {measure.key for measure in report.MEASURES}


@pytest.mark.parametrize(
    ("cell", "text"),
    [
        (Cell((1.0, 3.0, 2.0), 0), "2 (1 to 3)"),
        (Cell((2.0, 2.0), 0), "2"),
        (Cell((2.0, 4.0), 1), "3 (2 to 4), 1 never"),
        (Cell((2.0,), 2), "never"),
        (Cell((), 0), ""),
        (Cell((0.0123,), 0), "0.012"),
        (Cell((1234.5,), 0), "1234"),
    ],
)
def test_a_cell_shows_middle_spread_and_what_never_happened(cell: Cell, text: str) -> None:
    assert cell.text() == text


@pytest.mark.parametrize(
    ("measure", "cells", "said"),
    [
        (SECONDS, row(seafoam=1.0, foca=11.0, kinship=9.0), "seafoam, kinship takes 9 times"),
        (SECONDS, row(seafoam=3.0, foca=1.5), "**foca**: seafoam takes 2 times"),
        (SECONDS, row(seafoam=1.0), ""),
        (SECONDS, {**row(foca=1.0), "seafoam": Cell((), 3)}, ""),
        # One's own variants do not win over oneself.
        (SECONDS, {**row(seafoam=2.0, foca=4.0), "seafoam-slow": Cell((1.0,), 0)},
         "seafoam, foca takes 2 times"),
        (DEATHS, row(seafoam=0.0, foca=0.0), "equal"),
        (DEATHS, row(seafoam=0.0, smudge=7.0), "seafoam with 0"),
        (DEATHS, row(seafoam=2.0, foca=1.0), "**foca** with 1"),
    ],
)  # fmt: skip
def test_the_best_is_named(measure: Measure, cells: dict[str, Cell], said: str) -> None:
    assert report.verdict(cells, measure) == said


def test_figures_are_kept_apart_by_size_and_peer() -> None:
    runs = [
        run("foca", 10, kill_all_s=1.0),
        run("foca", 100, kill_all_s=5.0),
        run("foca", 100, kill_all_s=None),
        run("seafoam", 100, kill_all_s=2.0),
        run("seafoam", 100, silent_all_s=3.0),
    ]
    found = report.cells(runs)
    assert found[100, "kill_all_s", "foca"] == Cell((5.0,), 1)
    assert found[10, "kill_all_s", "foca"] == Cell((1.0,), 0)
    assert found[100, "kill_all_s", "seafoam"] == Cell((2.0,), 0)
    lines = report.brief(runs)
    assert lines[0] == "| 100 nodes | seafoam | foca |"
    assert "| killed node: all others report it dead, s | 2 | 5 |" in lines
    assert "| silent host: all others report it dead, s | 3 |  |" in lines


def test_only_what_stands_between_the_markers_changes(tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    page.write_text("a\n<!-- measured: x -->\nold\n<!-- end -->\nb\n<!-- measured: y -->\n")
    report.put(page, "x", ["new", "lines"])
    assert page.read_text() == (
        "a\n<!-- measured: x -->\nnew\nlines\n<!-- end -->\nb\n<!-- measured: y -->\n"
    )


# A thread works for a quarter of a second, and is gone when the process says so.
WORKER = """
import threading, time
def work():
    while time.thread_time() < 0.25: pass
worker = threading.Thread(target=work)
worker.start()
worker.join()
print("ended", flush=True)
input()
"""


def test_threads_that_ended_count() -> None:
    words = (sys.executable, "-S", "-c", WORKER)
    with subprocess.Popen(
        words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"ended\n"
        assert cpu_seconds(process.pid) >= 0.25
        process.kill()
