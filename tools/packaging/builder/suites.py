"""Runs the tests of the Python and the Node binding with finished packages.

They run where trials run: natively, under qemu and under wine, in a network namespace. What cannot
run there is in `left_out.py`, with its reason.
"""

import re
import shlex
import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from builder import command, conda, free_threaded, left_out, machines, tools, trial
from builder.left_out import LeftOut
from builder.platforms import Platform
from builder.problem import ImpossibleError, MissingError, ProblemError
from builder.progress import task
from builder.report import Package
from builder.runner import Runner, install_npm, install_wheels
from builder.tree import TREE

# An emulated suite takes minutes, and more on a busy machine.
_TIMEOUT_S = 3600
_PINS = TREE / "tools" / "requirements-dev.txt"
# What the tests import. Windows needs colorama for pytest.
_TOOLS = ("pytest", "pytest-asyncio", "pytest-timeout", "jsonschema")
_EXAMPLES = (
    "anyio",
    "eventlet",
    "fastapi",
    "Flask",
    "gevent",
    "httpx",
    "trio",
    "uvicorn",
    "uvloop",
)
# These exist for free-threaded Python too.
_FREE_THREADED = ("httpx", "uvloop")
_WITHOUT = shutil.ignore_patterns("node_modules", "__pycache__", "target")


@dataclass
class Outcome:
    """What became of the tests of one package."""

    passed: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    """How many tests were skipped, by reason."""
    failed: list[str] = field(default_factory=list)

    def __str__(self) -> str:
        """Return the numbers for the report."""
        skipped = self.skipped.total()
        return f"{self.passed} passed, {skipped} skipped, {len(self.failed)} failed"


def run(packages: Sequence[Package]) -> dict[str, str]:
    """Run the tests with each package that has some. Return what went wrong, by package."""
    problems = {}
    for package in packages:
        platform, path = package.platform, package.path
        if platform is None or package.language not in _SUITES:
            continue
        title = f"{platform.name}: tests of {package.language}"
        files = [path, *(p.path for p in packages if p.language == "node" and not p.platform)]
        suite, missing = _SUITES[package.language], left_out.of(platform, package.language)
        with tempfile.TemporaryDirectory(prefix="seafoam-") as folder:
            try:
                with task(title) as running:
                    try:
                        outcome = suite(platform, files, Path(folder).resolve(), missing)
                        running.outcome = str(outcome)
                    except (ImpossibleError, MissingError) as error:
                        running.outcome = f"not run. {error}"
                        continue
            except ProblemError as error:
                problems[title] = str(error)
                continue
        _show(outcome, missing)
        if outcome.failed or not outcome.passed:
            log = _log(platform, package.language)
            problems[title] = "\n".join([f"{outcome}; all of the output: {log}", *outcome.failed])
    return problems


def _show(outcome: Outcome, missing: Iterable[LeftOut]) -> None:
    for each in missing:
        print(f"  left out: {each.tests}: {each.reason}")
    for reason, count in outcome.skipped.items():
        print(f"  skipped {count}: {reason}")


def _log(platform: Platform, language: str) -> Path:
    return command.log_file(f"{platform.name}-tests-{language}")


def _python(
    platform: Platform, files: Sequence[Path], folder: Path, missing: Sequence[LeftOut]
) -> Outcome:
    """Install the wheel and pytest, and run `py/tests`."""
    log = _log(platform, "python")
    log.unlink(missing_ok=True)
    return _pytest(_python_with(platform, files[0], folder, log), missing, log)


def free_threaded_python(
    platform: Platform,
    files: Sequence[Path],
    folder: Path,
    missing: Sequence[LeftOut],
    tests: Sequence[str] = ("tests",),
) -> Outcome:
    """Install the wheel for free-threaded Python and pytest, and run some tests or all of them."""
    if not machines.is_native(platform):
        raise ImpossibleError(trial.ONLY_HERE)
    log = _log(platform, "free-threaded-python")
    log.unlink(missing_ok=True)
    wanted = [str(files[0]), "--only-binary=:all:", *_FREE_THREADED]
    runner = _own_python(free_threaded.interpreter(), wanted, folder, log)
    return _pytest(runner, missing, log, tests)


def _with_slow_tests(runner: Runner) -> Runner:
    return replace(runner, environment={**runner.environment, "SLOW_TESTS": "1"})


def _pytest(
    runner: Runner, missing: Sequence[LeftOut], log: Path, tests: Sequence[str] = ("tests",)
) -> Outcome:
    words = ["-m", "pytest", "-q", "-ra", "-p", "no:cacheprovider", "--color=no"]
    for each in missing:
        option = "--deselect" if "::" in each.tests else "--ignore"
        words.append(f"{option}=tests/{each.tests}")
    pytest = _with_slow_tests(replace(runner, command=(*runner.command, *words, *tests)))
    _, said = _run(pytest, log, TREE / "py")
    return read_pytest(said)


