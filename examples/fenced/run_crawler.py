#!/usr/bin/env python3
"""Run the crawler of each language as three processes, and one of each language as one group.

They share the feeds of a database that is made for it. The first process is stopped while one of
its writes is on the way, and its feeds move. The late write must be refused. The second process
gets SIGTERM and gives its feeds away at once. The third is killed, and its feeds are polled again
when its permit has expired. No update may be lost. The same story with a crawler that sends no
token must lose one, which proves that the check sees it. The last line counts: passed, failed,
skipped.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from stage import SECONDS, Database, commands, lighthouse, run

from harness import Process

FEEDS = [f"feed-{number:02}" for number in range(12)]
# Names of the processes in the cluster and of their users in the database. A process gets the same
# feeds in each run, and with these names the first 3, 4, 5 and 6 have some each.
NAMES = ["ada", "amy", "gus", "hal", "jim", "joe"]
# Keeps each write for the check alone, and holds back those of a process.
HISTORY = """
CREATE TABLE attempt (process name DEFAULT current_user);
CREATE TABLE held (process name);
CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO attempt DEFAULT VALUES;
  WHILE EXISTS (SELECT FROM held WHERE process = current_user) LOOP
    PERFORM pg_sleep(0.01);
  END LOOP;
  RETURN NULL;
END $$;
CREATE TRIGGER hold BEFORE UPDATE OF polls ON feed FOR EACH STATEMENT EXECUTE FUNCTION hold();

CREATE TABLE history (
  turn serial, process name DEFAULT current_user, feed text, token bigint, polls bigint
);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO history (feed, token, polls) VALUES (NEW.name, NEW.token, NEW.polls);
  RETURN NULL;
