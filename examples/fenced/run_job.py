#!/usr/bin/env python3
"""Run the fenced job of each language as two processes at a database that is made for it.

The first leads, writes, and is stopped right before a write. The second leads after it, reads the
row, and is stopped before its first write. When the first continues, its write comes too late and
must be refused, or the second would overwrite it. Then the second is killed, and the first leads
again, with a higher term. No update may be lost. The same story with a job that fences too late
must lose one, which proves that the check sees it. The last line counts: passed, failed, skipped.
"""

import json
import os
import signal
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from stage import Database, commands, lighthouse, run

from harness import Process, process_state, until

# How often the job that fences too late may fail to lose an update: on a busy machine the lease of
# the second process can end before its write.
TRIES = 5
# Keeps the result of each write that the row took, for the check alone.
HISTORY = """
CREATE TABLE history (turn serial, name text, runs bigint);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO history (name, runs) VALUES (NEW.name, NEW.runs); RETURN NEW; END $$;
CREATE TRIGGER keep AFTER UPDATE OF runs ON job FOR EACH ROW EXECUTE FUNCTION keep();
"""


class Job(Process):
    """One process of a job, whose lines are read as they come."""

    def __init__(self, command: Sequence[str], environment: dict[str, str]) -> None:
        """Start it."""
        self._seen: list[dict[str, Any]] = []
        super().__init__(command, env={**os.environ, **environment})

    def until(self, *events: str, above: int = 0) -> int:
        """Return the term of the next event of these kinds in a term above this one."""
        while True:
            self._seen.append(json.loads(self.read_line()))
            term = int(self._seen[-1]["term"])
            if self._seen[-1]["event"] in events and term > above:
                return term

    def told(self, event: str) -> list[int]:
        """Return the terms of the events of this kind that were read so far."""
        return [int(line["term"]) for line in self._seen if line["event"] == event]

    def wait_stopped(self) -> None:
        """Wait until it has stopped itself."""
        until("it stops itself", lambda: process_state(self.pid) == "T")


@contextmanager
def two_jobs(name: str, command: Sequence[str], store: Database) -> Iterator[tuple[Job, Job, int]]:
    """Start two processes of a job; yield them when both are stopped before a write, and a term.

    The first was stopped in that term. The second leads since, and has read the row.
    """
    store.ask(f"INSERT INTO job (name) VALUES ('{name}')")
    with lighthouse(f"job-{name}", leads=False) as cluster, ExitStack() as stack:
        environment = {**cluster, **store.environment, "JOB": name}
        first = stack.enter_context(Job(command, {**environment, "PAUSE_BEFORE": "3"}))
        stale = first.until("wrote")
        second = stack.enter_context(Job(command, {**environment, "PAUSE_BEFORE": "1"}))
        first.wait_stopped()
        second.until("leads", above=stale)
        second.wait_stopped()
        yield first, second, stale


def lost_updates(name: str, store: Database) -> int:
    """Return how many writes were overwritten by a writer that had not read them."""
    counted = "SELECT count(*) - count(DISTINCT runs) FROM history"
    return int(store.ask(f"{counted} WHERE name = '{name}'"))


def play(language: str, command: Sequence[str], store: Database) -> str:
    """Let two processes of one language take turns; return what there is to say."""
    with two_jobs(language, command, store) as (first, second, stale):
        first.send_signal(signal.SIGCONT)
        assert first.until("refused") == stale, "another term was refused"
        second.send_signal(signal.SIGCONT)
        # It is refused if it was stopped for longer than its lease and the first leads again.
        fresh = second.until("wrote", "refused", above=stale)
        second.close()
        third = first.until("wrote", above=fresh)
        assert first.told("wrote").count(stale) == 2, "it wrote after it was stopped"
        lost = lost_updates(language, store)
        assert lost == 0, f"{lost} updates were lost"
    return f"term {stale} is refused after {fresh}; {third} follows the crash; no update is lost"


def play_late_fence(command: Sequence[str], store: Database) -> str:
    """Play the story with a job that reads before it writes its term; it must lose an update."""
    for turn in range(TRIES):
        name = f"late-{turn}"
        if turn and (file := os.environ.get("TEST_NOTES")):  # see tools/testrun/notes.py
            with Path(file).open("a", encoding="utf-8") as notes:
                notes.write("retried\tcontrol\tthe job that fences too late lost no update\n")
        with two_jobs(name, command, store) as (first, second, stale):
            first.send_signal(signal.SIGCONT)
            while first.told("wrote").count(stale) < 3:
                first.until("wrote")
            second.send_signal(signal.SIGCONT)
            second.until("wrote", "refused", above=stale)
            if lost_updates(name, store) > 0:
                return "a job that fences too late loses an update, as it should here"
    raise AssertionError("a job that fences too late lost no update: the check would not see one")


def main(built: Path, languages: Sequence[str]) -> int:
    """Play all languages at once, and count."""
    known = {**commands("job", built), "java": [str(built / "job-java")]}

    def stories(store: Database) -> dict[str, Callable[[], str]]:
        store.ask(HISTORY)
        late = commands("late_fence", built)["python"]
        return {
            **{each: partial(play, each, known[each], store) for each in languages},
            "control": partial(play_late_fence, late, store),
        }

    return run(stories, skipped=len(known) - len(languages))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
