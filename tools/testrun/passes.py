"""Remember which steps have passed, by the content that they checked.

A pass is one file outside the working tree. Its name is a hash of the step's definition, its input
files, the toolchains and the variables that can change a result. Commits play no role, so the
clones and working trees of one machine share their passes.
"""

import hashlib
import json
import os
import platform
import re
import stat
import subprocess
import time
import uuid
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import jdk

from testrun import choice
from testrun.counts import Counts
from testrun.model import Outcome, Result, Step

# Names another directory for the passes.
VARIABLE = "PASSES_DIR"
# The hash omits most of the system's packages, so a pass must not last forever.
KEPT_S = 14 * 24 * 3600
_SUFFIX = ".pass"

_TOOLCHAINS = (
    *("rustc --version", "cc --version", "c++ --version", "clang-22 --version"),
    *("node --version", "go version"),
    "dpkg-query --show libc6 postgresql* pgbouncer redis-server chromium abigail-tools valgrind",
)
# The variables of compilers and test runners, and those with which our Makefiles and tests choose.
_VARIABLES = re.compile(
    r"(CARGO_|RUST|CLIPPY_|PROPTEST_|PYTEST_|PYTHON|MYPY|RUFF_|NODE_|GO|CGO_|JAVA_|JDK_|LD_|PG).*"
    r"|.*FLAGS|CC|CXX|PATH|LANG|LC_.*|TMPDIR|TZ|(SEAFOAM|CALLS_|RIG_|TEST_).*|.*SEEDS?"
    r"|ARGS|BLESS|LIBRARY_DIR|LONG|MINUTES|NEEDS_ROOT|ONLY|POSTGRES_BIN|SIMULATOR|SLOW_TESTS"
    r"|STORIES|TESTS"
)
# Cargo reads these files even if git ignores them, and those of the same names in its home.
_LOCAL_FILES = (".cargo/config", ".cargo/config.toml")


