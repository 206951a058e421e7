"""The steps of the test run, in order. Adding a check means adding an entry here and nowhere else.

Order matters: what takes longest to fail comes after what fails fast, and what uses a build comes
after it.
"""

from __future__ import annotations

from dataclasses import replace

from testrun.builds import BUILDS, CARGO_TEST
from testrun.counts import cargo, go, junit, node, plain, pytest
from testrun.model import MINUTE, Need, Step, go_since, java, tool

# What each room may use on a machine with two cores, from a clean clone. The report prints use
# against it.
BUDGET_MINUTES = {
    "builds": 8.0,
    "lint": 1.0,
    "unit": 2.5,
    "bindings": 5.0,
    "simulator": 1.5,
    "network": 3.0,
    "users": 4.0,
}

_PAGE = "core/src/admin/page"
# For what takes a minute or two, and several times as long on a busy machine.
_BUSY_S = 10 * MINUTE
# The race detector and cgo need a C compiler too.
_GO_NEEDS = (go_since(23), tool("gcc"))
# Maven fetches JUnit and the formatter.
_JAVA_NEEDS = (java(), tool("mvn"))


def _tests(*names: str) -> list[str]:
    """Pick integration tests; cargo cannot leave any out."""
    return [word for name in names for word in ("--test", name)]


def _python(name: str, *paths: str) -> Step:
    """Strict types over one tree of Python."""
    return Step(
        f"types of {name}",
        "lint",
        ("mypy", "--strict", *paths),
        reads=None,
    )


def _three_nodes(language: str, needs: tuple[Need, ...] = ()) -> Step:
    """Run the same small program in one language: three nodes meet, and one leaves."""
    return Step(
        f"three_nodes {language}",
        "network",
        ("make", "-C", "examples", f"three_nodes-{language}"),
        reads=None,
        needs=needs,
    )


_LINT = (
    Step("tools", "lint", ("pytest", "tools/tests"), reads=pytest),
    Step("tidy", "lint", ("python3", "tools/tidy.py"), reads=None),
    Step("rust format", "lint", ("cargo", "fmt", "--all", "--check"), reads=None),
    Step("ruff", "lint", ("ruff", "check", "."), reads=None),
    Step("python format", "lint", ("ruff", "format", "--check", "."), reads=None),
    Step(
        "documentation",
        "lint",
        ("python3", "tools/checks/docs.py"),
        reads=plain,
    ),
    Step(
        "documentation of c and c++",
        "lint",
        ("python3", "tools/checks/c_docs.py"),
        reads=plain,
    ),
    Step(
        "c format",
        "lint",
        ("python3", "tools/checks/c_format.py"),
        reads=plain,
    ),
    _python("tools", "tools"),
    _python("python package", "py/python"),
    _python("python tests", "py/tests"),
    _python("python frameworks", "py/frameworks"),
    _python("python bench", "py/bench"),
    _python("python examples", "examples/python"),
    _python("mixed example", "examples/mixed"),
    _python("lab", "testing/lab"),
    _python("fenced examples", "examples/fenced/run_job.py", "examples/fenced/run_crawler.py"),
    _python("compatibility", "testing/compat"),
    _python("tests of the command", "cli/tests"),
    _python("c++ generators", "ffi-c/cpp"),
    _python("c generators", "ffi-c"),
    _python("java generator", "java"),
    Step(
        "generated java is current", "lint", ("python3", "java/generate.py", "--check"), reads=None
    ),
    Step("java style", "lint", ("make", "-C", "java", "lint"), reads=None, needs=_JAVA_NEEDS),
    _python("packaging", "tools/packaging"),
    Step(
        "stubs match module",
        "lint",
        ("python3", "-m", "mypy.stubtest", "seafoam._native"),
        reads=None,
    ),
    Step(
        "types of node",
        "lint",
        ("npm", "--prefix", "node", "run", "typecheck"),
        reads=None,
    ),
    Step(
        "node style",
        "lint",
        ("npm", "--prefix", "node", "run", "lint"),
        reads=None,
    ),
    Step(
        "types of the page's mock",
        "lint",
        ("mypy", "--strict", f"{_PAGE}/test"),
        reads=None,
        env={"MYPYPATH": f"{_PAGE}/test"},
    ),
    Step(
        "types of page",
        "lint",
        ("npm", "--prefix", _PAGE, "run", "typecheck"),
        reads=None,
    ),
    Step(
        "page style",
        "lint",
        ("npm", "--prefix", _PAGE, "run", "lint"),
        reads=None,
    ),
    Step(
        "hosted workflows",
        "lint",
        ("go", "run", "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12"),
        reads=None,
        needs=(go_since(25),),
        env={"GOTOOLCHAIN": "local"},
    ),
    Step(
        "generated files are current",
        "lint",
        (*CARGO_TEST, *_tests("header", "manifest")),
        reads=cargo,
    ),
)

