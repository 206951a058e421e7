"""Plays one cell of the table, and notes what the application has done."""

import contextlib
import io
import logging
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

from setups import SETUPS
from table import SHORT_LEASE_S, runs_again, succeeds

from harness import Process, StuckError, clean_environment, until

# A hold that is no longer renewed has moved after this time.
EXPIRY_S = SHORT_LEASE_S + 2
MIGRATION_S = 40
# Nothing shows that a request has arrived. If it comes later, the cell only proves less.
REQUEST_S = 1


@dataclass
class Seen:
    lines: list[str] = field(default_factory=list)
    """The first word of each line of the journal."""
    journal: str = ""
    log: str = ""
    other_log: str = ""
    """The log of the successor and the voter."""
    stuck: str | None = None
    """The event for which the story has waited in vain."""
    handover_s: float = 0
    """The time from the end of the holder's work until the next run."""
    record: tuple[str, int] | None = None
    exit_code: int | None = None
    """None if the story has killed the holder."""

    def has_overlap(self):
        is_working = False
        for line in self.lines:
            if is_working and line in ("begin", "successor"):
                return True
            if line in ("begin", "done", "quit", "abandoned"):
                is_working = line == "begin"
        return False


@contextlib.contextmanager
def collecting_log():
    text = io.StringIO()
    logging.getLogger("seafoam").addHandler(handler := logging.StreamHandler(text))
    yield text
    logging.getLogger("seafoam").removeHandler(handler)


class Story:
    """The holder and the driver append to one journal, so its order is that of the events."""

    def __init__(self, cell, command, database_url, stack):
        self.cell, self.seen = cell, Seen()
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="endings-")))
        self.journal, self.log, self.cue = (directory / name for name in ("journal", "log", "cue"))
        self.output = stack.enter_context(self.journal.open("ab", buffering=0))
        self.other_log = stack.enter_context(collecting_log())
        self.setup = SETUPS[cell.setup](cell, stack, database_url)
        env = clean_environment() | self.setup.start()
        if cell.ending == "never":
            self.setup.await_grants()
        self.scheduled_millis = int(time.time() * 1000)
        command = [*command, cell.ending, self.cue, str(self.scheduled_millis), *self.arguments()]
        options = {"env": env, "stdin": subprocess.DEVNULL, "stdout": self.output}
        self.holder = stack.enter_context(Process(command, log=self.log, **options))
        self.successor = threading.Thread(target=self.succeed, daemon=True)

    def arguments(self):
        return [self.cell.kind, f"{self.cell.lease_s}000"]

    def note(self, line):
        with contextlib.suppress(ValueError):  # the successor can outlive the story
            self.output.write(f"{line}\n".encode())

    def succeed(self):
        self.setup.succeed(self.scheduled_millis, lambda _: self.note("successor"))

    def lines(self):
        return [line.partition(" ")[0] for line in self.journal.read_text().splitlines()]

    def until(self, what, holds):
        self.seen.stuck = what
        until(what, holds)
        self.seen.stuck = None

    def await_line(self, what, *words, count=1):
        self.until(what, lambda: sum(line in words for line in self.lines()) >= count)

    def await_exit(self):
        self.until("the holder exits", lambda: self.holder.poll() is not None)
        self.seen.exit_code = self.holder.returncode

    def ordinary_day(self):
        if self.cell.ending != "hang":
            self.cue.touch()
        elif self.cell.kind != "watched":
            time.sleep(EXPIRY_S)
            self.note("abandoned")
            self.holder.kill()

    def shutdown(self):
        cell, began = self.cell, time.monotonic()
        self.holder.terminate()
        self.await_line("the holder gets the signal", "leaving")
        if not cell.outlasts_leave:
            time.sleep(REQUEST_S)
            self.cue.touch()
        elif cell.ending not in ("heed", "listen"):
            self.await_line("`leave` and `close` return", "closed")
            time.sleep(
                began + MIGRATION_S - time.monotonic() if cell.has_default_times else EXPIRY_S
            )
            if cell.kind == "watched":
                self.await_line("the successor takes the job", "successor")
            if cell.ending == "hang":
                self.note("abandoned")
            self.cue.touch()
        if cell.ending == "hang":
            self.await_exit()

    def lost_lease(self):
        if self.cell.ending == "hang":
            self.setup.cut_holder()
            if self.cell.is_awaited_after_loss:
                time.sleep(2 * EXPIRY_S)
                self.note("abandoned")
            else:
                self.await_line("the successor takes over", "successor")
            self.holder.kill()
            self.setup.end_outage()
            return
        self.setup.begin_outage()
        time.sleep(SHORT_LEASE_S + 0.5)
        if self.cell.ending not in ("heed", "ignore"):
            self.cue.touch()
            self.await_line("the function ends", "done", "quit")
        self.setup.end_outage()
        if self.cell.ending == "ignore":
            time.sleep(2 * EXPIRY_S)
            self.cue.touch()

    def await_next_run(self):
        cell = self.cell
        if cell.ending not in ("hang", "never"):
            self.await_line("the function ends", "done", "quit")
        began = time.monotonic()
        if cell.kind == "task" and cell.ending != "never":
            # The holder can retry its own run, and the successor's call returns in any case.
            self.until("the task is complete", lambda: not self.successor.is_alive())
            if succeeds(cell):
                return
        elif cell.ending == "never":
            self.await_line("the successor continues", "successor")
        else:
            self.await_line("the work continues", "begin", "successor", count=2)
        self.seen.handover_s = time.monotonic() - began

    def play(self):
        cell = self.cell
        if cell.ending == "never":
            self.await_line("the holder asks", "asked")
            time.sleep(2 * REQUEST_S)
            self.successor.start()
        else:
            self.await_line("the holder begins", "begin")
            if cell.is_job and cell.situation == "lost" and cell.setup == "voter":
                # After the outage, a candidate yields only if it has reached the voter before.
                self.setup.await_grants()
            self.successor.start()
            time.sleep(REQUEST_S)
            steps = {"ordinary": self.ordinary_day, "shutdown": self.shutdown}
            steps.get(cell.situation, self.lost_lease)()
        self.await_next_run()
        if cell.kind != "task":
            self.await_line("the successor continues", "successor")
        if runs_again(cell):
            self.await_line("the holder runs the job again", "begin", count=2)
        if cell.ending not in ("hang", "never"):
            if not cell.is_job:
                self.await_line("the holder's call ends", "returned", "raised")
            if cell.situation != "shutdown":
                self.holder.terminate()
            self.await_exit()
        if cell.kind == "task":
            self.until("the task is complete", lambda: not self.successor.is_alive())
            self.seen.record = self.setup.record()


def play(cell, command, database_url, story_type=Story):
    with contextlib.ExitStack() as stack:
        story = story_type(cell, command, database_url, stack)
        with contextlib.suppress(StuckError):
            story.play()
        seen = story.seen
        seen.lines, seen.journal = story.lines(), story.journal.read_text()
        seen.log, seen.other_log = story.holder.output(), story.other_log.getvalue()
        return seen
