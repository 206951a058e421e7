"""The steps of the test run. A new check is one more entry here.

Four lanes run side by side, so that tests which wait overlap with the compilers. Steps that would
disturb each other share a lane: those that lock cargo's folder for debug builds, and those that use
the default ports.

The slow steps are grouped into parts, which have lanes too. `make release-check` runs `make test`
and then `_RELEASE`, which together should take at most two hours on two cores. It has each kind of
evidence once, with fixed seeds. Repetitions with new seeds, other versions and short leases belong
to `_NIGHTLY` and `_WEEKLY`, which gate nothing.
"""

import shlex
from collections.abc import Callable
from dataclasses import replace

import bindings

from testrun.counts import Counts, Reader, cargo, go, junit, node, plain, pytest
from testrun.model import (
    COMPUTING,
    LINUX,
    MINUTE,
    ON_DEMAND,
    QUIET,
    ROOT,
    Need,
    Step,
    Tier,
    go_since,
    java,
    rust_target,
    tool,
)

# The sources of each product, with those of the products that it contains.
_ENGINE = ("proto/src/*",)
_SIMULATOR = (*_ENGINE, "sim/*")
_RUNTIME = (*_ENGINE, "core/src/*", "core/os/src/*", "core/stores/src/*")
_COMMAND = (*_RUNTIME, "cli/*", "sim/src/*")
_STORIES = ("testing/scenarios/*", "include/*")
_C = (*_RUNTIME, *_STORIES, "ffi-c/*")
_PYTHON = (*_COMMAND, *_STORIES, "py/*", "examples/python/*")
_NODE = (*_COMMAND, *_STORIES, "node/*", "examples/node/*", "tools/packaging/builder/platforms.py")
_C_LIBRARY = (*_RUNTIME, "ffi-c/src/*", "ffi-c/generator/*", "ffi-c/build.rs", "ffi-c/flat.h")
_GO = (*_C_LIBRARY, *_STORIES, "go/*", "examples/go/*", "testing/agents/go/*")
_JAVA = (
    *(*_C_LIBRARY, *_STORIES, "tools/generate.py", "tools/codegen/*"),
    *("java/*", "examples/java/*", "testing/agents/java/*"),
)
_EXAMPLES = (*_C, *_PYTHON, *_NODE, *_GO, *_JAVA, "examples/*", "testing/lab/*")
_AGENTS = (*_EXAMPLES, "testing/agents/*")
_PACKAGES = (*_EXAMPLES, "tools/packaging/*", "distribution.ini", "deny.toml", "README.md")
_GATE = (*_RUNTIME, "testing/bench/*")
_TOOLS = ("tools/*", "examples/*", ".github/*", "distribution.ini", "sim/src/command/*")
_MANUAL = ("*/README.md", "docs/guide/*", "docs/reference/*")
_PAGES = ("README.md", "docs/*", "*.md")
_PAGE = "core/src/admin/page"
_PAGE_FILES = (f"{_PAGE}/*", "cli/src/play/page/*", "node/*.json")
_RUST = ("*.rs",)

# A change of these files keeps the pass of a test that does not cover them.
_NOTES = (
    *("README.md", "CHANGELOG.md", "CONTRIBUTING.md", ".github/*"),
    *("docs/status.md", "docs/internals/*", "docs/charts/*"),
    # The definition of a step is part of its pass anyway.
    "tools/testrun/steps.py",
)
_SUITES = (
    *("proto/tests/*", "sim/tests/*", "core/tests/net/*", "cli/tests/test_*.py"),
    *("py/tests/test_*.py", "node/test/*.test.mjs", "go/*_test.go", "java/*src/test/*"),
    *("testing/compat/*", "testing/*/test_*.py", "tools/tests/*"),
    # No other suite imports from these. The manifests of the crates stay inputs of every build.
    *("testing/calls/*", "testing/deployment/*", "testing/hosts/*", "testing/migrations/*"),
    *("testing/pods/*", "testing/versions/*", "testing/model/*.rs"),
    *("testing/bench/*.rs", "testing/bench/*.py", "testing/bench/*.md", "testing/bench/gate.json"),
    *("tools/packaging/tests/*", "tools/packaging/trial/*", "tools/packaging/builder/*"),
)
# A step of `make test` that reads the sources of a binding must cover them.
_OF_THE_BINDINGS = (
    *("py/python/*", "py/src/*", "node/lib/*", "node/src/*", "node/types/*"),
    *("go/*.go", "java/src/*", "ffi-c/src/*", "include/*.hpp"),
)
# The simulator and the models depend on no other crate of the workspace than the engine.
_ABOVE_THE_ENGINE = (
    *("core/src/*", "core/os/src/*", "core/stores/src/*", "core/tests/*", "cli/src/*"),
    *("cli/tests/*", "ffi-c/src/*", "include/*", "py/python/*", "py/src/*", "node/lib/*"),
    *("node/src/*", "go/*", "java/*", "testing/agents/*", "testing/lab/*", "docs/*"),
)

# The reasons for which a release can do without a test, as globs. Any other skip fails its check.
EXPECTED_SKIPS = (
    # Another step or an exploration runs these.
    *("slow; *SLOW_TESTS=1*", "needs SLOW_TESTS=1", "long"),
    *("runs only with real nodes", "runs only with the mock endpoint, *"),
    "SEAFOAM_WHEEL is not set; *",
    "the program fork cannot run under this memory checker",
    # These are no checks.
    *("other tests run it as *", "another test runs it as *", "measures: *"),
)

