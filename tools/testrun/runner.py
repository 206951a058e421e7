"""Run the lanes side by side, each step after those that it uses, and collect the results."""

import os
import shlex
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import replace
from pathlib import Path

from testrun import flaky, notes, process, report
from testrun.counts import Counts, cargo
from testrun.judge import judge
from testrun.model import COMPUTING, MINUTE, QUIET, Outcome, Result, Step

LOG_FOLDER = Path("build", "test-logs")
PROGRESS_INTERVAL_S = 30.0
# In a run with parts, the interval between two lists of the running steps.
SUMMARY_INTERVAL_S = 2 * MINUTE
# Set to 1, this variable turns each skip for lack of root into a failure.
NEEDS_ROOT = "NEEDS_ROOT"

# Variables of an outer make would make an inner one believe that it shares a job server with it;
# colours would hide the summaries; an outer toolchain's wrapper would judge a different tree than
# ours; without bytecode, each Python process would compile its imports again.
_DROPPED = (
    "MAKEFLAGS",
    "MFLAGS",
    "MAKELEVEL",
    "MAKEOVERRIDES",
    "FORCE_COLOR",
    "PYTHONPATH",
    "PYTHONHOME",
    "PYTHONDONTWRITEBYTECODE",
)


def step_environment(tree: Path, base: Mapping[str, str], *, builds_once: bool) -> dict[str, str]:
    """Return the environment of the steps: the project's own tools before the machine's."""
    env = {key: value for key, value in base.items() if key not in _DROPPED}
    venv = tree / ".venv"
    local = [venv / "bin", tree / "node" / "node_modules" / ".bin"]
    env["PATH"] = os.pathsep.join([*map(str, local), env.get("PATH", os.defpath)])
    env["VIRTUAL_ENV"] = str(venv)
    env["CARGO_TERM_COLOR"] = "never"
    env["NO_COLOR"] = "1"
    if builds_once:
        # A clean clone is built once, so incremental state only costs time. So does a second
        # codegen unit, because rustc then runs ThinLTO within each optimised crate.
        env.setdefault("CARGO_INCREMENTAL", "0")
        env.setdefault("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1")
        if sys.platform == "linux":
            # With huge pages for its allocator, jemalloc, rustc takes a tenth less time.
            env.setdefault("MALLOC_CONF", "thp:always,metadata_thp:always")
    return env


