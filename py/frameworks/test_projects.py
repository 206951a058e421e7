"""Integrations warn if two projects meet under the default `cluster_name`."""

from __future__ import annotations

from pathlib import Path

import pytest
from processes import started
from support import SECONDS, python

CACHE = "import seafoam.caches; cache = seafoam.caches.Invalidator('a', clear=list)"
SCHEDULER = """
import queue, seafoam.apscheduler
from apscheduler.schedulers.background import BackgroundScheduler
scheduler = BackgroundScheduler(executors={"default": seafoam.apscheduler.ThreadPoolExecutor()})
scheduler.start()
seafoam.shared().ready()
runs = queue.Queue()
scheduler.add_job(runs.put, args=[1], misfire_grace_time=None)
runs.get()
"""
WAIT = "\ncache.invalidate_all(); print(seafoam.shared().local_node().address, flush=True); input()"
# The other process replays its invalidation when the two have met.
MET = "\nimport time\nwhile not cache.version: time.sleep(0.01)"


@pytest.mark.parametrize(
    ("code", "name", "difference", "warnings"),
    [
        (CACHE + MET, "seafoam", "directory", 1),
        (SCHEDULER, "seafoam", "settings", 1),
        (CACHE + MET, "seafoam", "none", 0),
        (CACHE + MET, "shop", "directory", 0),
    ],
    ids=["directory", "scheduler and settings", "one project", "own name"],
)
def test_another_project_causes_one_warning(
    code: str,
    name: str,
    difference: str,
    warnings: int,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("SEAFOAM_CLUSTER_NAME", name)
    monkeypatch.setenv("SEAFOAM_LISTEN_PORT", "0")
    monkeypatch.setenv("SEAFOAM_MULTICAST_ENABLED", "false")
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "b" if difference == "settings" else "a")
    folder = tmp_path if difference == "directory" else Path.cwd()
    with started(
        "-c", CACHE + WAIT, folder=folder, pipes=True, DJANGO_SETTINGS_MODULE="a"
    ) as first:
        assert first.stdout is not None
        monkeypatch.setenv("SEAFOAM_INITIAL_HOSTS", first.stdout.readline().strip())
        second = python(code, seconds=3 * SECONDS)
    assert second.returncode == 0, second.stderr
    assert second.stderr.count("belong to another project") == warnings, second.stderr


def test_a_node_without_peers_looks_for_no_project(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SEAFOAM_CLUSTER_NAME", "seafoam")
    monkeypatch.setenv("SEAFOAM_ARBITER", "in-process")
    monkeypatch.setenv("SEAFOAM_PEERS_ENABLED", "false")
    marked = python("import seafoam, seafoam._project; seafoam._project.mark(seafoam.shared())")
    assert (marked.returncode, "other projects" in marked.stderr) == (0, False), marked.stderr
