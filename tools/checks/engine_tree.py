#!/usr/bin/env python3
"""Checks what cargo builds with the engine.

The engine's crate must not depend on packages that open sockets or read entropy. The crate with the
runtime must depend on them; otherwise this check does not see dependencies at all.

The bindings and the command must use the engine and its dependencies with the same features, so
that cargo compiles it once for all of them. So the command must not enable Tokio's signal driver,
which would open descriptors in every application.
"""

import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from checks.imports import report

TREE = Path(__file__).resolve().parents[2]
ENGINE = "seafoam-proto"
PACKAGE = "seafoam"
BANNED = frozenset({"tokio", "mio", "socket2", "if-addrs", "getrandom"})
MUST_BE_SEEN = frozenset({"tokio", "mio", "socket2"})
BINDINGS = ("seafoam-ffi", "seafoam-py", "seafoam-node", "seafoam-cli")


def packages(listing: str) -> set[str]:
    """Return the names in the output of `cargo tree --prefix none --format {p}`."""
    return {line.split()[0] for line in listing.splitlines() if line.strip()}


def tree(package: str, shape: str, *options: str) -> str:
    """Ask cargo for the normal dependencies of a package, a line for each."""
    base = ["cargo", "tree", "--locked", "-p", package, "-e", "normal", *options]
    command = [*base, "--prefix", "none", "--no-dedupe", "--format", shape]
    done = subprocess.run(command, cwd=TREE, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"cargo tree failed:\n{done.stderr}")
    return done.stdout


def dependencies(package: str) -> set[str]:
    """Return the names of all packages that a package depends on, and its own."""
    return packages(tree(package, "{p}"))


def features(listing: str) -> dict[str, str]:
    """Return the features of each package in the output of `cargo tree --format "{p}|{f}"`."""
    lines = (line.partition("|") for line in listing.splitlines() if line.strip())
    return {package: chosen for package, _, chosen in lines}


def apart(of_engine: dict[str, str], bindings: dict[str, dict[str, str]]) -> list[str]:
    """Return which bindings have cargo compile an engine of their own, and over what."""
    return [
        f"{binding} has an engine of its own: {package} with [{found.get(package)}], not [{chosen}]"
        for binding, found in bindings.items()
        for package, chosen in of_engine.items()
        if found.get(package) != chosen
    ]


def signal_driver(of_command: dict[str, str]) -> list[str]:
    """Return the features that add a signal driver to each runtime of Tokio."""
    (chosen,) = (found for name, found in of_command.items() if name.startswith("tokio "))
    enabled = {"process", "signal"} & set(chosen.split(","))
    return [f"the command enables tokio/{name}" for name in sorted(enabled)]


def problems(bare: set[str], full: set[str]) -> tuple[list[str], list[str]]:
    """Return what is wrong with the engine's crate, and with this check itself."""
    of_bare = [f"the engine alone depends on {name}" for name in sorted(bare & BANNED)]
    of_check = [f"cannot see {name} in the full engine" for name in sorted(MUST_BE_SEEN - full)]
    if ENGINE not in bare:
        of_check.append(f"cannot see {ENGINE} in its own tree")
    return of_bare, of_check


def main() -> int:
    """Print each problem, then the counts."""
    of_engine = features(tree(PACKAGE, "{p}|{f}", "--features=bindings"))
    of_bindings = {name: features(tree(name, "{p}|{f}")) for name in BINDINGS}
    verdicts = (
        *problems(dependencies(ENGINE), dependencies(PACKAGE)),
        apart(of_engine, of_bindings),
        signal_driver(features(tree("seafoam-cli", "{p}|{f}"))),
    )
    return report(verdicts)


if __name__ == "__main__":
    sys.exit(main())
