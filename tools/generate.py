#!/usr/bin/env python3
"""Write the generated files and comments of all languages. Compiles nothing.

`make bless` runs it with --rust, lets cargo write the manifest and the C header from those sources,
and runs it again for the other languages.

Java's build runs it with --java, and accepts Python 3.10, so the generators must run on that.
"""

import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))

from codegen import (
    blocking,
    calls,
    cpp,
    documentation,
    go,
    java,
    layout,
    node,
    python,
    reference,
    stub,
    wrappers,
)
from codegen.tree import HEADER, MANIFEST, SourceError, Sources

TREE = Path(__file__).resolve().parents[1]


def generate(sources: Sources, *, only_rust: bool = False) -> list[str]:
    """Change the sources in memory. Return the stale files that only cargo can rewrite."""
    table = calls.parse(sources.read(calls.TABLE))
    calls.write_rust(sources, table)
    documentation.write(sources, table, documentation.RUST)
    documentation.write(sources, table, documentation.C)
    if only_rust:
        return []
    stale = [] if calls.is_in_manifest(sources, table) else [MANIFEST]
    stale += [] if documentation.is_in_header(sources) else [HEADER]
    cpp.write(sources)
    python.write(sources)
    node.write(sources)
    go.write(sources, table)
    java.write(sources, table)
    layout.write(sources)
    wrappers.write_regions(sources, table)
    for language in documentation.BINDINGS:
        documentation.write(sources, table, language)
    blocking.write(sources)
    stub.write(sources)
    reference.write(sources, table)
    return stale


def generate_java(sources: Sources, root: Path) -> None:
    """Write Java's generated classes below a directory, and change no source."""
    table = calls.parse(sources.read(calls.TABLE))
    java.write(sources, table)
    layout.write(sources)
    documentation.write(sources, table, documentation.JAVA)
    java.save(sources, root)


def main(argv: list[str]) -> int:
    """Write or compare the files, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only compare")
    parser.add_argument("--rust", action="store_true", help="only the sources that cargo reads")
    parser.add_argument("--java", type=Path, metavar="DIR", help="only Java's classes, into DIR")
    options = parser.parse_args(argv)
    sources = Sources(TREE)
    try:
        if options.java:
            generate_java(sources, options.java)
            return 0
        stale = generate(sources, only_rust=options.rust)
    except SourceError as error:
        print(error)
        return 1
    if options.check:
        stale += sources.changed()
    else:
        sources.save()
    for path in stale:
        print(f"{path} is out of date: run `make bless`")
    if stale and options.check:
        print(f"That overwrites the comments of calls, except for their notes: see {calls.TABLE}")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
