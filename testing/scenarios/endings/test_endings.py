"""Each way in which the function of a job, task or lock can end, in each language.

table.py has the cells and the verdicts, and README.md of the parent directory describes them.
"""

import contextlib
import functools
import multiprocessing
import os
import sys
import threading
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

import nested_table
import plain
import pytest
import table
from nested_story import NestedStory
from nested_table import NestedCell
from story import Story, play
from table import LANGUAGES, Cell

import stores
from rig import agents

IS_SLOW = os.environ.get("SLOW_TESTS") == "1"
# The stories mostly wait. PostgreSQL accepts 100 connections, and a story needs up to four.
CONCURRENT_STORIES = 24
ROWS = [row for row in table.rows() if not table.why_no_story(*row[1:])]
QUICK_ROWS = (
    ("job", "throw", "ordinary"),
    ("job", "exit", "ordinary"),
    ("job", "never", "ordinary"),
    ("twins", "return", "ordinary"),
    ("job", "listen", "shutdown"),
    ("job", "hang", "shutdown"),
    ("task", "heed", "ordinary"),
    ("task", "heed", "shutdown"),
    ("task", "ignore", "shutdown"),
    ("task", "listen", "shutdown"),
    ("lock", "ignore", "shutdown"),
    ("task", "heed", "lost"),
)
QUICK_NESTED_CELLS = (
    NestedCell("python-asyncio", "task", "lock", "complete", "shutdown", "both"),
    NestedCell("python-asyncio", "lock", "lock", "check", "shutdown", "both"),
    NestedCell("python-asyncio", "lock", "lock", "check", "lost", "outer"),
)
# The stories must notice these harms, which the holder's own function causes.
CONTROLS = {
    Cell("python-threads", "watched", "hang", "ordinary", "machine"): "overlap",
    Cell("python-threads", "task", "pretend", "ordinary", "machine"): "work is lost",
}


def setups_of(situation):
    """Nothing cuts a link on one machine."""
    setups = ("voter", "postgres") if situation == "lost" else ("machine", "voter", "postgres")
    return setups if IS_SLOW else setups[:1]


def cells():
    for language in LANGUAGES:
        if IS_SLOW:
            yield Cell(language, "lock", "ignore", "shutdown", "postgres", has_default_times=True)
        for row in ROWS if IS_SLOW else QUICK_ROWS:
            for setup in setups_of(row[2]):
                cell = Cell(language, *row, setup)
                if not table.why_not(cell):
                    yield cell


def compared_cells():
    """Return the cells that the plain alternative can play, and seafoam in the same language."""
    for row in ROWS:
        cell = Cell("python-threads", *row, "postgres")
        if not table.why_not(cell):
            yield cell


def plain_of(cell):
    return cell._replace(language="plain", setup="advisory")


@functools.cache
def command_of(language, role):
    """Build the agent, and return its command. Skips the test if a compiler is missing."""
    if language == "plain":
        return [sys.executable, plain.__file__]
    if reason := agents.missing_tool(language):
        pytest.skip(reason)
    assert agents.build(language)
    return agents.command(language, role)


class Stage:
    """Plays stories concurrently, and builds or starts what they need when it is first needed."""

    def __init__(self, stack):
        self.stories, self.preparing = {}, threading.Lock()
        self.servers = stack.enter_context(contextlib.ExitStack())
        # The nodes of a process share one thread, which would starve on a busy machine.
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(["pytest", "seafoam.blocking"])
        self.processes = stack.enter_context(ProcessPoolExecutor(CONCURRENT_STORIES, context))
        self.threads = ThreadPoolExecutor(CONCURRENT_STORIES)
        stack.callback(self.threads.shutdown, cancel_futures=True)

    @functools.cached_property
    def database_url(self):
        if stores.POSTGRES is None:
            pytest.skip("PostgreSQL is not installed")
        postgres = stores.Postgres(self.servers.enter_context(stores.servers())).create()
        postgres.ask(f"SET ROLE shop; {plain.SCHEMA}")
        return postgres.url()

    def play(self, cell):
        role, story = ("nested", NestedStory) if isinstance(cell, NestedCell) else ("holder", Story)
        with self.preparing:
            command = command_of(cell.language, role)
            url = self.database_url if cell.setup in ("postgres", "advisory") else None
        return self.processes.submit(play, cell, command, url, story).result()

    def begin(self, cell):
        if cell not in self.stories:
            self.stories[cell] = self.threads.submit(self.play, cell)
        return self.stories[cell]


def fail_for(faults, seen):
    if faults:
        parts = {"journal": seen.journal, "holder": seen.log, "other nodes": seen.other_log}
        details = "".join(f"--- {title}\n{text[-3000:]}" for title, text in parts.items())
        pytest.fail(f"{'; '.join(sorted(faults))}\n{details}", pytrace=False)


@pytest.fixture(scope="module")
def stage(request):
    with contextlib.ExitStack() as stack:
        stage = Stage(stack)
        for item in request.session.items:
            if cell := item.callspec.params["cell"]:
                stage.begin(cell)
                if item.function is test_an_advisory_lock_does_no_better:
                    stage.begin(plain_of(cell))
        yield stage


@pytest.mark.parametrize("cell", list(cells()), ids=str)
def test_the_ending_keeps_the_guarantees(stage, cell):
    seen = stage.begin(cell).result()
    fail_for(table.faults(cell, seen), seen)


@pytest.mark.parametrize("cell", nested_table.cells() if IS_SLOW else QUICK_NESTED_CELLS, ids=str)
def test_nested_holds_keep_the_guarantees(stage, cell):
    seen = stage.begin(cell).result()
    fail_for(nested_table.faults(cell, seen), seen)


@pytest.mark.parametrize("cell", CONTROLS, ids=str)
def test_a_story_notices_the_harm(stage, cell):
    seen = stage.begin(cell).result()
    differences = table.harms(cell, seen) ^ {CONTROLS[cell]}
    fail_for({f"differs in: {difference}" for difference in differences}, seen)


@pytest.mark.skipif(not IS_SLOW, reason="needs SLOW_TESTS=1")
@pytest.mark.parametrize("cell", list(compared_cells()) if IS_SLOW else [None], ids=str)
def test_an_advisory_lock_does_no_better(stage, cell):
    """Except in the wait for a lease, which only the holders that hang can cause."""
    seen, other = (stage.begin(each).result() for each in (cell, plain_of(cell)))
    assert other.lines[:1] == ["begin"], other.log
    ours, theirs = table.harms(cell, seen), table.harms(cell, other)
    print(f"{cell}: seafoam {sorted(ours)} {seen.handover_s:.1f} s, ", end="")
    print(f"advisory lock {sorted(theirs)} {other.handover_s:.1f} s")
    # Where the work cannot be stopped, an overlap is the price of not being stuck for good.
    fail_for(ours - theirs - (table.accepted_harms(cell) if other.stuck else set()), seen)
