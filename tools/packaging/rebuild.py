#!/usr/bin/env python3
"""Build the libraries of a Go module from these sources, and compare them byte for byte."""

import argparse
import hashlib
import json
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent))

from builder import engine, go, go_engine, toolchain, tools
from builder.platforms import Platform, choose
from builder.problem import ProblemError
from builder.tree import version


def main(arguments: Sequence[str]) -> int:
    """Return 0 if all files are equal."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("module", type=Path, help="folder of the module, also one below vendor/")
    parser.add_argument("platforms", nargs="*", help="default: all that the module has")
    chosen = parser.parse_args(arguments)
    try:
        return 0 if compare(chosen.module, chosen.platforms) else 1
    except ProblemError as error:
        print(f"rebuild: {error}", file=sys.stderr)
        return 2


def compare(module: Path, names: Sequence[str]) -> bool:
    """Print the result for each file, and return whether all are equal."""
    try:
        record = json.loads((module / go.RECORD).read_text())
        has = record["platforms"]
    except (OSError, ValueError, KeyError) as error:
        raise ProblemError(f"{module} is no released Go module with {go.RECORD}: {error}") from None
    platforms = choose(names or has)
    if lacking := [each.name for each in platforms if each.name not in has]:
        raise ProblemError(f"The module has no {lacking[0]}, only {', '.join(has)}.")
    require_same_tools(record, platforms)
    tools.install()
    rebuilt = go.write_module({each: go_engine.build(each) for each in platforms})
    results = []
    for file in sorted([*rebuilt.rglob("*.bin"), *rebuilt.rglob("*.syso")]):
        place, content = file.relative_to(rebuilt), file.read_bytes()
        results.append((module / place).is_file() and (module / place).read_bytes() == content)
        word = "equal" if results[-1] else "DIFFERENT"
        print(f"{word} {hashlib.sha256(content).hexdigest()} {place}")
    return all(results)


def require_same_tools(record: dict[str, Any], platforms: Sequence[Platform]) -> None:
    """Refuse a build that cannot give the same bytes, before it takes minutes."""
    if go.commit() not in (record["commit"], None) and record["commit"] is not None:
        raise ProblemError(f"The module is of another commit: `git checkout {record['commit']}`.")
    if version() != record["version"]:
        cure = f"tools/version.py --write {record['version']}"
        raise ProblemError(f"These sources have the version {version()}: run `{cure}`.")
    for platform in platforms:
        engine.require(platform)
        if toolchain.prepare(platform).version.splitlines() != record["rustc"]:
            raise ProblemError(
                f"The module was built with another compiler: {'; '.join(record['rustc'])}. "
                "With rustup, RUSTUP_TOOLCHAIN chooses the release."
            )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
