"""The steps that build, in two lanes: what users install, and what the tests of the engine need."""

from __future__ import annotations

from dataclasses import replace

from testrun.counts import plain
from testrun.model import MINUTE, Step, java

# These two packages link against an interpreter that loads them, so only maturin and napi build
# them; clippy and rustdoc still see them.
NOT_LINKED = ("--exclude", "seafoam-py", "--exclude", "seafoam-node")
# Their doors for benchmarks are linted too.
DOORS = ("--features", "seafoam-py/bench,seafoam-node/bench,seafoam-ffi/bench,seafoam/tracing")

# Of all packages at once: cargo finds one set of features, and compiles the engine once.
CARGO_TEST = (
    *("cargo", "test", "--locked", "--no-fail-fast", "--workspace", *NOT_LINKED),
    *("--features", "seafoam/tracing"),
)

# What users install is compiled with all optimisations, which keeps one core busy for most of the
# time; what the tests of the engine need keeps both. Each lane compiles one engine for all of its
# steps.
_RELEASED = (
    Step(
        "library for C",
        "builds",
        ("cargo", "build", "--locked", "--release", "-p", "seafoam-ffi"),
        reads=None,
        timeout_s=10 * MINUTE,
    ),
    Step("jar for java", "builds", ("make", "-C", "java", "jar"), reads=None, needs=(java(),)),
    Step(
        "python module",
        "builds",
        ("maturin", "develop", "--release", "--locked", "-m", "py/Cargo.toml"),
        reads=None,
        timeout_s=8 * MINUTE,
    ),
    Step(
        "node addon",
        "builds",
        ("npm", "--prefix", "node", "run", "build"),
        reads=None,
        timeout_s=8 * MINUTE,
    ),
    Step(
        "programs in rust",
        "builds",
        ("make", "--no-print-directory", "-C", "examples", "programs-rust"),
        reads=None,
        timeout_s=8 * MINUTE,
    ),
    Step(
        "library of the released versions",
        "builds",
        ("python3", "testing/compat/releases.py"),
        reads=None,
        timeout_s=8 * MINUTE,
    ),
)

_TESTED = (
    Step(
        "engine without runtime",
        "builds",
        ("cargo", "check", "--locked", "-p", "seafoam", "--no-default-features"),
        reads=None,
        timeout_s=5 * MINUTE,
    ),
    Step(
        "engine trees",
        "builds",
        ("python3", "tools/checks/engine_tree.py"),
        reads=plain,
        timeout_s=1 * MINUTE,
    ),
    Step(
        "clippy",
        "builds",
        (
            *("cargo", "clippy", "--locked", "--workspace", "--all-targets", *DOORS),
            *("--", "-D", "warnings"),
        ),
        reads=None,
        timeout_s=8 * MINUTE,
    ),
    Step(
        "tests of the engine",
        "builds",
        (*CARGO_TEST, "--no-run", "--lib", "--tests"),
        reads=None,
        timeout_s=10 * MINUTE,
    ),
)

BUILDS = (
    Step(
        "setup",
        "builds",
        ("make", "--no-print-directory", "setup"),
        reads=None,
        timeout_s=10 * MINUTE,
        always=True,
    ),
    *(replace(step, lane="for users") for step in _RELEASED),
    *(replace(step, lane="for tests") for step in _TESTED),
)
