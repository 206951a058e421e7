#!/usr/bin/env python3
"""Compile the public headers under every language standard that users have, and their examples.

usage: headers.py C_COMPILER CXX_COMPILER
A control program with a plain mistake goes first: a compiler that accepts it would prove nothing
about the headers.
"""

import re
import subprocess
import sys
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
INCLUDE = TREE / "include"
C_STANDARDS = ("c99", "c11", "c23")
CXX_STANDARDS = ("c++11", "c++17", "c++23")
# The C++ layer over the C header asks for a newer standard than the C header itself.
HPP_STANDARD = "c++23"
STRICT = ("-Wall", "-Wextra", "-Werror", "-pedantic", "-fsyntax-only")
CONTROL = "int main(void) { int unused; return 0; }\n"
EXAMPLE_LINE = re.compile(r"\s*(?:///|\*) {5}(.*)")
"""A line of code in a comment, which is indented by four spaces as in Markdown."""
INLINE_EXAMPLE = re.compile(r"`([^`\s][^`]*(?:\w\.\w+\(| \| | : )[^`]*)`")
"""Code within a sentence that is more than a name: a call on an object, an operator or a loop."""
EXAMPLE_NAMES = """// the examples in the comments
#include <iostream>
#include "seafoam.hpp"
#pragma GCC diagnostic ignored "-Wunused-variable"
#pragma GCC diagnostic ignored "-Wunused-but-set-variable"
using seafoam::Event, seafoam::EventKind;
using namespace std::chrono_literals;
extern seafoam::Cluster cluster;
extern seafoam::Config config;
extern const seafoam::Event event;
extern seafoam::Events events;
extern seafoam::Parts parts;
extern const seafoam::Millis timeout;
void receive(const seafoam::Event&);
void work(seafoam::Tenure&);
"""
"""What the examples use without declaring it."""


@dataclass(frozen=True)
class Case:
    """One compilation."""

    compiler: str
    language: str
    standard: str
    source: str
    must_fail: bool = False

    @property
    def name(self) -> str:
        """What to call it in a report."""
        return f"{self.compiler} -std={self.standard}: {self.source.splitlines()[0]}"


def examples() -> list[str]:
    """Return each example in the comments of the headers, as a block that reports its own place."""
    found = []
    for header in sorted(INCLUDE.rglob("*.h*")):
        lines = list(enumerate(header.read_text().splitlines(), 1))
        place = f'"{header.as_posix()}"'
        matches = ((number, EXAMPLE_LINE.fullmatch(line)) for number, line in lines)
        for is_code, block in groupby(matches, key=lambda match: match[1] is not None):
            if is_code:
                code = "".join(f"#line {number} {place}\n{it[1]}\n" for number, it in block if it)
                found.append(f"{{\n{code}}}\n")
        for number, line in lines:
            # The text between two pairs of backticks is no code.
            for span in re.findall(r"`[^`]*`", line):
                if inline := INLINE_EXAMPLE.fullmatch(span):
                    found.append(f"#line {number} {place}\n{{ {inline[1]}; }}\n")
    return found


def cases(c_compiler: str, cxx_compiler: str, has_hpp: bool) -> list[Case]:
    """Return all compilations for a pair of compilers."""
    # Included twice: a header that is not guarded shows itself.
    c_source = '#include "seafoam.h"\n#include "seafoam.h"\nint main(void) { return 0; }\n'
    listed = [
        Case(c_compiler, "c", "c23", CONTROL, must_fail=True),
        Case(cxx_compiler, "c++", HPP_STANDARD, CONTROL, must_fail=True),
    ]
    listed += [Case(c_compiler, "c", standard, c_source) for standard in C_STANDARDS]
    listed += [Case(cxx_compiler, "c++", standard, c_source) for standard in CXX_STANDARDS]
    if has_hpp:
        hpp = c_source.replace("seafoam.h", "seafoam.hpp")
        program = EXAMPLE_NAMES + "int main() {\n" + "".join(examples()) + "}\n"
        listed += [Case(cxx_compiler, "c++", HPP_STANDARD, source) for source in (hpp, program)]
    return listed


def compiles(case: Case) -> tuple[bool, str]:
    """Tell whether a compiler takes the program, and what it said."""
    done = subprocess.run(
        [case.compiler, f"-std={case.standard}", *STRICT, "-x", case.language, f"-I{INCLUDE}", "-"],
        input=case.source,
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode == 0, done.stderr


def main(argv: list[str]) -> int:
    """Compile all cases and print the counts."""
    if len(argv) != 2:
        print(__doc__)
        return 2
    failed = 0
    listed = cases(argv[0], argv[1], (INCLUDE / "seafoam.hpp").exists())
    for case in listed:
        taken, said = compiles(case)
        if taken == case.must_fail:
            failed += 1
            print(f"FAILED {case.name}\n{said}")
    print(f"{len(listed) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