END $$;
CREATE TRIGGER keep AFTER UPDATE OF polls ON feed FOR EACH ROW EXECUTE FUNCTION keep();
"""


class Play:
    """Processes that share the feeds of one database."""

    def __init__(self, store: Database, processes: dict[str, Process]) -> None:
        """Take what `crawlers` has started."""
        self.store = store
        self.processes = processes

    def wait(self, condition: str, what: str) -> None:
        """Wait until a condition of SQL is true."""
        self.store.ask(f"""DO $$ BEGIN
            FOR attempt_number IN 1..{int(SECONDS * 20)} LOOP
              PERFORM pg_stat_clear_snapshot();
              IF {condition} THEN RETURN; END IF;
              PERFORM pg_sleep(0.05);
            END LOOP;
            RAISE '{what}';
            END $$""")

    def count(self, selected: str) -> int:
        """Return a number."""
        return int(self.store.ask(f"SELECT {selected}"))

    def wait_moved(self, name: str) -> float:
        """Wait until others have polled all feeds; return how many seconds that took."""
        begin = time.monotonic()
        turn = self.count("max(turn) FROM history")
        polled = f"FROM history WHERE turn > {turn} AND process <> '{name}'"
        self.wait(
            f"(SELECT count(DISTINCT feed) = {len(FEEDS)} {polled})", f"the feeds of {name} stay"
        )
        return time.monotonic() - begin

    def pause(self, name: str) -> None:
        """Stop a process while a write is on its way, until the write has come too late."""
        self.store.ask(f"INSERT INTO held VALUES ('{name}')")
        own = f"FROM pg_stat_activity WHERE usename = '{name}' AND datname = current_database()"
        self.wait(f"EXISTS (SELECT {own} AND wait_event = 'PgSleep')", f"{name} does not write")
        self.processes[name].send_signal(signal.SIGSTOP)
        self.wait_moved(name)
        self.store.ask("DELETE FROM held")
        self.wait(
            f"NOT EXISTS (SELECT {own} AND state = 'active')", f"the write of {name} does not end"
        )

    def resume(self, name: str) -> None:
        """Let a process continue, and wait until it polls feeds again."""
        turn = self.count("max(turn) FROM history")
        self.processes[name].send_signal(signal.SIGCONT)
        again = f"EXISTS (SELECT FROM history WHERE turn > {turn} AND process = '{name}')"
        self.wait(again, f"{name} gets no feeds again")

    def refused(self, name: str) -> int:
        """Return how many writes of a process were refused."""
        of = f"WHERE process = '{name}'"
        return self.count(
            f"(SELECT count(*) FROM attempt {of}) - (SELECT count(*) FROM history {of})"
        )

    def lost_updates(self) -> int:
        """Return how many writes were overwritten by a process that had not read them."""
        return self.count("count(*) - count(DISTINCT (feed, polls)) FROM history")


@contextmanager
def crawlers(story: str, known: Sequence[Sequence[str]], store: Database) -> Iterator[Play]:
    """Start a process for each command; yield when all feeds are polled, and each has some."""
    store.ask(f"CREATE DATABASE {story} TEMPLATE crawler")
    store = replace(store, name=story)
    with lighthouse(f"crawler-{story}", leads=True) as cluster, ExitStack() as stack:
        processes = {}
        for name, command in zip(NAMES, known, strict=False):
            # Without a last will, a crash costs a permit, as if each process had its own host.
            own = {"SEAFOAM_NAME": name, "PGUSER": name, "SEAFOAM_LAST_WILL": "false"}
            env = {**os.environ, **cluster, **store.environment, **own}
            process = Process(
                command, env=env, cwd=store.folder / "feeds", stdout=subprocess.DEVNULL
            )
            processes[name] = stack.enter_context(process)
        play = Play(store, processes)
        everybody = (
            f"(count(DISTINCT feed), count(DISTINCT process)) = ({len(FEEDS)}, {len(known)})"
        )
        play.wait(f"(SELECT {everybody} FROM history)", "not every process polls feeds")
        yield play


def play(story: str, known: Sequence[Sequence[str]], store: Database) -> str:
    """Stop one process, end one and kill one; return what there is to say."""
    with crawlers(story, known, store) as it:
        paused, ended, killed, *others = it.processes
        it.pause(paused)
        late = it.refused(paused)
        assert late > 0, "the row took a late write"
        it.resume(paused)

        it.processes[ended].terminate()
        left = it.wait_moved(ended)
        assert it.processes[ended].wait(SECONDS) == 0, "it fails at SIGTERM"
        it.processes[killed].kill()
        died = it.wait_moved(killed)
        assert left < died, f"feeds move {left:.1f} s after SIGTERM, and {died:.1f} s after a crash"

        for name in (ended, killed, *others):
            assert it.refused(name) == 0, f"{name} polled a feed that another process had"
        lost = it.lost_updates()
        assert lost == 0, f"{lost} updates were lost"
        polls = it.count("count(*) FROM history")
    moved = f"feeds move {left:.1f} s after SIGTERM, {died:.1f} s after a crash"
    return f"{polls} polls, {late} refused; {moved}"


def play_without_token(command: Sequence[str], store: Database) -> str:
    """Play the pause with a crawler that sends no token; it must lose an update."""
    with crawlers("control", [command] * 3, store) as it:
        it.pause(next(iter(it.processes)))
        assert it.lost_updates() > 0, "no update is lost without the token: nothing was checked"
    return "a crawler that sends no token loses an update, as it should here"


def main(built: Path, languages: Sequence[str]) -> int:
    """Play all languages at once, and count."""
    known = {**commands("crawler", built), "rust": [str(built / "crawler-rust")]}

    def stories(store: Database) -> dict[str, Callable[[], str]]:
        (store.folder / "feeds").mkdir()
        for feed in FEEDS:
            (store.folder / "feeds" / feed).write_text(f"news of {feed}", encoding="utf-8")
        for name in NAMES:
            store.ask(f"CREATE ROLE {name} SUPERUSER LOGIN")
        store.ask("CREATE DATABASE crawler TEMPLATE postgres")
        rows = ", ".join(f"('{feed}')" for feed in FEEDS)
        replace(store, name="crawler").ask(f"{HISTORY} INSERT INTO feed (name) VALUES {rows}")
        without = commands("without_token", built)["python"]
        return {
            **{each: partial(play, each, [known[each]] * 3, store) for each in languages},
            "mixed": partial(play, "mixed", [known[each] for each in languages], store),
            "control": partial(play_without_token, without, store),
        }

    return run(stories, skipped=len(known) - len(languages))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