def directory(env: Mapping[str, str]) -> Path:
    """Return the directory of the passes."""
    cache = Path(env.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    return Path(env.get(VARIABLE) or cache / "seafoam" / "passes")


class Passes:
    """The passes for the content that a working tree had when this object was created."""

    def __init__(self, tree: Path, steps: Sequence[Step], env: Mapping[str, str]) -> None:
        """Read all files of the tree. Raises `ValueError` if git does not know it."""
        self._tree, self._steps, self._env, self._directory = tree, steps, env, directory(env)
        self._stamps = _stamps(tree)
        self._digests = {file: _digest(tree / file) for file in sorted(self._stamps)}
        self._machine = _machine(tree, env)
        self._remove_expired()

    def find(self, step: Step) -> Result | None:
        """Return the result of a step whose last run with these inputs passed."""
        record = self._read(step)
        try:
            if record["outcome"] != Outcome.PASSED.value:
                return None
            result = Result(step, Outcome.PASSED, Counts(**record["counts"]), record["seconds"])
            return replace(
                result,
                processor_s=record["processor_s"],
                skips=record["skips"],
                flaky=tuple(record["flaky"]),
                retries=tuple(record["retries"]),
            )
        except KeyError, TypeError:
            return None

    def failed_runs(self, step: Step) -> int:
        """Return how often a step has failed with these inputs."""
        return int(self._read(step).get("failed_runs", 0))

    def add(self, result: Result) -> None:
        """Store a result.

        Raises `ValueError` if an input has changed, because the step may have read either content.
        """
        if changed := self.changed_inputs([result.step]):
            raise ValueError(f"{changed[0]} has changed since the run began")
        if result.step.name == "setup":  # it installs missing tools
            self._machine = _machine(self._tree, self._env)
        # A step whose build has failed ends without running.
        has_failed = result.outcome is Outcome.FAILED and result.seconds > 0
        record = {
            "step": result.step.label,
            "outcome": result.outcome.value,
            "failed_runs": self.failed_runs(result.step) + has_failed,
            "counts": asdict(result.counts),
            "seconds": result.seconds,
            "processor_s": result.processor_s,
            "skips": dict(result.skips),
            "flaky": result.flaky,
            "retries": result.retries,
        }
        self._directory.mkdir(parents=True, exist_ok=True)
        # By a rename, so that an interrupted or concurrent run leaves no partial file.
        fresh = self._directory / f"new-{uuid.uuid4().hex}{_SUFFIX}"
        fresh.write_text(json.dumps(record, indent=2) + "\n", encoding="utf-8")
        fresh.replace(self._file(result.step))

    def changed_inputs(self, steps: Iterable[Step]) -> list[str]:
        """Return the inputs of these steps that have been written, added or removed since.

        It compares modification times, and thus also finds an edit that was undone.
        """
        changed = {file for file, _ in self._stamps.items() ^ _stamps(self._tree).items()}
        return sorted({file for step in steps for file in choice.inputs(step, changed)})

    def _file(self, step: Step) -> Path:
        # By name, because the command of a running exploration already has its seeds.
        declared = [each for each in self._steps if each.name == step.name]
        definitions = [
            (it.name, it.command, dict(it.env), it.reads and it.reads.__name__, it.is_slow)
            for it in choice.with_builds(self._steps, declared)
        ]
        files = [(file, self._digests[file]) for file in choice.inputs(declared[0], self._digests)]
        text = json.dumps([definitions, self._machine]).replace(f"{self._tree}/", "")
        key = hashlib.sha256((text + json.dumps(files)).encode()).hexdigest()
        return self._directory / f"{key}{_SUFFIX}"

    def _read(self, step: Step) -> dict[str, Any]:
        """Return the record of a step. A missing or damaged one is empty, so the step runs."""
        try:
            record = json.loads(self._file(step).read_bytes())
        except OSError, ValueError:
            return {}
        return record if isinstance(record, dict) else {}

    def _remove_expired(self) -> None:
        for file in self._directory.glob(f"*{_SUFFIX}"):
            try:
                if file.stat().st_mtime < time.time() - KEPT_S:
                    file.unlink()
            except FileNotFoundError:
                continue  # a concurrent run was faster


def _stamps(tree: Path) -> dict[str, tuple[int, int, int]]:
    """Return the modification time, size and mode of each file, tracked or new."""
    words = ("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    listed = subprocess.run(words, cwd=tree, capture_output=True, check=False)
    if listed.returncode != 0:
        raise ValueError(f"git cannot list the files of {tree}: {os.fsdecode(listed.stderr)}")
    found = {}
    for file in (*os.fsdecode(listed.stdout).split("\0")[:-1], *_LOCAL_FILES):
        try:
            status = (tree / file).lstat()
        except FileNotFoundError, NotADirectoryError:
            continue
        if not stat.S_ISDIR(status.st_mode):  # another repository inside this one
            found[file] = (status.st_mtime_ns, status.st_size, status.st_mode)
    return found


def _digest(file: Path) -> str:
    """Return what git would store of a file: its kind and its content."""
    if file.is_symlink():
        return f"link {file.readlink()}"
    kind = "program" if file.stat().st_mode & stat.S_IXUSR else "file"
    return f"{kind} {hashlib.sha256(file.read_bytes()).hexdigest()}"


def _machine(tree: Path, env: Mapping[str, str]) -> list[str]:
    """Return what can change a result apart from the files. Without root, tests are skipped."""
    found = [platform.system(), platform.machine(), platform.python_version(), str(os.geteuid())]
    for command in _TOOLCHAINS:
        try:
            done = subprocess.run(
                command.split(), cwd=tree, env=dict(env), capture_output=True, check=False
            )
            found.append(os.fsdecode(done.stdout))
        except OSError:
            found.append(f"no {command}")
    cargo = Path(env.get("CARGO_HOME") or Path.home() / ".cargo")
    files = [cargo / Path(name).name for name in _LOCAL_FILES]
    if java := jdk.find(env):
        files.append(java / "release")
    found += [_digest(file.resolve()) for file in files if file.is_file()]
    # Make sets MAKEFLAGS and MFLAGS to its own options, and the steps do not inherit them.
    names = sorted(set(filter(_VARIABLES.fullmatch, env)) - {"MAKEFLAGS", "MFLAGS"})
    return found + [f"{name}={env[name]}" for name in names]
