#!/usr/bin/env python3
"""Checks that the files of core/src do not import each other in a large cycle.

A file depends on each file whose items it names by a path. Re-exports are followed to the file that
defines the item. Comments, strings and test modules do not count.
"""

import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "core" / "src"
# A module may have a few files that know each other, such as a queue and its reader.
MOST_FILES = 4
# The control: this import, against the order of the layers, must close a large cycle.
CONTROL = (("shared",), "use crate::cluster::Cluster;\n")

Name = tuple[str, ...]

_NOT_CODE = re.compile(r"""//.*|'\\?"'|"(?:\\.|\\\n|[^"\\])*\"""")
_TESTS = re.compile(r"^#\[cfg\((?:all\()?test\b.*\n(?:#.*\n)*(?:pub\S* )?mod \w+ \{", re.MULTILINE)
_USE = re.compile(r"^\s*(pub\S* )?use ([^;]+);", re.MULTILINE)
_PATH = re.compile(r"(?<![\w:])\w+(?:::\w+)+")
_INNERMOST = re.compile(r"((?:\w+::)*)\{([^{}]*)\}")


def read(source: Path) -> dict[Name, str]:
    """Return the text of each module by its path in the crate."""
    modules = {}
    for file in sorted(source.rglob("*.rs")):
        name = file.relative_to(source).with_suffix("").parts
        if name[-1] != "tests":
            modules[name[:-1] if name[-1] in ("mod", "lib") else name] = file.read_text("utf-8")
    return modules


def flattened(tree: str) -> list[Name]:
    """Return the paths of a `use` tree: `a::{b, c::d}` has `a::b` and `a::c::d`."""

    def distribute(group: re.Match[str]) -> str:
        return ",".join(group[1] + part for part in group[2].split(",") if part)

    tree = re.sub(r"\s+as\s+\w+|\s+", "", tree)
    while "{" in tree:
        tree = _INNERMOST.sub(distribute, tree)
    return [tuple(path.split("::")) for path in tree.split(",") if path]


def _reachable(start: Name, imports: Mapping[Name, set[Name]]) -> set[Name]:
    found, open_ends = {start}, [start]
    while open_ends:
        new = imports[open_ends.pop()] - found
        found |= new
        open_ends += new
    return found


def cycles(edges: Mapping[Name, set[Name]]) -> Iterator[list[Name]]:
    """Yield each set of modules that all depend on each other, directly or not."""
    reach = {module: _reachable(module, edges) for module in edges}
    for module, others in reach.items():
        cycle = sorted(other for other in others if module in reach[other])
        if len(cycle) > 1 and cycle[0] == module:
            yield cycle


@cache
def code_of(text: str) -> str:
    """Return a module without its comments, strings and tests."""
    return _NOT_CODE.sub("", _TESTS.split(text)[0])


@cache
def _parse(text: str) -> tuple[list[Name], dict[str, Name]]:
    """Return the paths that a module names, and its re-exports by name."""
    code = code_of(text)
    uses = [(public, path) for public, tree in _USE.findall(code) for path in flattened(tree)]
    inline = [tuple(path.split("::")) for path in _PATH.findall(_USE.sub("", code))]
    return [path for _, path in uses] + inline, {path[-1]: path for public, path in uses if public}


class Crate:
    """The modules of a crate and the paths that each of them names."""

    def __init__(self, modules: Mapping[Name, str]) -> None:
        """Parse the text of each module."""
        self._paths: dict[Name, list[Name]] = {}
        self._exports: dict[Name, dict[str, Name]] = {}
        for module, text in modules.items():
            self._paths[module], self._exports[module] = _parse(text)

    def _owner(self, module: Name, path: Name) -> Name | None:
        """Return the module that defines what `path` names, or None if another crate does."""
        if path[0] not in ("crate", "super", "self") and (*module, path[0]) not in self._paths:
            return None
        for word in path:
            if word == "crate":
                module = ()
            elif word == "super":
                module = module[:-1]
            elif (*module, word) in self._paths:
                module = (*module, word)
            elif word != "self":
                exported = self._exports.get(module, {}).get(word)
                return self._owner(module, exported) if exported else module
        return module

    def imports(self) -> dict[Name, set[Name]]:
        """Return the modules whose items each module names."""
        return {
            module: {owner for path in paths if (owner := self._owner(module, path))}
            for module, paths in self._paths.items()
        }

    def cycles(self) -> Iterator[list[Name]]:
        """Return each set of modules that all import each other."""
        return cycles(self.imports())


def problems(modules: Mapping[Name, str]) -> list[str]:
    """Describe each cycle that is too large."""
    return [
        f"{len(cycle)} modules import each other, and {MOST_FILES} is the most: "
        + " ".join("::".join(module) for module in cycle)
        for cycle in Crate(modules).cycles()
        if len(cycle) > MOST_FILES
    ]


def report(verdicts: Sequence[list[str]]) -> int:
    """Print each problem, then the counts."""
    for problem in (problem for verdict in verdicts for problem in verdict):
        print(problem)
    failed = sum(1 for verdict in verdicts if verdict)
    print(f"{len(verdicts) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main() -> int:
    """Check the sources and the control."""
    modules = read(SOURCE)
    module, line = CONTROL
    is_noticed = problems({**modules, module: line + modules[module]})
    verdicts = (problems(modules), [] if is_noticed else [f"the check misses `{line.strip()}`"])
    return report(verdicts)


if __name__ == "__main__":
    sys.exit(main())