_SETUP = ("setup",)
_BINDINGS = (*_SETUP, "bindings")
_COMPILED = (*_BINDINGS, "tests of the engine")
_WITH_JAR = (*_BINDINGS, "jar for java")

_GCC, _GXX, _VALGRIND = tool("gcc"), tool("g++"), tool("valgrind")
_GO_TOOL = go_since(27)
_GO_NEEDS = (_GO_TOOL, _GCC)  # cgo and the race detector need a C compiler
_JAVA_NEEDS = (java(), tool("mvn"))  # Maven fetches JUnit and the formatter
_INSTALL_NEEDS = (_GXX, tool("cmake"), tool("pkg-config"))

_TEST = "cargo test --locked --no-fail-fast"
# All steps name the same packages and features, so cargo compiles the engine once.
_CARGO_TEST = f"{_TEST} {bindings.TESTED}"
# Keeps a step from calling cargo for what earlier steps have built.
_BUILT = {"BUILT": "1"}


def _make(folder: str, target: str) -> str:
    return f"make --no-print-directory -C {folder} {target}"


def _rust(name: str, room: str, words: str, covers: tuple[str, ...]) -> Step:
    return Step(
        name, room, f"{_CARGO_TEST} {words}", cargo, covers, _COMPILED, env=bindings.LINTING
    )


def _lint(name: str, line: str, *covers: str, after: tuple[str, ...] = _SETUP) -> Step:
    return Step(name, "lint", line, None, covers, after)


def _check(name: str, script: str, *covers: str) -> Step:
    return Step(name, "lint", f"python3 tools/checks/{script}", plain, covers, _SETUP)


def _types(*paths: str) -> Step:
    """Check one tree of Python. A single run cannot, because module names repeat between trees."""
    return _lint(f"types of {paths[0]}", f"mypy --strict {' '.join(paths)}", "*.py", "*.pyi")


def _example(name: str, target: str, needs: tuple[Need, ...] = ()) -> Step:
    return Step(name, "network", _make("examples", target), None, _EXAMPLES, _WITH_JAR, needs=needs)


def _page_example(name: str, test: str) -> Step:
    command = f"pytest examples/mixed/test_pages.py -k test_{test}"
    return Step(name, "network", command, pytest, _PACKAGES, _BINDINGS, needs=(tool("pkg-config"),))


def _as_on_macos(name: str, step: Step) -> Step:
    command = f"python3 tools/checks/apple_rules.py {step.command}"
    covers, needs = (*step.covers, "tools/checks/apple_rules.*"), (LINUX, *step.needs)
    return replace(step, name=f"{name} as on macOS", command=command, covers=covers, needs=needs)


def _c(name: str, command: str, *needs: Need) -> Step:
    return Step(name, "bindings", command, plain, (*_C, "examples/c/*"), _BINDINGS, needs=needs)


def _ciphers(name: str, triple: str, emulator: str) -> Step:
    """Run the tests of the ciphers on an emulated processor, which selects other instructions."""
    target = f"CARGO_TARGET_{triple.upper().replace('-', '_')}"
    # The emulator cannot follow a test into a new process.
    env = {f"{target}_RUNNER": emulator, "TEST_HAS_OWN_PROCESS": "1"}
    # These tests take far longer to optimise than to run.
    command = "cargo test --locked --profile quick -p seafoam -p seafoam-proto"
    needs: tuple[Need, ...] = (tool(emulator.split()[0]), rust_target(triple))
    if triple.endswith("musl"):
        env[f"{target}_LINKER"] = "rust-lld"
        # With clang, the C code of ring needs no headers of the target.
        env |= {f"CC_{triple}": "clang-22", f"AR_{triple}": "ar"}
        needs += (tool("clang-22"),)
        command += f" --target {triple}"
    command += " --lib --test net cipher"
    covers = (*_RUNTIME, "core/*")
    return Step(f"ciphers on {name}", "unit", command, cargo, covers, _SETUP, needs=needs, env=env)


def _rig(name: str, options: str, after: tuple[str, ...] = _BINDINGS) -> Step:
    # In one directory, a later step would replace the logs of a failure.
    output = f"build/rig/{name.replace(' ', '-')}"
    command = f"python3 testing/lab/production.py {options} --output {output}"
    covers = (*_RUNTIME, "py/*", "testing/lab/*")
    return Step(name, "network", command, plain, covers, after, needs=(ROOT,))


def _map_rig(name: str, options: str) -> Step:
    step = _rig(name, f"--map --deciders postgres pgbouncer voters {options}")
    return replace(step, needs=(ROOT, _GO_TOOL))


def _histories(name: str, seeds: str) -> Step:
    command, covers = (
        _make("testing/histories", f"SEEDS={seeds}"),
        (*_SIMULATOR, "testing/histories/*"),
    )
    step = Step(name, "unit", command, plain, covers, _COMPILED, needs=(_GO_TOOL,))
    return replace(step, ignores=_ABOVE_THE_ENGINE)


def _deployment(subject: str, *programs: str) -> Step:
    command = f"pytest testing/deployment/test_{subject}.py"
    covers = (*_PYTHON, "examples/*", "testing/deployment/*", *_MANUAL)
    after, needs = (*_BINDINGS, *_PROGRAM), (ROOT, *map(tool, programs))
    return Step(f"{subject} of the guide", "network", command, pytest, covers, after, needs=needs)


def _pods(name: str, **env: str) -> Step:
    covers = (*_PYTHON, *_MANUAL, "examples/*", "testing/pods/*")
    after, needs = (*_BINDINGS, *_PROGRAM), (ROOT, *map(tool, ("buildah", "bwrap", "micromamba")))
    return Step(name, "users", "pytest testing/pods", pytest, covers, after, needs=needs, env=env)


