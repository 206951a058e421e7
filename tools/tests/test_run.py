"""The runner as a whole: real commands, exit codes, the closing line, what is left behind."""

import io
import math
import os
import re
import shlex
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import pairwise
from pathlib import Path
from types import SimpleNamespace

import pytest
from sources import Tree
from testrun import cli, process
from testrun.counts import Reader, plain
from testrun.model import Need, Step, go_since, tool
from testrun.steps import STEPS

TOOLS = Path(__file__).resolve().parents[1]
GOOD = "print('2 passed, 0 failed')"
BAD = "print('1 passed, 1 failed'); raise SystemExit(1)"

Run = Callable[..., tuple[int, str]]


def step(name: str, code: str, reads: Reader = plain, **more: object) -> Step:
    """Return a step that runs a line of Python."""
    command = shlex.join((sys.executable, "-c", code))
    return Step(name, "unit", command, reads, **more)  # type: ignore[arg-type]


@pytest.fixture
def run(tmp_path: Path) -> Run:
    """Return a caller of the command line on steps of the test's own."""
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)

    def call(*steps: Step, argv: tuple[str, ...] = ()) -> tuple[int, str]:
        out = io.StringIO()
        status = cli.main(argv, steps=steps, tree=tmp_path, out=out)
        return status, out.getvalue()

    return call


def last(output: str) -> str:
    """Return the closing line."""
    assert output.endswith("\n")
    return output.splitlines()[-1]


def test_all_good(run: Run) -> None:
    status, output = run(step("a", GOOD), step("b", "pass", reads=None))
    assert status == 0
    assert last(output) == "3 passed, 0 failed"


def test_the_end_of_the_output_says_which_test_failed(run: Run) -> None:
    code = "print('FAILED it_waits\\n' * 9 + 'x.c:7: CHECK(a == b)'); " + BAD
    _, output = run(step("a", code))
    assert output.splitlines()[-4:] == [
        "failed: unit/a: 1 of 2 tests failed",
        "    FAILED it_waits",
        "    x.c:7: CHECK(a == b)",
        "1 passed, 1 failed",
    ]


def test_the_end_of_the_output_says_why_where_that_is_on_the_next_line(run: Run) -> None:
    _, output = run(step("a", "print('panicked at a.rs:7:\\nsix is not seven\\nnoise'); " + BAD))
    assert output.splitlines()[-3:-1] == ["    panicked at a.rs:7:", "    six is not seven"]


def test_one_failing_step_fails_the_run_and_the_others_still_run(run: Run) -> None:
    status, output = run(step("a", BAD), step("b", GOOD))
    assert status == 1
    assert last(output) == "3 passed, 1 failed"
    assert "failed: unit/a: 1 of 2 tests failed" in output


@pytest.mark.parametrize(
    ("argv", "passed"), [((), 1), (("--nightly",), 2), (("--only", "slow"), 2)]
)
def test_nightly_steps_run_only_on_request(run: Run, argv: tuple[str, ...], passed: int) -> None:
    quick = step("quick", "print('1 passed, 0 failed')")
    slow = step("slow", "print('2 passed, 0 failed')", part="night")
    assert last(run(quick, slow, argv=argv)[1]) == f"{passed} passed, 0 failed"


def test_only_the_nightly_run_asks_for_slow_tests(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SLOW_TESTS", raising=False)
    slow = step("a", "import os; os.environ['SLOW_TESTS']", reads=None)
    assert (run(slow)[0], run(replace(slow, part="night"), argv=("--nightly",))[0]) == (1, 0)


def test_lanes_run_side_by_side_and_their_steps_in_turn(run: Run) -> None:
    def waits_for(other: str, mine: str) -> str:
        return (
            "import pathlib, time; here = pathlib.Path('.');"
            f"(here / {mine!r}).touch(); end = time.monotonic() + 20\n"
            f"while not (here / {other!r}).exists(): assert time.monotonic() < end\n"
            f"(here / '{mine}-ended').touch();{GOOD}"
        )

    status, output = run(
        step("last", GOOD, lane="quiet"),
        step("a", waits_for("two", "one"), lane="left"),
        step("b", waits_for("one", "two"), lane="right"),
        step("c", f"open('two-ended'); {GOOD}", lane="right"),
        step("d", f"open('one-ended'); {GOOD}", after=("a",)),
    )
    assert (status, last(output)) == (0, "10 passed, 0 failed")
    assert "[  5/5]" in next(line for line in output.splitlines() if "unit/last" in line)


def test_a_step_fails_without_running_if_its_build_has_failed(run: Run, tmp_path: Path) -> None:
    _, output = run(step("build", BAD), step("a", "open('ran', 'w')", after=("build",), lane="b"))
    assert "failed: unit/a: needs 'build'" in output
    assert not (tmp_path / "ran").exists()


def test_an_interrupt_ends_the_commands_of_all_lanes(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pid")
    waits = (
        "import os, time; print(os.getpid(), file=open('pid', 'w'), flush=True); time.sleep(600)"
    )
    steps = [step("a", waits), step("b", "open('ran', 'w')", after=("a",), lane="b")]
    started: list[int] = []

    def interrupt() -> None:
        with (tmp_path / "pid").open() as pipe:
            started.append(int(pipe.readline()))
        signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)

    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Thread(target=interrupt).start()
    with pytest.raises(KeyboardInterrupt):
        cli.main((), steps=steps, tree=tmp_path, out=io.StringIO())
    signal.signal(signal.SIGINT, previous)
    assert ends(started[0])
    assert not (tmp_path / "ran").exists()


def test_linters_have_a_lower_priority_than_tests_and_builds(run: Run, tmp_path: Path) -> None:
    code = f"import os; print(os.nice(0)); {GOOD}"
    # The runner lowers the priority after the start.
    lowered = f"import os\nwhile os.nice(0) < 5: os.sched_yield()\n{code}"
    timed = replace(step("b", code), room="network")
    run(replace(step("a", lowered, silence_s=20), room="lint"), timed)
    assert replace(timed, room="builds").niceness == 0
    logs = [tmp_path / "build" / "test-logs" / name for name in ("lint-a.log", "network-b.log")]
    lint, test = (int(log.read_text().splitlines()[-2]) for log in logs)
    assert (lint, test) == (max(5, os.nice(0)), os.nice(0))


def test_a_step_reports_the_processor_time_of_its_children(run: Run) -> None:
    busy = "import time\nwhile time.process_time() < 0.3: pass"
    code = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {busy!r}]); {GOOD}"
    (seconds,) = re.findall(r"([\d.]+) s cpu", run(step("a", code))[1])
    assert float(seconds) >= 0.3