_UNIT = (
    Step(
        "engine",
        "unit",
        (*CARGO_TEST, "--lib", "--bin", "seafoam", *_tests("engine", "environment", "parity")),
        reads=cargo,
    ),
    Step(
        "fuzz",
        "unit",
        (*CARGO_TEST, *_tests("corpus")),
        reads=cargo,
    ),
    Step(
        "allocations",
        "unit",
        (*CARGO_TEST, *_tests("allocations", "running")),
        reads=cargo,
        timeout_s=_BUSY_S,
    ),
    Step(
        "models",
        "unit",
        (*CARGO_TEST, *_tests("claims", "rules", "will", "work")),
        reads=cargo,
        timeout_s=5 * MINUTE,
    ),
    Step(
        "doc examples",
        "unit",
        (*CARGO_TEST, "--doc"),
        reads=cargo,
    ),
    Step(
        "page",
        "unit",
        ("npm", "--prefix", _PAGE, "test"),
        reads=node,
    ),
    Step(
        "docs of engine and C library",
        "unit",
        ("cargo", "doc", "--locked", "--no-deps", "-p", "seafoam", "-p", "seafoam-ffi"),
        reads=None,
        env={"RUSTDOCFLAGS": "-D warnings"},
    ),
)

_BOUND = (
    Step(
        "checker of the mixed example",
        "bindings",
        ("pytest", "examples/mixed"),
        reads=pytest,
    ),
    Step(
        "checker of the lab",
        "bindings",
        ("pytest", "testing/lab"),
        reads=pytest,
    ),
    Step(
        "c",
        "bindings",
        ("make", "-j2", "-C", "ffi-c/tests", "check"),
        reads=plain,
    ),
    Step(
        "header with gcc",
        "bindings",
        ("python3", "tools/checks/headers.py", "gcc", "g++"),
        reads=plain,
        needs=(tool("gcc"), tool("g++")),
    ),
    Step(
        "header with clang",
        "bindings",
        ("python3", "tools/checks/headers.py", "clang", "clang++"),
        reads=plain,
        needs=(tool("clang"), tool("clang++")),
    ),
    Step(
        "c under valgrind",
        "bindings",
        ("make", "-C", "ffi-c/tests", "valgrind"),
        reads=None,
        needs=(tool("valgrind"),),
        nightly=True,
    ),
    Step(
        "c with sanitizers",
        "bindings",
        ("make", "-j2", "-C", "ffi-c/tests", "sanitize"),
        reads=plain,
        needs=(tool("gcc"),),
    ),
    Step(
        "interface of c",
        "bindings",
        ("make", "-C", "ffi-c/tests", "abi"),
        reads=plain,
        needs=(tool("abidw"), tool("gcc")),
    ),
    Step(
        "c example under valgrind",
        "bindings",
        ("make", "-C", "examples/c", "valgrind"),
        reads=None,
        needs=(tool("valgrind"),),
        nightly=True,
    ),
    Step(
        "event loops in c",
        "bindings",
        ("make", "--no-print-directory", "-C", "examples/c", "loops"),
        reads=plain,
    ),
    Step(
        "c++",
        "bindings",
        ("make", "-j2", "-C", "ffi-c/cpp", "check"),
        reads=plain,
        needs=(tool("g++"),),
    ),
    Step(
        "c++ under valgrind",
        "bindings",
        ("make", "-j2", "-C", "ffi-c/cpp", "valgrind"),
        reads=plain,
        needs=(tool("g++"), tool("valgrind")),
        nightly=True,
    ),
    Step(
        "c++ with sanitizers",
        "bindings",
        ("make", "-j2", "-C", "ffi-c/cpp", "sanitize"),
        reads=plain,
        needs=(tool("g++"),),
    ),
    Step(
        "installed for c and c++",
        "bindings",
        ("tools/packaging/c/check.sh",),
        reads=plain,
        needs=(tool("g++"), tool("cmake"), tool("pkg-config")),
    ),
    Step(
        "python",
        "bindings",
        # Most of these tests wait.
        ("pytest", "-n", "4", "--dist", "loadfile", "py/tests"),
        reads=pytest,
        timeout_s=_BUSY_S,
    ),
    Step(
        "python frameworks",
        "bindings",
        ("pytest", "-n", "3", "--dist", "loadfile", "py/frameworks"),
        reads=pytest,
        timeout_s=_BUSY_S,
    ),
    Step(
        "node",
        "bindings",
        ("npm", "--prefix", "node", "test"),
        reads=node,
        timeout_s=_BUSY_S,
    ),
    Step(
        "node with bundlers, npm, jest and pm2",
        "bindings",
        ("npm", "--prefix", "node", "run", "test:nightly"),
        reads=node,
        timeout_s=_BUSY_S,
        nightly=True,
    ),
    Step(
        "go",
        "bindings",
        ("make", "--no-print-directory", "-C", "go", "check"),
        reads=go,
        needs=_GO_NEEDS,
    ),
    Step("java", "bindings", ("make", "-C", "java", "check"), reads=junit, needs=_JAVA_NEEDS),
)