def _lane(name: str, *steps: Step) -> list[Step]:
    return [replace(step, lane=name) for step in steps]


def _on_linux(*steps: Step) -> list[Step]:
    """Skip steps elsewhere: they use /proc, GNU tools, or loopback addresses beyond 127.0.0.1."""
    return [replace(step, needs=(LINUX, *step.needs)) for step in steps]


_BUILDS = (
    Step("bindings", "builds", "python3 tools/bindings.py", env={"BUILT": "0"}),
    Step("tests of the engine", "builds", f"{_CARGO_TEST} --no-run --test *", env=bindings.LINTING),
)
_JAR = Step(
    "jar for java", "builds", _make("java", "jar"), after=_BINDINGS, needs=(java(),), env=_BUILT
)

# What `make test` compiles. The parts `rust` and `gate` lint the rest.
_COMPILERS = (
    f"cargo build --locked {bindings.FOR_TESTS} --test * "
    + " ".join(f"--example {it.stem}" for it in sorted(bindings.TREE.glob("sim/examples/*.rs"))),
    f"{_CARGO_TEST} --lib --no-run",
)

# These use what the earlier steps of their lane have compiled.
_RUST_LINT = (
    Step("engine trees", "builds", "python3 tools/checks/engine_tree.py", plain),
    replace(_check("clippy", f"clippy.py {shlex.join(_COMPILERS)}", *_RUST), env=bindings.LINTING),
)

# Each of these checks the engine again, with other features.
_OTHER_FEATURES = (
    Step(
        "engine without runtime",
        "builds",
        "cargo check --locked -p seafoam --no-default-features",
        covers=_RUNTIME,
    ),
    replace(
        _lint("rustdoc", "cargo doc --locked --no-deps -p seafoam -p seafoam-ffi", *_RUST),
        env={"RUSTDOCFLAGS": "-D warnings"},
    ),
)

_RIVALS = "testing/bench/rivals"
_WIDE = "testing/bench/wide"
_REQUESTS = "testing/bench/requests"
_LINT = (
    _lint("tidy", "python3 tools/tidy.py", "*"),
    _lint("rust format", "cargo fmt --all --check", *_RUST),
    _lint("ruff", "ruff check .", "*.py", "*.pyi"),
    _lint("python format", "ruff format --check .", "*.py", "*.pyi"),
    _check("documentation", "docs.py", "*", *_PAGES),
    _check("documentation of c and c++", "c_docs.py", "include/*", *_PAGES),
    _check("import cycles", "imports.py", "core/src/*"),
    _check("layers of the engine", "layers.py", "proto/src/*"),
    _check("c format", "c_format.py", "*.c", "*.h", "*.cpp", "*.hpp"),
    _types("tools", "--exclude", "^tools/(packaging|tests)/"),
    _types("tools/packaging", "--exclude", "/tests/"),
    # The second directory checks the types that applications get.
    _types("py/python", "py/tests/types"),
    *map(_types, ("py/bench", "py/frameworks/apps", "ffi-c/abi")),
    *map(_types, ("examples/python", "examples/sessions", "examples/tutorial")),
    _types("examples/mixed", "--exclude", "/test_"),
    _types("examples/fenced/run_job.py", "examples/fenced/run_crawler.py"),
    _types("testing/lab", "--exclude", "/tests/"),
    _types("testing/lab/demo.py", "--platform=darwin", "--cache-dir=.mypy_cache/darwin"),
    replace(
        _types("testing/agents/python", "--exclude", "/(hold|listener|nested)"),
        env={"MYPYPATH": "testing/agents/python"},
    ),
    _types("testing/compat", "--exclude", "/(test_|conftest)"),
    _types("testing/bench/delivery"),
    replace(_types("testing/calls", "--exclude", "/tests/"), env={"MYPYPATH": "testing/calls"}),
    replace(
        _types("testing/hosts", "--exclude", "/(test_|tracing/)"), env={"MYPYPATH": "testing/hosts"}
    ),
    replace(
        _types("testing/pods", "--exclude", "/test_"),
        env={"MYPYPATH": "testing/pods"},
    ),
    replace(_types(_RIVALS), env={"MYPYPATH": _RIVALS}),
    replace(_lint("benchmark style", _make(_RIVALS, "lint"), f"{_RIVALS}/*"), needs=_GO_NEEDS),
    replace(_types(_WIDE), env={"MYPYPATH": f"{_WIDE}:{_WIDE}/workers:{_RIVALS}"}),
    replace(
        _lint("style of the wide benchmark", _make(_WIDE, "lint"), f"{_WIDE}/*"), needs=_GO_NEEDS
    ),
    replace(_types(_REQUESTS), env={"MYPYPATH": _REQUESTS}),
    replace(
        _lint("style of the requests' benchmark", _make(_REQUESTS, "lint"), f"{_REQUESTS}/*"),
        needs=_GO_NEEDS,
    ),
    _lint("generated sources", "python3 tools/generate.py --check", "*"),
    replace(_lint("java style", "make -C java lint", "*.java"), needs=_JAVA_NEEDS),
    _lint("types of node", "npm --prefix node run typecheck", "node/*", "examples/node/*"),
    _lint("node style", "npm --prefix node run lint", "node/*"),
    _lint(
        "style of the calls",
        "sh -c 'cd testing/calls && ../../node/node_modules/.bin/biome ci --error-on-warnings .'",
        "testing/calls/*",
    ),
    _lint("types of the page", f"npm --prefix {_PAGE} run typecheck", *_PAGE_FILES),
    _lint("page style", f"npm --prefix {_PAGE} run lint", *_PAGE_FILES),
    replace(
        _lint(
            "workflows", "go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12", ".github/*"
        ),
        needs=(_GO_TOOL,),
        env={"GOTOOLCHAIN": "local"},
    ),
)