def test_output_without_summary_is_no_pass(run: Run) -> None:
    status, output = run(step("a", "print('everything is fine')"), step("b", GOOD))
    assert status == 1
    assert last(output) == "2 passed, 1 failed"
    assert "printed no test summary" in output


def test_runner_that_ran_nothing_is_no_pass(run: Run) -> None:
    status, output = run(step("a", "print('0 passed, 0 failed')"))
    assert status == 1
    assert last(output) == "0 passed, 1 failed"


def test_command_that_does_not_exist_fails(run: Run) -> None:
    status, output = run(Step("a", "unit", "no-such-program-here"))
    assert status == 1
    assert last(output) == "0 passed, 1 failed"


def test_lacking_tool_is_a_skip_counted_apart(run: Run) -> None:
    lacking = step("a", GOOD, needs=(tool("no-such-program-here"),))
    status, output = run(lacking, step("b", GOOD))
    assert status == 0
    assert last(output) == "2 passed, 0 failed, 1 skipped"
    assert "no-such-program-here is not installed" in output


@pytest.mark.parametrize(
    ("answer", "met"),
    [("go1.27.0", True), ("go1.28.1", True), ("go1.26.8", False), ("devel", False), ("", False)],
)
def test_go_that_is_too_old_is_not_there(tmp_path: Path, answer: str, met: bool) -> None:
    program = tmp_path / "go"
    program.write_text(f"#!/bin/sh\necho '{answer}'\n")
    program.chmod(0o700)
    assert go_since(27).met({"PATH": str(tmp_path)}) is met
    program.unlink()
    assert not go_since(27).met({"PATH": str(tmp_path)})


def test_run_in_which_all_is_skipped_proves_nothing(run: Run) -> None:
    setup = step("setup", "pass", reads=None)
    never = step("a", GOOD, needs=(Need("not today", lambda _env: False),), after=("setup",))
    status, output = run(setup, never, argv=("--only", "unit/a"))
    assert status == 1
    assert last(output) == "1 passed, 1 failed, 1 skipped"


def test_a_stalled_step_is_stopped_with_its_children(run: Run, tmp_path: Path) -> None:
    mark = tmp_path / "child.pid"
    code = (
        "import subprocess, sys, pathlib;"
        "child = subprocess.Popen([sys.executable, '-c', 'import time; time.sleep(600)']);"
        f"pathlib.Path({str(mark)!r}).write_text(str(child.pid));"
        "print('7 passed, 0 failed', flush=True); child.wait()"
    )
    status, output = overdue(run, tmp_path, code)
    assert (status, last(output)) == (1, "7 passed, 1 failed")
    assert "no progress for 1 s" in output
    assert ends(int(mark.read_text()))


def test_a_stall_counts_even_if_the_command_then_ends_well(run: Run, tmp_path: Path) -> None:
    code = (
        "import signal, sys, time;"
        "signal.signal(signal.SIGTERM, lambda *_: sys.exit(0));"
        "print('7 passed, 0 failed', flush=True); time.sleep(600)"
    )
    status, output = overdue(run, tmp_path, code)
    assert (status, last(output)) == (1, "7 passed, 1 failed")


