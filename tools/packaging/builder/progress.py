"""Progress on standard output: what is being done, and how long it took."""

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

# A terminal shows each change; a log file shows one line in this time.
_QUIET_SECONDS = 30.0


def duration(seconds: float) -> str:
    """Return a duration as people write it: `0.4 s`, `12 s`, `3 min 5 s`."""
    if seconds < 10:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes} min {rest} s" if minutes else f"{rest} s"


class Task:
    """One step that is under way."""

    def __init__(self, title: str) -> None:
        """Announce the step."""
        self.title = title
        self.outcome = ""
        self._begin = time.monotonic()
        self._shown = self._begin
        self._live = sys.stdout.isatty()
        if self._live:
            self._rewrite(f"{title} ...")
        else:
            print(f"{title} ...", flush=True)

    @property
    def seconds(self) -> float:
        """Time since the start."""
        return time.monotonic() - self._begin

    def update(self, detail: str) -> None:
        """Show how far the step is."""
        now = time.monotonic()
        if self._live:
            if now - self._shown >= 0.1:
                self._rewrite(f"{self.title}: {detail}, {duration(self.seconds)}")
                self._shown = now
        elif now - self._shown >= _QUIET_SECONDS:
            print(f"{self.title}: {detail}, {duration(self.seconds)}", flush=True)
            self._shown = now

    def end(self, outcome: str) -> None:
        """Replace the progress with the result."""
        text = f"{self.title}: {outcome} ({duration(self.seconds)})"
        if self._live:
            self._rewrite(text)
            print(flush=True)
        else:
            print(text, flush=True)

    @staticmethod
    def _rewrite(text: str) -> None:
        print(f"\r\x1b[K{text}", end="", flush=True)


@contextmanager
def task(title: str) -> Iterator[Task]:
    """Show a step and the time that it takes. `outcome` of the task replaces the word `done`."""
    running = Task(title)
    try:
        yield running
    except BaseException:
        running.end("failed")
        raise
    running.end(running.outcome or "done")