_WITHOUT_BUILDS = (
    Step("tools", "unit", "pytest tools/tests", pytest, _TOOLS, _SETUP),
    Step("lab", "unit", "pytest testing/lab", pytest, ("testing/lab/*",), _SETUP),
    Step(
        "history of pods",
        "unit",
        "pytest testing/pods/test_history.py",
        pytest,
        ("testing/pods/*", "testing/lab/harness/*", "py/python/*", "py/src/*"),
        _BINDINGS,
    ),
    Step("page", "unit", f"npm --prefix {_PAGE} test", node, _PAGE_FILES, _SETUP),
)

_C_AND_CPP = (
    _c("header with gcc", "python3 tools/checks/headers.py gcc g++", _GCC, _GXX),
    _c(
        "header with clang",
        "python3 tools/checks/headers.py clang-22 clang++-22",
        tool("clang-22"),
        tool("clang++-22"),
    ),
    replace(
        _c("interface of c", _make("ffi-c/tests", "abi"), tool("abidw"), _GCC),
        covers=(*_C, "testing/compat/releases.py"),
    ),
    _c("event loops in c", _make("examples/c", "loops")),
    _c("c++", _make("ffi-c/cpp", "-j2 check"), _GXX),
    _c("c", _make("ffi-c/tests", "-j2 check")),
)

_IN_VIRTUAL_TIME = (
    _rust("generated files", "lint", "--test header --test manifest", (*_C, *_PAGES, "core/*")),
    _rust("engine", "unit", "--test engine --test parity", (*_C, "proto/*")),
    *_on_linux(
        _rust("libraries", "unit", "--lib", (*_COMMAND, *_C, "proto/*", "core/*", "testing/fuzz/*"))
    ),
    _rust("fuzz", "unit", "--test corpus", (*_ENGINE, "testing/fuzz/*")),
    _rust("doc examples", "unit", "--doc", (*_RUST, *_PAGES)),
    replace(
        _rust("simulator", "unit", "--test world --test map_copies", _SIMULATOR),
        ignores=_ABOVE_THE_ENGINE,
    ),
    _histories("histories of a map", "0..10"),
    _histories("history of a map with two primaries", "674..675"),
)

_ON_SOCKETS = (
    _rust(
        "engine on sockets",
        "network",
        "--test net --test os -- --test-threads=8 --skip functions::",
        (*_RUNTIME, *_MANUAL, "core/*", "examples/deploy/*", "testing/lab/*"),
    ),
    _rust(
        "operating system",
        "network",
        "--test os -- --test-threads=1 functions::",
        (*_RUNTIME, "core/*"),
    ),
    _rust("command with nodes", "network", "--test command", _COMMAND),
    Step(
        "command",
        "network",
        "pytest -n 4 --dist loadgroup cli/tests --ignore cli/tests/test_kubernetes.py",
        pytest,
        (*_COMMAND, *_MANUAL, "py/python/*", "py/src/*", "testing/lab/*"),
        _COMPILED,
    ),
    Step(
        "page of running programs",
        "network",
        f"npm --prefix {_PAGE} run test:programs",
        node,
        _PYTHON,
        _COMPILED,
    ),
    Step(
        "stored data",
        "network",
        "pytest -n 4 --dist loadgroup testing/compat/test_stored.py",
        pytest,
        (*_PYTHON, *_C, "testing/compat/*", "testing/lab/*"),
        _BINDINGS,
        needs=(_GCC,),
    ),
)

_HOSTS = (
    _lint("stubs", "python3 -m mypy.stubtest seafoam._native", "py/*", after=_BINDINGS),
    Step("python", "bindings", "pytest -n 4 --dist loadfile py/tests", pytest, _PYTHON, _BINDINGS),
    Step(
        "python frameworks",
        "bindings",
        "pytest -n 3 --dist loadfile py/frameworks",
        pytest,
        _PYTHON,
        _BINDINGS,
    ),
    Step(
        "node",
        "bindings",
        "npm --prefix node test",
        node,
        (*_NODE, *_MANUAL),
        _BINDINGS,
    ),
    Step(
        "java",
        "bindings",
        _make("java", "check"),
        junit,
        _JAVA,
        ("jar for java",),
        needs=_JAVA_NEEDS,
    ),
    Step(
        "programs of the pages",
        "network",
        "python3 tools/checks/programs.py",
        plain,
        (*_PACKAGES, *_PAGES),
        _WITH_JAR,
    ),
    Step(
        "launcher",
        "bindings",
        "pytest tools/packaging/tests/test_launcher.py",
        pytest,
        (*_COMMAND, "py/python/*", "py/src/*", "tools/packaging/*"),
        _BINDINGS,
    ),
    Step("go", "bindings", _make("go", "check"), go, _GO, _BINDINGS, needs=_GO_NEEDS),
    Step(
        "each way of listening",
        "network",
        "pytest testing/scenarios/listening",
        pytest,
        _AGENTS,
        _WITH_JAR,
    ),
    Step(
        "each ending of work",
        "network",
        "pytest testing/scenarios/endings",
        pytest,
        _AGENTS,
        _WITH_JAR,
    ),
    Step(
        "careless calls",
        "bindings",
        "pytest -n 4 testing/calls",
        pytest,
        (*_C, *_PYTHON, *_NODE, "testing/calls/*", "testing/lab/*"),
        _BINDINGS,
        needs=(_GCC,),
    ),
    _page_example("one cluster of the README", "readme"),
    Step(
        "first try",
        "network",
        "pytest examples/mixed/test_first_try.py",
        pytest,
        (*_PYTHON, *_NODE, "README.md", "docs/guide/*", "examples/*", "testing/lab/*"),
        _BINDINGS,
    ),
    _as_on_macos("README", _page_example("README", "readme")),
    replace(_page_example("output of the guide", "guide"), covers=(*_PACKAGES, *_MANUAL)),
)