def test_only_silence_on_an_idle_machine_counts_in_full() -> None:
    silence = process.Silence(0.0)
    assert silence.update(100.0, 0, load_per_core=0.2) == 100.0
    assert silence.update(200.0, 0, load_per_core=10.0) == 110.0
    assert silence.update(9000.0, 1, load_per_core=1.0) == 0.0
    assert silence.update(9001.0, 1, load_per_core=1.0) == 1.0
    assert silence.update(9002.0, process.MOST_LOG_BYTES + 1, load_per_core=1.0) == 2.0


def test_a_step_that_prints_outlasts_its_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Each look of the runner takes a simulated minute, in which the command prints.
    log, looks = tmp_path / "log", []

    def clock() -> float:
        looks.append(None)
        with log.open("a") as file:
            file.write(".")
        if len(looks) == 10:
            (tmp_path / "done").touch()
        return 60.0 * len(looks)

    monkeypatch.setattr(process, "time", SimpleNamespace(monotonic=clock))
    monkeypatch.setattr(process, "load_per_core", lambda: 0.0)
    command = ["sh", "-c", "until [ -e done ]; do sleep 0.05; done"]
    ended = process.run(
        command, cwd=tmp_path, env=os.environ, log=log, silence_s=90, stop=threading.Event()
    )
    assert (ended.status, ended.stalled) == (0, False)
    assert ended.seconds > 90


def overdue(run: Run, tree: Path, code: str) -> tuple[int, str]:
    """Run a step that never ends. Its time begins to count when it has printed its summary."""
    log = tree / "build" / "test-logs" / "unit-a.log"

    def load() -> float:
        return 1.0 if log.read_text().endswith("0 failed\n") else math.inf

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(process, "load_per_core", load)
        return run(step("a", code, silence_s=1.0))


def ends(pid: int, within_s: float = 20.0) -> bool:
    """Tell whether a process is gone, or only waits to be reaped, before a deadline."""
    state = Path("/proc", str(pid), "stat")
    deadline = time.monotonic() + within_s
    while time.monotonic() < deadline:
        try:
            if state.read_text().rpartition(")")[2].split()[0] == "Z":
                return True
        except FileNotFoundError, ProcessLookupError:
            return True
        time.sleep(0.05)
    return False


def test_failing_step_shows_its_tail_and_keeps_its_whole_log(run: Run, tmp_path: Path) -> None:
    code = "[print('line', n) for n in range(300)]; raise SystemExit(4)"
    _, output = run(step("a b", code, reads=None))
    assert "| line 299" in output
    assert "line 12\n" not in output
    log = (tmp_path / "build" / "test-logs" / "unit-a-b.log").read_text()
    assert "line 12\n" in log


def test_steps_have_no_input_and_the_tools_of_the_project(run: Run, tmp_path: Path) -> None:
    code = (
        "import os, sys; assert sys.stdin.read() == '';"
        f"assert os.environ['PATH'].startswith({str(tmp_path / '.venv' / 'bin')!r});"
        "assert 'MAKEFLAGS' not in os.environ"
    )
    os.environ["MAKEFLAGS"] = "-j9"
    try:
        status, output = run(step("a", code, reads=None))
    finally:
        del os.environ["MAKEFLAGS"]
    assert status == 0, output


def test_only_picks_by_part_or_glob_and_adds_the_builds(run: Run) -> None:
    steps = (
        step(
            "setup",
            GOOD,
        ),
        step("alpha", GOOD, after=("setup",)),
        step("beta", GOOD),
    )
    for pattern in ("alp", "unit/al*"):
        _, output = run(*steps, argv=("--only", pattern))
        assert last(output) == "4 passed, 0 failed"
    assert run(*steps, argv=("--only", "gamma"))[0] == cli.USAGE_ERROR


def test_declared_steps_are_well_formed() -> None:
    names = [one.name for one in STEPS]
    assert len(set(names)) == len(names)
    for place, one in enumerate(STEPS):  # otherwise lanes could wait for each other
        assert set(one.after) <= set(names[:place]), one.label
    assert len({one.log_name for one in STEPS}) == len(STEPS)
    scripts = [w for one in STEPS for w in one.command.split() if w.startswith("tools/")]
    assert scripts
    assert all((TOOLS.parent / script).exists() for script in scripts)


def test_every_integration_test_has_a_step() -> None:
    files = [path for path in Tree(TOOLS.parent).files if path.suffix == ".rs"]
    # The step of the models names no program.
    files = [path for path in files if not path.is_relative_to("testing/model")]
    named = {path.stem for path in files if path.parent.name == "tests"}
    named |= {path.parent.name for path in files if path.match("tests/*/main.rs")}
    commands = [one.command for one in STEPS if "cargo" in one.command]
    words = [pair for command in commands for pair in pairwise(command.split())]
    picks = [word for option, word in words if option == "--test" and word != "*"]
    assert {name for name in named if not any(fnmatchcase(name, pick) for pick in picks)} == set()
    assert {pick for pick in picks if not any(fnmatchcase(name, pick) for name in named)} == set()


def test_starts_with_the_standard_library_alone() -> None:
    script = TOOLS / "run_tests.py"
    done = subprocess.run(
        [sys.executable, "-S", "-E", str(script), "--list"],
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout.splitlines()[0] == "builds/setup"
