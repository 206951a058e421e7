#!/usr/bin/env python3
"""Compiles the engine for all languages, and puts the module and the addon into their packages.

It calls cargo once. Separate calls would select other features, and compile the engine again.
PROFILE chooses the directory in `target`. BUILT=1 means that the caller has run this already.
"""

import contextlib
import filecmp
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
# The packages and features of `make test`. Each of its calls of cargo names them.
TESTED = (
    "--workspace --exclude seafoam-model --exclude seafoam-bench "
    "--features seafoam/tracing,seafoam-ffi/bench,seafoam-node/bench,seafoam-py/command"
)
# With one test among the targets, the dependencies get the features that they have in tests.
FOR_TESTS = f"{TESTED} --lib --bins --test parity"
# With the stable ABI, PyO3 needs no interpreter, so another search path causes no new build.
VARIABLES = {"PYO3_NO_PYTHON": "1", "PYO3_BUILD_EXTENSION_MODULE": "1"}
LINTING = {**VARIABLES, "RUSTC_WORKSPACE_WRAPPER": str(TREE / "tools" / "rustc_for_tests.sh")}
# Has the file of each Rust library, for programs that are compiled without cargo.
CRATES_FILE = "crates.json"
# The directory in which rustc finds the dependencies of those libraries.
DEPENDENCIES = "deps"

_BINDINGS = "-p seafoam-ffi -p seafoam-py -p seafoam-node -p seafoam-agent -F seafoam-node/bench"
_OPTIONS = {
    "debug": FOR_TESTS,
    "quick": f"--profile quick {_BINDINGS}",
    "release": f"--release {_BINDINGS} -p seafoam-examples -p seafoam-cli",
    "dist": "--profile dist -p seafoam-py -p seafoam-node -F seafoam-node/bench",
}


def directory() -> Path:
    """Return the directory with the libraries."""
    return TREE / os.environ.get("CARGO_TARGET_DIR", "target") / os.environ.get("PROFILE", "debug")


def _compile(options: str) -> list[tuple[str, Path]]:
    """Run cargo, which shows its progress. Return the files of libraries and macros, by crate."""
    words = f"cargo build --locked --message-format=json-render-diagnostics {options}".split()
    env = {**os.environ, **(LINTING if options == FOR_TESTS else VARIABLES)}
    cargo = subprocess.run(words, cwd=TREE, env=env, stdout=subprocess.PIPE, check=False)
    if cargo.returncode != 0:
        sys.exit(cargo.returncode)
    return [
        (message["target"]["name"], Path(file))
        for message in map(json.loads, cargo.stdout.splitlines())
        for file in message.get("filenames", ())
        if {"lib", "proc-macro"} & {*message["target"]["kind"]}
    ]


def _offer_to_rustc(files: list[tuple[str, Path]]) -> None:
    """List the libraries, and link them from one directory. Cargo gives each its own."""
    crates = {name: str(file) for name, file in files if file.suffix == ".rlib"}
    (directory() / CRATES_FILE).write_text(json.dumps(crates))
    links = directory() / DEPENDENCIES
    links.mkdir(exist_ok=True)
    for folder in {file.parent for _, file in files} - {directory()}:
        for library in folder.glob("lib*"):
            with contextlib.suppress(FileExistsError):
                (links / library.name).symlink_to(library)


def _place(library: str, place: Path) -> None:
    built = directory() / f"{library}.{'dylib' if sys.platform == 'darwin' else 'so'}"
    if not place.exists() or not filecmp.cmp(built, place):
        # By a rename, because running processes can have the old file mapped.
        Path(shutil.copy2(built, f"{place}.{os.getpid()}")).replace(place)


def main() -> None:
    """Build what is out of date."""
    if os.environ.get("BUILT") == "1":
        return
    profile = directory().name
    if profile not in _OPTIONS:
        sys.exit(f"build: PROFILE={profile} is not one of {', '.join(_OPTIONS)}")
    print(f"build: the engine for all languages, with the profile {profile}", flush=True)
    _offer_to_rustc(_compile(_OPTIONS[profile]))
    ask = ["node", "--print", "require('./node/lib/platform.js').platform()"]
    platform = subprocess.check_output(ask, cwd=TREE, text=True).strip()
    _place("lib_native", TREE / "py" / "python" / "seafoam" / "_native.abi3.so")
    _place("libseafoam_node", TREE / "node" / f"seafoam.{platform}.node")


if __name__ == "__main__":
    main()