_QUICK = (
    *_lane("c", Step("setup", "builds", "make --no-print-directory setup")),
    *_lane("engine", *_BUILDS),
    *_lane("c", *_LINT, *_on_linux(*_WITHOUT_BUILDS, *_C_AND_CPP)),
    *_lane("engine", *_IN_VIRTUAL_TIME, *_RUST_LINT),
    *_lane("hosts", _JAR, *_on_linux(*_HOSTS)),
    *_lane("hosts", Step("make demo", "network", "make demo", None, _AGENTS, _WITH_JAR)),
    *_lane("sockets", *_on_linux(*_ON_SOCKETS)),
)

_PROGRAM = ("program seafoam",)
_BENCHMARKS = bindings.TESTED.replace(
    "--exclude seafoam-bench", "--test allocations --test running"
)
_WITH_KUBERNETES = ("servers of kubernetes", *_BINDINGS)
_SHORT_LEASE = "--lease 1 --seed {seed}"
_ON_KUBERNETES = f"{_SHORT_LEASE} --deciders kubernetes"
# Those of the parts `seeds` and `new-seeds`. Other steps run `matrix` and `maps`.
SCENARIOS = (
    *("swarm", "programs", "leaders", "workers", "functions", "claims", "members", "regions"),
    *("deployments", "arbiter", "tasks", "jobs", "messages"),
)
_PLATFORMS = (
    *("linux-x64", "linux-arm64", "linux-x64-musl", "linux-arm64-musl"),
    *("macos-arm64", "macos-x64", "windows-x64"),
)

# The other parts share the lane "languages".
_LANES = {
    "simulations": (
        "model-tests simulator seeds map-histories rust new-seeds growth coverage models "
        "arbiter-model long-simulator long-map-histories"
    ),
    "compilers": "packages gate",
    # The starters of both versions must stay in one lane, because they share a Maven repository.
    "faults": "lab deployment hosts map-recipes soak spring spring-variants compat-stores",
    "released": "compat compat-programs compat-rejection",
    # Neighbours starve the rigs, nodes with short leases, and a program under valgrind.
    QUIET: (
        "kubernetes default-rig calls endings fencing failures valgrind arbiter rig map-rig "
        "peerless-rig long-rig long-rig-2 long-arbiter long-map-rig pods pods-week"
    ),
}


def _part(name: str, *steps: Step) -> list[Step]:
    lane = next((lane for lane, parts in _LANES.items() if name in parts.split()), "languages")
    silence_s = (180 if lane in COMPUTING else 60) * MINUTE
    return [replace(step, part=name, lane=lane, silence_s=silence_s) for step in steps]


def _slow(name: str, after: tuple[str, ...] = ()) -> Step:
    """Repeat a step of `make test`, which includes its slow tests when it runs in a part."""
    (quick,) = (step for step in _QUICK if step.name == name)
    return replace(quick, name=f"{name}, with slow tests", after=after or quick.after)


def _spring(name: str, target: str, reads: Callable[[str], Counts | None]) -> Step:
    command, covers = _make("java/spring", target), (*_JAVA, "examples/spring/*")
    after = ("jar for java", *_PROGRAM)
    return Step(name, "bindings", command, reads, covers, after, needs=_JAVA_NEEDS)


def _with_stores(
    name: str,
    command: str,
    reads: Callable[[str], Counts | None] | None,
    after: tuple[str, ...] = (*_WITH_KUBERNETES, *_PROGRAM),
) -> Step:
    covers = (*_COMMAND, "examples/deploy/*")
    return Step(name, "network", command, reads, covers, after)


def _ignored(name: str, choice: str, **env: str) -> Step:
    words, covers = f"--test world --test engine -- --ignored {choice}", (*_SIMULATOR, "proto/*")
    step = _rust(name, "unit", words, covers)
    # Otherwise it would build at its low priority, while the other lanes wait for cargo.
    return replace(step, after=_PROGRAM, env={**step.env, **env}, ignores=_ABOVE_THE_ENGINE)


def _target(name: str, words: str, covers: tuple[str, ...], *needs: Need) -> Step:
    return Step(name, "long", _make(".", words), None, covers, _SETUP, needs=needs)


def _seeds(name: str, scenario: str, seeds: str) -> Step:
    program = shlex.quote(str(bindings.directory().with_name("debug") / "seafoam-sim"))
    command = f"{program} run --scenario {scenario} --seeds {seeds}"
    step = Step(
        f"{name} of {scenario}", "long", command, None, _SIMULATOR, ("tests of the engine",)
    )
    return replace(step, ignores=_ABOVE_THE_ENGINE)


def _model(name: str, command: str, reads: Reader = None) -> Step:
    covers = (*_ENGINE, "testing/model/*")
    return Step(name, "unit", command, reads, covers, _SETUP, ignores=_ABOVE_THE_ENGINE)


def _in_own_directory(*steps: Step) -> list[Step]:
    """Let steps compile at their low priority without holding cargo's lock for the other lanes."""
    env = {"CARGO_TARGET_DIR": str(bindings.directory().with_name("background"))}
    return [replace(step, env={**step.env, **env}) for step in steps]


