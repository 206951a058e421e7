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
from testrun.model import EACH_PUSH, Step, Tier

# Its table names the tests of each rule of the engine.
ARCHITECTURE = Path("docs", "internals", "architecture.md")

# The steps for a file. The first pattern that matches counts. Any other file gets the tests that
# cover it, from the first of `make test`, the release check and the explorations that has any.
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
    "java/spring/*": ("spring starter",),
    "java/tck/*": ("reactive streams tck",),
    "testing/agents/*[Ll]istener*": ("each way of listening",),
    "testing/agents/*[Mm]ember*": ("make demo",),
    "testing/agents/*load*": ("make demo",),
    "testing/agents/*": ("each ending of work",),
    "testing/bench/*.rs": ("allocations",),
    "testing/bench/*": (),  # the other benchmarks have no tests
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

# For a file of the engine that has no row in the architecture.
_WHOLE_ENGINE = ("engine", "simulator")
# Without optimisation, the engine compiles several times faster, which outweighs a few slow tests.
_QUICK_TEST = f"cargo test --locked --no-fail-fast --profile quick {bindings.TESTED}"
_TEST_MODULE = re.compile(r"(?:proto|sim)/tests/((?:engine|world)/\w+)\.rs")


def steps_for(tree: Path, steps: Sequence[Step], files: Sequence[str]) -> list[Step]:
    """Return the steps that check an edit of these files, without their builds."""
    modules: set[str] = set()
    closest: dict[str, list[str]] = {}
    for file in files:
        modules |= named_tests(tree, file)
        if module := _own_tests(tree, file):
            modules.add(module)
        elif not file.endswith(".md"):
            for name in closest_steps(tree, steps, file):
                closest.setdefault(name, []).append(file)
    if closest.keys() >= set(_WHOLE_ENGINE):
        modules.clear()
    linters = [step for step in steps if step.part == EACH_PUSH and _lints(step, files)]
    # Without its part, a slow step uses the builds of `make test`.
    tests = [
        _narrowed(tree, replace(step, part=EACH_PUSH), closest[step.name])
        for step in steps
        if step.name in closest
    ]
    return [*linters, *tests, *_in_virtual_time(modules)]


def closest_steps(tree: Path, steps: Sequence[Step], file: str) -> Sequence[str]:
    """Return the names of the steps that test a file."""
    if file.startswith("proto/src/") and not named_tests(tree, file):
        return ("proto", *_WHOLE_ENGINE)
    for pattern, names in CLOSEST.items():
        if choice.matches(file, [pattern]):
            return names
    tests = [step for step in steps if step.room != "lint" and _covers_by_name(step, file)]
    quick = [step for step in tests if not step.is_slow]
    release = [step for step in tests if step.tier is Tier.RELEASE]
    return [step.name for step in quick or release or tests]


def _covers_by_name(step: Step, file: str) -> bool:
    """Return whether a step covers a file by its directory or name, and not just by its suffix."""
    return choice.matches(file, (it for it in step.covers if not it.startswith("*")))


def named_tests(tree: Path, file: str) -> set[str]:
    """Return the test modules that the architecture names for a file, such as `world/cluster`."""
    if not file.startswith("proto/src/"):
        return set()
    found = set()
    for row in (tree / ARCHITECTURE).read_text(encoding="utf-8").splitlines():
        if row.startswith("|"):
            *_, sources, tests, _ = ["", *row.split("|")]
            paths = tuple(f"proto/src/{path}" for path in re.findall(r"`(.+?)`", sources))
            if file.startswith(paths):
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
