"""Choose the steps of `make check`: the linters of the changed files, and their closest tests.

This is a quick answer and no proof. `make test CHANGED=1` runs all that a change can affect.
"""

import re
import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import bindings

from testrun import choice
from testrun.counts import cargo, plain, pytest
from testrun.model import EACH_PUSH, Step

# Its table names the tests of each rule of the engine.
ARCHITECTURE = Path("docs", "internals", "architecture.md")

# The steps for a file. The first pattern that matches counts.
CLOSEST = {
    "*Cargo.toml": ("libraries",),
    "Cargo.lock": ("libraries",),
    "proto/src/*": ("proto",),
    "proto/tests/*": ("engine",),
    "sim/*": ("simulator",),
    "core/src/admin/page/*": ("page",),
    "core/tests/manifest.rs": ("generated files",),
    "core/tests/*": ("engine on sockets",),
    "core/os/*": ("operating system",),
    "core/stores/*": ("libraries",),
    "core/*": ("libraries", "engine on sockets"),
    "cli/src/play/page/*": ("page of running programs",),
    "cli/tests/*.py": ("command",),
    "cli/*": ("libraries", "command with nodes"),
    "ffi-c/cpp/*": ("c++",),
    "include/*.hpp": ("c++",),
    "ffi-c/*": ("c",),
    "include/*": ("c",),
    "py/frameworks/*": ("python frameworks",),
    "py/*": ("python",),
    "node/*": ("node",),
    "go/*": ("go",),
    "java/src/*": ("java",),
    "testing/agents/*[Ll]istener*": ("each way of listening",),
    "testing/agents/*[Mm]ember*": ("make demo",),
    "testing/agents/*load*": ("make demo",),
    "testing/agents/*": ("each ending of work",),
    "testing/calls/*": ("careless calls",),
    "testing/fuzz/*": ("fuzz",),
    "testing/lab/*": ("lab",),
    "testing/pods/*": ("history of pods",),
    "testing/scenarios/endings/*": ("each ending of work",),
    "testing/scenarios/listening/*": ("each way of listening",),
    "testing/scenarios/*.json": ("python",),
    "tools/*": ("tools",),
    ".github/*": ("tools",),
}

# Without optimisation, the engine compiles several times faster, which outweighs a few slow tests.
_QUICK_TEST = f"cargo test --locked --no-fail-fast --profile quick {bindings.TESTED}"
_TEST_MODULE = re.compile(r"(?:proto|sim)/tests/((?:engine|world)/\w+)\.rs")


def steps_for(tree: Path, steps: Sequence[Step], files: Sequence[str]) -> list[Step]:
    """Return the steps that check an edit of these files, without their builds."""
    quick = {step.name: step for step in steps if step.part == EACH_PUSH}
    modules: set[str] = set()
    closest: dict[str, list[str]] = {}
    for file in files:
        modules |= named_tests(tree, file)
        if module := _own_tests(tree, file):
            modules.add(module)
        elif not file.endswith(".md"):
            names = next((it for key, it in CLOSEST.items() if choice.matches(file, [key])), ())
            for name in names:
                closest.setdefault(name, []).append(file)
    linters = [step for step in quick.values() if _lints(step, files)]
    tests = [_narrowed(tree, quick[name], its_files) for name, its_files in closest.items()]
    return [*linters, *tests, *_in_virtual_time(modules)]


def named_tests(tree: Path, file: str) -> set[str]:
    """Return the test modules that the architecture names for a file, such as `world/cluster`."""
    if not file.startswith("proto/src/"):
        return set()
    found = set()
    for row in (tree / ARCHITECTURE).read_text(encoding="utf-8").splitlines():
        if row.startswith("|"):
            *_, sources, tests, _ = ["", *row.split("|")]
            paths = [f"proto/src/{path}" for path in re.findall(r"`(.+?)`", sources)]
            if choice.matches(file, (f"{it}*" if it.endswith("/") else it for it in paths)):
                found |= set(re.findall(r"`((?:engine|world)/\w+)", tests))
    return found


def _own_tests(tree: Path, file: str) -> str | None:
    """Return the module of a file that has tests in virtual time."""
    module = _TEST_MODULE.fullmatch(file)
    if module and (tree / file).is_file() and "#[test]\nfn" in (tree / file).read_text("utf-8"):
        return module[1]
    return None


def _lints(step: Step, files: Sequence[str]) -> bool:
    """Return whether a step is a linter of one of the files, and compiles nothing."""
    compiles = step.after != ("setup",) or bindings.LINTING.items() <= step.env.items()
    if step.room != "lint" or compiles:
        return False
    if step.command.startswith("mypy"):
        files = [file for file in files if choice.matches(file, choice.named_paths(step))]
    return choice.covers_any(step, files)


def _narrowed(tree: Path, step: Step, files: Sequence[str]) -> Step:
    """Leave out the builds that cargo does not need, and the test files that have not changed."""
    if step.reads is cargo:
        return replace(step, after=())
    tests = [file for file in files if Path(file).match("test_*.py") and (tree / file).is_file()]
    own = [file for file in tests if choice.matches(file, choice.named_paths(step))]
    if step.reads is pytest and len(own) == len(files):
        return replace(step, command=shlex.join(["pytest", *files]))
    return step


def _in_virtual_time(modules: set[str]) -> list[Step]:
    if not modules:
        return []
    programs = " ".join(sorted({f"--test {it.partition('/')[0]}" for it in modules}))
    filters = " ".join(sorted({f"{it.partition('/')[2]}::" for it in modules}))
    command = f"{_QUICK_TEST} {programs}"
    tests = Step("tests of the rules", "unit", f"{command} -- {filters}", cargo, lane="engine")
    clippy = f"python3 tools/checks/clippy.py {shlex.quote(f'{command} --no-run')}"
    warnings = Step("clippy for the rules", "lint", clippy, plain, lane="engine")
    return [replace(step, env=bindings.LINTING) for step in (tests, warnings)]