def _as_user(name: str, line: str, after: tuple[str, ...], *needs: Need) -> Step:
    reads = pytest if line.startswith("pytest") else plain
    return Step(name, "users", line, reads, _PACKAGES, after, needs=needs)


def _compat(name: str, subjects: str, after: tuple[str, ...] = _BINDINGS, *needs: Need) -> Step:
    """Return a step that runs some files of testing/compat with a release."""
    files = " ".join(f"testing/compat/test_{subject}.py" for subject in subjects.split())
    covers, needs = (*_EXAMPLES, "testing/compat/*"), (_GCC, *needs)
    return Step(name, "users", f"pytest {files}", pytest, covers, after, needs=needs, env=_BUILT)


def _packages(platform: str) -> list[Step]:
    words = f"packages PLATFORMS={platform} TRY=all"
    step = _target(f"packages for {platform}", words, _PACKAGES)
    return _part(f"packages-{platform}", step)


_ON_DEMAND = (
    # For `make check`. The step `libraries` has the same tests, but needs the optimised engine.
    Step(
        "proto",
        "unit",
        "cargo test --locked --profile quick -p seafoam-proto --features ring --lib",
        cargo,
        env=bindings.LINTING,
        lane="sockets",
        part=ON_DEMAND,
    ),
    Step(
        "program seafoam",
        "builds",
        f"{_CARGO_TEST} --no-run --test command",
        env=bindings.LINTING,
        lane="engine",
        part=ON_DEMAND,
    ),
    replace(
        _with_stores("servers of kubernetes", "tools/setup_kubernetes.sh", None, _SETUP),
        lane="c",
        part=ON_DEMAND,
    ),
)

# These repeat tests of `make test` with many more seeds.
_REPETITIONS = ("deployments::", "matrix::", "subject_faults::")
# It takes longer than all other long tests together, and `make test` has a small form of it.
_GROWTH = "no_cost_grows_faster_than_its_event_needs"
_WITHOUT_REPETITIONS = " ".join(f"--skip {tests}" for tests in (*_REPETITIONS, _GROWTH))
# The example runs on each version of Spring Boot, and the others on the newest one with rows.
_EACH_APPLICATION_ONCE = "test_example.py or not (3.5. or records)"

_RELEASE = (
    *_part(
        "model-tests",
        *_in_own_directory(_model("tests of the models", f"{_TEST} -p seafoam-model", cargo)),
    ),
    *_part(
        "simulator",
        *(_slow(name, _PROGRAM) for name in ("simulator", "engine", "fuzz")),
        _ignored("long tests", _WITHOUT_REPETITIONS, STORIES="12..100"),
    ),
    *_part("seeds", *(_seeds("seeds", it, "0..100") for it in SCENARIOS)),
    *_part("map-histories", _histories("histories of 360 deployments", "10..70")),
    *_part(
        "rust",
        *_in_own_directory(
            *_OTHER_FEATURES,
            _lint(
                "clippy for the other packages",
                "cargo clippy --locked -p seafoam-examples -p seafoam-model "
                "--all-targets -- -D warnings",
                *_RUST,
            ),
        ),
    ),
    *_part(
        "packages",
        _target("packages of this platform", "packages PLATFORMS=host TRY=all", _PACKAGES),
    ),
    *_part(
        "connections",
        replace(
            _rust("long tests on sockets", "network", "--test net -- --ignored pairs::", _RUNTIME),
            covers=(*_RUNTIME, "core/*"),
            after=(),
        ),
    ),
    *_part(
        "examples",
        _example("first programs", "hello"),
        _example("passages of the guides", "guides"),
        _page_example("service with axum", "axum"),
        _as_on_macos("guide", _page_example("guide", "guide")),
        _as_on_macos("demo", Step("demo", "network", "make demo", None, _AGENTS, _WITH_JAR)),
        _example("work is shared", "sharing"),
        _example("sharded sessions", "sessions"),
        _example("sharded cache", "sharded_cache", (*_GO_NEEDS, _GXX)),
        *(
            _example(f"three_nodes {name}", f"three_nodes-{name}")
            for name in ("rust", "c", "cpp", "python", "node")
        ),
        _example("three_nodes go", "three_nodes-go", _GO_NEEDS),
        _example("three_nodes java", "three_nodes-java", (java(),)),
    ),
    *_part(
        "python",
        _slow("python"),
        _slow("first try"),
        _slow("python frameworks", (*_BINDINGS, *_PROGRAM)),
        replace(
            _slow("command", (*_WITH_KUBERNETES, *_PROGRAM)),
            # The part `kubernetes` runs the slow tests of this file.
            command=f"{_slow('command').command} -m slow --ignore cli/tests/test_without_peers.py",
        ),
    ),
    *_part(
        "node",
        _slow("node"),
        _slow("page of running programs", (*_BINDINGS, *_PROGRAM)),
        Step(
            "page behind proxies and in many tabs",
            "network",
            f"npm --prefix {_PAGE} run test:slow",
            node,
            _RUNTIME,
            (*_BINDINGS, *_PROGRAM),
        ),
    ),
    *_part("go", _slow("go")),
    *_part(
        "spring",
        _spring("spring starter", "check", plain),
        _spring("spring applications", f"example \"ARGS=-k '{_EACH_APPLICATION_ONCE}'\"", pytest),
    ),
    *_part(
        "upstream",
        Step(
            "keyv's own tests",
            "bindings",
            "node --test '--test-name-pattern=oldest|current' "
            "node/test/nightly/map-adapters.test.mjs",
            node,
            _NODE,
            _BINDINGS,
        ),
        replace(
            _slow("java"), name="reactive streams tck", command=_make("java", "tck"), reads=plain
        ),
    ),
    *_part(
        "c",
        *map(_slow, ("c", "c++")),
        _c("c with sanitizers", _make("ffi-c/tests", "-j2 sanitize"), _GCC),
        _c("c++ with sanitizers", _make("ffi-c/cpp", "-j2 sanitize"), _GXX),
    ),
    *_part("lab", _target("faults in the lab", "lab", _AGENTS, ROOT)),
    *_part(
        "kubernetes",
        _with_stores(
            "kubernetes",
            "pytest -m slow cli/tests/test_kubernetes.py cli/tests/test_without_peers.py",
            pytest,
        ),
        replace(
            _rust("conformance of kubernetes", "network", "--test net -- --ignored stores::", ()),
            covers=(*_RUNTIME, "core/*", "testing/lab/*"),
            after=_WITH_KUBERNETES,
        ),
    ),
    *_part(
        "deployment",
        _deployment("networks"),
        Step("promtool", "builds", "tools/setup_promtool.sh", after=_SETUP),
        replace(_deployment("alerts"), after=(*_BINDINGS, "promtool")),
    ),
    *_part(
        "hosts",
        *_on_linux(
            Step(
                "uwsgi, gevent, anyio, bun, deno and opentelemetry",
                "users",
                "pytest -n 4 testing/hosts",
                pytest,
                (*_EXAMPLES, "testing/hosts/*"),
                _WITH_JAR,
            )
        ),
    ),
    *_part(
        "compat",
        _compat("mixed clusters", "cluster state groups claims"),
        _compat("upgrades of one machine and of voters", "machine voters"),
        _compat("integrations, endpoint and command", "integrations admin command once"),
    ),
    *_part(
        "compat-stores",
        _compat("rolling upgrade under load", "upgrade", _WITH_KUBERNETES),
        _compat("jobs in other mixes", "jobs", _WITH_KUBERNETES),
        _compat("shared arbiter", "arbiter tasks", _WITH_KUBERNETES),
        _compat("starters of both versions", "starter", _BINDINGS, *_JAVA_NEEDS),
    ),
    *_part(
        "compat-programs",
        _compat("documented programs", "programs", _BINDINGS, _GXX, *_GO_NEEDS, java()),
    ),
    *_part("pods", _pods("real pods")),
    *_part(
        "default-rig",
        _rig("rig with default leases", "--rigs 3 --faults 45"),
        _rig(
            "rig with other deciders", "--deciders kubernetes voters --faults 16", _WITH_KUBERNETES
        ),
        _map_rig("map with default leases", "--faults 15"),
    ),
)