# Half of this room's time is waiting: for timers, for silence, for a process that ends. The hosts'
# tests wait most, and run beside what compiles and what valgrind slows down.
_HOSTS = ("python", "python frameworks", "node", "go", "java")
_BINDINGS = tuple(
    replace(step, lane="hosts" if step.name in _HOSTS else "c and c++") for step in _BOUND
)

_SIMULATOR = (
    Step(
        "cluster in virtual time",
        "simulator",
        (*CARGO_TEST, *_tests("world")),
        reads=cargo,
        timeout_s=_BUSY_S,
    ),
)

_ON_SOCKETS = (
    Step(
        "engine on sockets",
        "network",
        (*CARGO_TEST, *_tests("net*", "last_will"), "--", "--test-threads=8"),
        reads=cargo,
        timeout_s=_BUSY_S,
    ),
    Step(
        "operating system",
        "network",
        (
            *CARGO_TEST,
            *_tests("forked_child", "functions", "refused_threads"),
            "--",
            "--test-threads=1",
        ),
        reads=cargo,
    ),
    Step(
        "command",
        "network",
        ("pytest", "cli/tests"),
        reads=pytest,
        timeout_s=_BUSY_S,
    ),
    Step(
        "command with nodes of its tests",
        "network",
        (*CARGO_TEST, *_tests("groups", "play")),
        reads=cargo,
    ),
    Step(
        "page of running programs",
        "network",
        ("npm", "--prefix", _PAGE, "run", "test:programs"),
        reads=node,
    ),
    Step(
        "page behind proxies and in many tabs",
        "network",
        ("npm", "--prefix", _PAGE, "run", "test:slow"),
        reads=node,
        nightly=True,
    ),
    Step(
        "mixed languages",
        "network",
        ("make", "--no-print-directory", "demo"),
        reads=None,
    ),
    Step(
        "programs of the readme",
        "network",
        ("make", "-C", "examples", "hello"),
        reads=None,
    ),
    Step(
        "programs of the pages",
        "network",
        ("python3", "tools/checks/programs.py"),
        reads=plain,
    ),
    Step(
        "work is shared",
        "network",
        ("make", "-C", "examples", "sharing"),
        reads=None,
    ),
    Step(
        "a database fences a leader",
        "network",
        ("make", "--no-print-directory", "-C", "examples/fenced", "check-job"),
        reads=plain,
        timeout_s=3 * MINUTE,
    ),
    Step(
        "a database fences crawlers",
        "network",
        ("make", "--no-print-directory", "-C", "examples/fenced", "check-crawler"),
        reads=plain,
        timeout_s=5 * MINUTE,
    ),
    _three_nodes("rust"),
    _three_nodes("c"),
    _three_nodes("cpp"),
    _three_nodes("python"),
    _three_nodes("node"),
    _three_nodes("go", needs=_GO_NEEDS),
    _three_nodes("java", needs=(java(),)),
)

# What users have, and what they do first.
_AS_USERS = (
    Step(
        "released versions",
        "users",
        ("pytest", "testing/compat", "-m", "not whole"),
        reads=pytest,
        needs=(tool("gcc"), tool("abidiff")),
    ),
    Step(
        "packages of all platforms",
        "users",
        ("pytest", "tools/packaging"),
        reads=pytest,
        timeout_s=_BUSY_S,
        needs=(tool("cmake"), tool("pkg-config")),
        nightly=True,
    ),
    Step(
        "go module, built twice",
        "users",
        ("pytest", "tools/packaging/go/tests/nightly.py"),
        reads=pytest,
        timeout_s=4 * _BUSY_S,
        needs=_GO_NEEDS,
        nightly=True,
    ),
    Step(
        "java from maven, gradle and kotlin",
        "users",
        ("python3", "tools/packaging/java/consumers.py"),
        reads=plain,
        timeout_s=_BUSY_S,
        needs=_JAVA_NEEDS,
        nightly=True,
    ),
    Step(
        "packages from a fresh clone",
        "users",
        ("tools/checks/fresh_clone.sh",),
        reads=plain,
        timeout_s=2 * _BUSY_S,  # it compiles the engine twice, beside the tests on sockets
        nightly=True,
    ),
)

# The first of these wait, and the others compile.
_NETWORK = tuple(replace(step, lane="sockets") for step in _ON_SOCKETS)
_USERS = tuple(replace(step, lane="packages") for step in _AS_USERS)

STEPS: tuple[Step, ...] = (*BUILDS, *_LINT, *_UNIT, *_BINDINGS, *_SIMULATOR, *_NETWORK, *_USERS)