def _own_python(python: str, wanted: Sequence[str], folder: Path, log: Path) -> Runner:
    """Return an environment of this machine's Python with what is wanted and what tests import."""
    command.run([python, "-m", "venv", str(folder / "venv")], log=log)
    interpreter = str(folder / "venv" / "bin" / "python")
    pip = [interpreter, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    command.run([*pip, *wanted, f"--constraint={_PINS}", *_TOOLS], log=log)
    return Runner((interpreter,), "natively")


def _python_with(platform: Platform, wheel: Path, folder: Path, log: Path) -> Runner:
    """Return a Python of the platform that has the wheel and what the tests import."""
    if machines.is_native(platform):
        return _own_python(tools.python(), [str(wheel), *_EXAMPLES], folder, log)
    runner, site = machines.python(platform), folder / "site"
    version = ["--python-version", conda.PYTHON, "--only-binary=:all:"]
    tags = [word for tag in machines.wheel_tags(platform) for word in ("--platform", tag)]
    more = ["colorama"] if platform.system == "windows" else _EXAMPLES
    pins = [f"--constraint={_PINS}", *_TOOLS]
    install_wheels([*tags, *version, str(wheel), *more, *pins], site, log)
    if platform.system != "windows":
        # Tests start more interpreters. The system cannot start those of another processor.
        itself = _script(folder / "python", runner)
        (site / "sitecustomize.py").write_text(f"import sys\n\nsys.executable = {str(itself)!r}\n")
    return replace(runner, environment={**runner.environment, "PYTHONPATH": str(site)})


def _script(path: Path, runner: Runner) -> Path:
    """Write a program that starts an emulated interpreter."""
    path.write_text(f'#!/bin/sh\nexec {shlex.join(runner.command)} "$@"\n')
    path.chmod(0o755)
    return path


def _run(runner: Runner, log: Path, cwd: Path) -> tuple[int, str]:
    return trial.isolated(runner, log, "alone.py", cwd=cwd, timeout_s=_TIMEOUT_S)


def read_pytest(said: str) -> Outcome:
    """Read the output of `pytest -ra`."""
    outcome = Outcome()
    end = re.search(r"^.*\b(\d+) passed\b.* in [\d.]+s", said, re.MULTILINE)
    outcome.passed = int(end[1]) if end else 0
    for count, reason in re.findall(r"^SKIPPED \[(\d+)\] \S+: (.*)$", said, re.MULTILINE):
        outcome.skipped[reason] += int(count)
    outcome.failed = re.findall(r"^(?:FAILED|ERROR) (.+)$", said, re.MULTILINE)
    if end is None and not outcome.failed:
        outcome.failed = ["pytest did not end its run"]
    return outcome


def _node(
    platform: Platform, files: Sequence[Path], folder: Path, missing: Sequence[LeftOut]
) -> Outcome:
    """Install the npm packages, put the tests where the checkout has them, and run each file."""
    runner, log = machines.node(platform), _log(platform, "node")
    log.unlink(missing_ok=True)
    install_npm(files, folder, log, foreign=not machines.is_native(platform))
    # Tests and examples find each other and the package as in the checkout.
    package = (folder / "node_modules" / "seafoam").rename(folder / "node")
    shutil.copytree(TREE / "node" / "test", package / "test")
    shutil.copy(TREE / "package.json", folder)
    for name in ("include", "testing/scenarios", "examples"):
        shutil.copytree(TREE / name, folder / name, ignore=_WITHOUT)
    runner = _with_slow_tests(_node_that_starts_itself(platform, runner, folder))
    outcome = Outcome()
    for path in sorted((package / "test").glob("*.test.mjs")):
        names = [each.test for each in missing if each.file == path.name]
        if "" in names:
            continue
        skip = [f"--test-skip-pattern=/^{re.escape(name)}/" for name in names]
        words = ["--test-reporter=tap", *skip, f"test/{path.name}"]
        file = replace(runner, command=(*runner.command, *words))
        status, said = _run(file, log, package)
        read_tap(path.name, status, said, outcome)
    return outcome


def _node_that_starts_itself(platform: Platform, runner: Runner, folder: Path) -> Runner:
    """Let tests start more processes, which the system cannot do for a foreign interpreter."""
    if machines.is_native(platform) or platform.system == "windows":
        return runner
    itself, preload = _script(folder / "node.sh", runner), folder / "itself.cjs"
    preload.write_text(f"process.execPath = {str(itself)!r}\n")
    options = {"NODE_OPTIONS": f"--require={preload}"}
    return replace(runner, environment={**runner.environment, **options})


def read_tap(file: str, status: int, said: str, outcome: Outcome) -> None:
    """Add what Node's test runner said about one file."""
    counts = {name: int(n) for name, n in re.findall(r"^# (pass|fail) (\d+)$", said, re.MULTILINE)}
    outcome.passed += counts.get("pass", 0)
    outcome.skipped.update(re.findall(r"^ *ok \d+ - .* # SKIP (.+)$", said, re.MULTILINE))
    # A description of the failure follows in YAML, which ends with three dots.
    failures = re.findall(r"^( *)not ok \d+ - (.*)\n((?:\1  .*\n|\n)*)", said, re.MULTILINE)
    for _, title, details in failures:
        if left_out.NO_DOOR.search(details):
            outcome.skipped[left_out.WITHOUT_DOOR] += 1
        elif "failureType: 'subtestsFailed'" not in details:
            outcome.failed.append(f"{file}: {title}")
    if status != 0 and not failures:
        outcome.failed.append(f"{file}: ended with status {status}")


_Suite = Callable[[Platform, Sequence[Path], Path, Sequence[LeftOut]], Outcome]
_SUITES: dict[str, _Suite] = {
    "python": _python,
    "free-threaded-python": free_threaded_python,
    "node": _node,
}