_NIGHTLY = (
    *_part(
        "coverage",
        Step(
            "coverage of the simulations",
            "unit",
            "python3 tools/checks/simulator_coverage.py",
            plain,
            _SIMULATOR,
        ),
    ),
    # After the coverage, which would leave a core idle at the end of the run.
    *_part(
        "new-seeds",
        *(_seeds("new seeds", scenario, "{seeds:200}") for scenario in SCENARIOS),
        _seeds("new seeds", "matrix", "{seeds:5}"),
        _histories("histories of new deployments", "{seeds:140}"),
        _ignored("new stories of broadcasts", "each_broadcast_arrives", STORIES="{seeds:300}"),
    ),
    *_part("growth", _ignored("growth of the costs", _GROWTH)),
    *_part(
        "gate",
        _target("instruction counts", "gate", _GATE, _VALGRIND),
        Step("allocations", "unit", f"{_TEST} {_BENCHMARKS}", cargo, _GATE, env=bindings.LINTING),
        replace(
            _check("clippy for the benchmarks", f"clippy.py 'cargo build {_BENCHMARKS}'", *_RUST),
            env=bindings.LINTING,
        ),
    ),
    *_part(
        "spring-variants",
        _spring(
            "spring applications with other versions and formats",
            f"example \"ARGS=-k 'not ({_EACH_APPLICATION_ONCE})'\"",
            pytest,
        ),
    ),
    *_part(
        "versions",
        Step(
            "other versions of postgresql, python and node",
            "users",
            "pytest testing/versions",
            pytest,
            (*_PYTHON, *_NODE, "testing/versions/*"),
            (*_BINDINGS, *_PROGRAM),
            needs=(tool("micromamba"),),
        ),
    ),
    # It installs the newest versions of other packages, so its result can change without an edit.
    *_part(
        "node-tools",
        Step(
            "node with bundlers, npm, jest and pm2",
            "bindings",
            "npm --prefix node run test:nightly",
            node,
            (*_NODE, *_MANUAL),
            _BINDINGS,
        ),
    ),
    *_part(
        "migrations",
        Step(
            "migration tools",
            "users",
            "pytest testing/migrations",
            pytest,
            (*_COMMAND, "testing/migrations/*", "docs/reference/postgres.md"),
            (*_SETUP, *_PROGRAM),
            needs=_JAVA_NEEDS,
        ),
    ),
    *_part(
        "map-recipes",
        replace(
            _deployment("recipes", "redis-server", "npm"),
            covers=(*_PYTHON, *_NODE, "examples/*", "testing/deployment/*", *_MANUAL),
            env={"PYTEST_ADDOPTS": "-n 3"},
        ),
    ),
    *_part("soak", _target("soak", "soak SEED={seed}", _AGENTS, ROOT)),
    *_part(
        "fencing",
        *(
            Step(
                f"a database fences the {name}",
                "network",
                _make("examples/fenced", f"check-{name}"),
                plain,
                _EXAMPLES,
                _WITH_JAR,
            )
            for name in ("job", "crawler")
        ),
    ),
    *_part("failures", replace(_deployment("failures"), env={"PYTEST_ADDOPTS": "-n 5"})),
    *_part("calls", replace(_slow("careless calls"), env={"FIRST_SEED": "{seed}"})),
    *_part("pods-week", _pods("a week in real pods", LONG="1")),
    *_part(
        "endings",
        _slow("each ending of work"),
        Step(
            "each ending of a call",
            "network",
            "pytest testing/scenarios/calls",
            pytest,
            _AGENTS,
            _WITH_JAR,
        ),
    ),
    *_part(
        "valgrind",
        _c("c under valgrind", _make("ffi-c/tests", "-j2 valgrind"), _VALGRIND),
        _c("c++ under valgrind", _make("ffi-c/cpp", "-j2 valgrind"), _GXX, _VALGRIND),
        replace(
            _c("c example under valgrind", _make("examples/c", "valgrind"), _VALGRIND), reads=None
        ),
    ),
    *_part(
        "arbiter",
        _rig("rig with kubernetes", f"{_ON_KUBERNETES} --rigs 2 --faults 70", _WITH_KUBERNETES),
    ),
    *_part(
        "rig",
        _rig("rig with postgresql", f"{_SHORT_LEASE} --rigs 3 --faults 156"),
        _rig("rig with voters", f"{_SHORT_LEASE} --deciders voters --rigs 2 --faults 54"),
        _rig("rig on one machine", f"{_SHORT_LEASE} --deciders machine --rigs 2 --faults 48"),
    ),
    *_part("map-rig", _map_rig("rig with a map", f"{_SHORT_LEASE} --rigs 3 --faults 120")),
    *_part(
        "peerless-rig",
        _rig("rig without peers", "--without-peers --seed {seed} --rigs 4 --faults 80"),
    ),
)