class Run:
    """One run of some steps."""

    def __init__(
        self,
        tree: Path,
        env: Mapping[str, str],
        say: Callable[[str], None],
        note: Callable[[Result], None],
    ) -> None:
        """Run commands in `tree`. Pass the line of each step to `say`, and its result to `note`."""
        self._tree, self._env, self._say, self._note = tree, env, say, note
        self._logs = tree / LOG_FOLDER
        self._results: dict[str, Future[Result]] = {}
        self._screen = threading.Lock()
        self._stop = threading.Event()
        self._started = self._summarized = time.monotonic()
        self._running: dict[str, float] = {}
        """The start of each running step, by its name. `_screen` guards it."""

    def all(self, steps: Sequence[Step]) -> list[Result]:
        """Run the steps, and return their results in the same order."""
        self._logs.mkdir(parents=True, exist_ok=True)
        lanes: dict[str, list[Step]] = {}
        for step in steps:
            self._results[step.name] = Future()
            lanes.setdefault(step.lane, []).append(step)
            for name in (step.log_name, step.first_log_name, step.notes_name):
                (self._logs / name).unlink(missing_ok=True)
        with ThreadPoolExecutor(len(lanes) or 1) as pool:
            try:
                for lane in [pool.submit(self._lane, lane, steps) for lane in lanes.values()]:
                    while wait([lane], PROGRESS_INTERVAL_S).not_done:
                        self._show_builds(steps)
                        self._show_summary(steps)
                    lane.result()
            finally:
                self._stop.set()  # Ctrl-C reaches only this thread
        return [self._results[step.name].result() for step in steps]

    def _show_builds(self, steps: Sequence[Step]) -> None:
        """Print the last line of each build that is running."""
        for step in steps:
            log = self._logs / step.log_name
            if step.room == "builds" and log.exists() and not self._results[step.name].done():
                last_line = log.read_text(errors="replace").strip().rpartition("\n")[2]
                with self._screen:
                    self._say(f"     ...  {step.label}: {last_line.strip()}")

    def _show_summary(self, steps: Sequence[Step]) -> None:
        now = time.monotonic()
        if now < self._summarized + SUMMARY_INTERVAL_S or not any(it.is_slow for it in steps):
            return
        self._summarized = now
        with self._screen:
            ended = sum(each.done() for each in self._results.values())
            running = {name: now - start for name, start in self._running.items()}
            self._say(report.summary(now - self._started, ended, len(steps), running))

    def _lane(self, steps: Sequence[Step], all_steps: Sequence[Step]) -> None:
        if steps[0].lane == QUIET:
            earlier = (it for it in all_steps if it.lane not in (QUIET, *COMPUTING))
            wait([self._results[it.name] for it in earlier])
        for step in steps:
            try:
                result = self._demand_root(self._step(step))
            except (OSError, ValueError) as error:  # other lanes may wait for this result
                result = Result(step, Outcome.FAILED, Counts(failed=1), reason=str(error))
            with self._screen:
                self._running.pop(step.name, None)
                self._results[step.name].set_result(result)
                if not self._stop.is_set():
                    ended = sum(each.done() for each in self._results.values())
                    place = f"[{ended:>3}/{len(self._results)}]"
                    self._say(report.progress(place, result, self._logs / step.log_name))
                    self._note(result)

    def _step(self, step: Step) -> Result:
        for name in step.after:
            if self._results[name].result().outcome is Outcome.FAILED:
                return Result(step, Outcome.FAILED, Counts(failed=1), reason=f"needs {name!r}")
        if self._stop.is_set():
            return Result(step, Outcome.FAILED, Counts(failed=1), reason="interrupted")
        for need in step.needs:
            if not need.met(self._env):
                return _skipped(step, need.reason)
        with self._screen:
            self._running[step.name] = time.monotonic()
        result = self._command(step, shlex.split(step.command))
        if result.outcome is Outcome.FAILED and not result.stalled:
            result = self._repeat_flaky(step, result)
        return _with_notes(result, notes.read(self._logs / step.notes_name))

    def _demand_root(self, result: Result) -> Result:
        lacking = sum(count for reason, count in result.skips.items() if notes.lacks_root(reason))
        if self._env.get(NEEDS_ROOT) != "1" or not lacking:
            return result
        reason = result.reason if result.counts.failed else ""
        return replace(
            result,
            outcome=Outcome.FAILED,
            counts=result.counts + Counts(failed=1),
            reason=reason or f"{lacking} skipped for lack of root, and {NEEDS_ROOT}=1",
        )

    def _repeat_flaky(self, step: Step, first: Result) -> Result:
        log = self._logs / step.log_name
        names = flaky.failed_tests(step.reads, log.read_text(errors="replace"), first.counts.failed)
        if not flaky.may_repeat(self._tree, step.room, names):
            return first
        log.rename(log.with_name(step.first_log_name))
        again = self._command(step, flaky.only(step.reads, shlex.split(step.command), names))
        counts = again.counts + replace(first.counts, failed=0)
        seconds, skips = first.seconds + again.seconds, Counter(first.skips) + Counter(again.skips)
        again = replace(again, processor_s=first.processor_s + again.processor_s)
        return replace(again, counts=counts, seconds=seconds, flaky=tuple(names), skips=skips)

    def _command(self, step: Step, command: Sequence[str]) -> Result:
        log = self._logs / step.log_name
        env = {**self._env, **step.env, notes.VARIABLE: str(self._logs / step.notes_name)}
        # Nodes store claims, tasks and votes in the user's directory for state, unless a test names
        # another one. They must reach neither the real one nor a later step.
        with tempfile.TemporaryDirectory(prefix="state-", ignore_cleanup_errors=True) as state:
            ended = process.run(
                command,
                cwd=self._tree,
                env=env | {"XDG_STATE_HOME": state, "TEST_SEAFOAM_OWN_MACHINE": "1"},
                log=log,
                silence_s=step.silence_s,
                stop=self._stop,
                niceness=step.niceness,
            )
        output = log.read_text(errors="replace")
        counts, reason = judge(step.reads, ended.status, output)
        if ended.stalled:
            reason = f"no progress for {step.silence_s:.0f} s"
            if not counts.failed:
                counts += Counts(failed=1)
        skips = notes.printed_reasons(output)
        if step.reads is None and skips and not counts.failed:
            return _skipped(step, "; ".join(skips))  # its exit code says only that nothing failed
        outcome = Outcome.FAILED if counts.failed else Outcome.PASSED
        result = Result(step, outcome, counts, ended.seconds, reason, skips=skips)
        return replace(result, processor_s=ended.processor_s, stalled=ended.stalled)


def _skipped(step: Step, reason: str) -> Result:
    return Result(step, Outcome.SKIPPED, Counts(skipped=1), reason=reason, skips={reason: 1})


def _with_notes(result: Result, found: Sequence[notes.Note]) -> Result:
    """Add what the tests have reported themselves."""
    skipped = {note.test: note.reason for note in found if note.kind == notes.SKIPPED}
    # Rust has no way to skip a test at run time, so cargo has counted these as passed.
    miscounted = min(len(skipped), result.counts.passed) if result.step.reads is cargo else 0
    counts = result.counts + Counts(passed=-miscounted, skipped=len(skipped))
    return replace(
        result,
        outcome=result.outcome if counts.executed else Outcome.SKIPPED,
        counts=counts,
        skips=Counter(result.skips) + Counter(skipped.values()),
        retries=tuple(
            f"{note.test}: {note.reason}" for note in found if note.kind == notes.RETRIED
        ),
    )