_WEEKLY = (
    *_part(
        "models",
        _model("long tests of the models", f"{_TEST} -p seafoam-model -- --ignored", cargo),
        _model("all states of the models", _make(".", "model")),
    ),
    *_part("arbiter-model", _model("all states of the arbiter", _make(".", "model ARGS=arbiter"))),
    *_part("long-simulator", _ignored("thousands of seeds", " ".join(_REPETITIONS))),
    *_part("long-map-histories", _histories("histories of 5,000 deployments", "{seeds:840}")),
    # Five rigs side by side would starve the databases on two cores.
    *_part("long-rig", _rig("450 faults with postgresql", f"{_SHORT_LEASE} --rigs 3 --faults 450")),
    *_part(
        "long-rig-2",
        _rig("300 more faults", f"{_SHORT_LEASE} --deciders pgbouncer postgres --faults 300"),
    ),
    *_part(
        "long-arbiter",
        _rig("500 with kubernetes", f"{_ON_KUBERNETES} --rigs 3 --faults 500", _WITH_KUBERNETES),
    ),
    *_part(
        "long-map-rig", _map_rig("750 faults with a map", f"{_SHORT_LEASE} --rigs 5 --faults 750")
    ),
    *_part(
        "ciphers",
        _ciphers("x86-64 without AES", "x86_64-unknown-linux-gnu", "qemu-x86_64 -cpu core2duo"),
        _ciphers("x86-64 with AVX2", "x86_64-unknown-linux-gnu", "qemu-x86_64 -cpu Broadwell"),
        _ciphers("arm64", "aarch64-unknown-linux-musl", "qemu-aarch64"),
    ),
    *_part("compat-rejection", _compat("rejection of older nodes", "rejection")),
    *_part(
        "install",
        _as_user(
            "installed for c and c++", "tools/packaging/c/check.sh", _BINDINGS, *_INSTALL_NEEDS
        ),
        _as_user(
            "packages of all platforms",
            "pytest tools/packaging --ignore tools/packaging/tests/test_launcher.py",
            (*_WITH_JAR, *_PROGRAM),
            *_INSTALL_NEEDS,
        ),
        _as_user(
            "java from maven and gradle",
            "python3 tools/packaging/java/consumers.py",
            _BINDINGS,
            *_JAVA_NEEDS,
        ),
    ),
    *_part(
        "go-module",
        _as_user(
            "go module, built twice",
            "pytest tools/packaging/go/tests/nightly.py",
            _BINDINGS,
            *_GO_NEEDS,
        ),
    ),
    *_part(
        "fresh-clone",
        # The tests of the packages import the bindings of this tree.
        _as_user("packages from a fresh clone", "tools/checks/fresh_clone.sh", _BINDINGS),
    ),
    *_part(
        "from-source", _as_user("installed from git", "python3 tools/checks/from_source.py", ())
    ),
    *(step for platform in _PLATFORMS for step in _packages(platform)),
)


def _declared(step: Step, tier: Tier = Tier.RELEASE) -> Step:
    """Complete a step. Builds and the tests of the tools can read any file."""
    if step.room == "builds" or step.name == "tools":
        return replace(step, tier=tier)
    ignores = () if step.room == "lint" else (*step.ignores, *_NOTES, *_SUITES)
    return replace(step, tier=tier, ignores=(*ignores, *(() if step.is_slow else _OF_THE_BINDINGS)))


# A step comes after the steps that it uses.
STEPS: tuple[Step, ...] = (
    *map(_declared, (*_QUICK, *_ON_DEMAND, *_RELEASE)),
    *(_declared(step, Tier.NIGHTLY) for step in _NIGHTLY),
    *(_declared(step, Tier.WEEKLY) for step in _WEEKLY),
)
