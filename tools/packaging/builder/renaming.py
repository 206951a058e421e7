"""Writes the values of distribution.ini into the files that must spell them out.

The other values are read when packages are assembled, so that a checkout keeps its package names.
"""

import os
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

from builder import names
from builder.problem import ProblemError
from builder.tree import TREE, source_files

_LOCAL_WHEEL = r"--find-links \S+ (\S+)"
# A key, the files that contain its value, and a pattern whose only group is that value.
_PLACES = (
    ("repository", "Cargo.toml", r'^repository = "(.+)"'),
    ("repository", "py/pyproject.toml", r'^Repository = "(.+)"'),
    ("repository", "package.json", r'^    "url": "git\+(.+)\.git"'),
    ("repository", "node/package.json", r'^    "url": "git\+(.+)\.git"'),
    ("python", "py/pyproject.toml", r'^name = "(.+)"'),
    ("python", "docs/reference/deployment.md", _LOCAL_WHEEL),
    ("python", "docs/guide/tutorial.md", _LOCAL_WHEEL),
    ("python", "examples/deploy/Dockerfile", _LOCAL_WHEEL),
    ("python", "examples/tutorial/Dockerfile", _LOCAL_WHEEL),
    ("maven_group", "docs/reference/java.md", r"`([\w.-]+):seafoam:VERSION`"),
    ("maven_group", "docs/reference/spring.md", r"`([\w.-]+):seafoam-spring-boot-starter:"),
    ("maven_group", "java/spring/pom.xml", r"^  <groupId>(.+)</groupId>"),
    ("maven_group", "examples/spring/pom.xml", r"<groupId>(.+)</groupId>\n +<artifactId>seafoam-"),
)
# The manuals write URL until the repository has an address.
_MANUALS = (
    ("docs/reference/python.md", r'^pip install "git\+(\S+)#'),
    ("docs/reference/node.md", r"^npm install git\+(\S+)"),
    ("docs/reference/node.md", r"`yarn add seafoam@git\+([^`]+)`"),
    ("docs/reference/rust.md", r"^cargo add seafoam --git (\S+)"),
)
# Values that occur in many files: a key, the place of its current value, the files, and a pattern
# for each occurrence. The look-behinds skip URLs, because a Go path can be a part of one.
_SCATTERED = (
    ("go", ("go/go.mod", r"^module (\S+)"), "*", r"(?<![\w/.@-])({})(?![\w-]|\.\w)"),
    (
        "npm_scope",
        ("node/lib/addon.js", r"packageOf = .*`(@[^/]+)/"),
        "node/*",
        r"(?<![\w.])({})(?=['\\]|/(?:\$|linux-|darwin-|win32-|plan9-))",
    ),
)
# These describe released versions, or the placeholders themselves.
_KEPT = (
    names.FILE,
    "CHANGELOG.md",
    "testing/compat/*",
    "tools/packaging/README.md",
    "tools/packaging/builder/names.py",
    "tools/tests/test_distribution.py",
)


def changes(tree: Path = TREE) -> dict[Path, str]:
    """Return the new text of each file that differs from distribution.ini. Write nothing."""
    texts: dict[Path, str] = {}
    for path, pattern, value in _edits(tree):
        before = texts.get(path) or _text(path)
        after = before
        for found in reversed([*re.finditer(pattern, before, re.MULTILINE)]):
            after = after[: found.start(1)] + value + after[found.end(1) :]
        if after != before:
            texts[path] = after
    return texts


def apply(tree: Path = TREE) -> list[Path]:
    """Rewrite the files that differ from distribution.ini, and return them."""
    texts = changes(tree)
    for path in texts:
        if not os.access(path, os.W_OK):
            raise ProblemError(f"{path} is not writable. No file was changed.")
    for path, text in texts.items():
        path.write_bytes(text.encode(errors="surrogateescape"))
    return sorted(texts)


def require_applied(tree: Path = TREE) -> None:
    """Raise ProblemError if a file differs from distribution.ini."""
    if differing := sorted(changes(tree)):
        first = differing[0].relative_to(tree)
        raise ProblemError(f"{first} differs from {names.FILE}. Run `make names`.")


def _edits(tree: Path) -> Iterator[tuple[Path, str, str]]:
    """Yield a file, a pattern, and the value for the pattern's group."""
    wanted = names.read(tree)
    url = "URL" if "repository" in names.placeholders(tree) else wanted.repository
    single = [(name, pattern, getattr(wanted, key)) for key, name, pattern in _PLACES]
    for name, pattern, value in (*single, *((*manual, url) for manual in _MANUALS)):
        _current(tree, name, pattern)
        yield tree / name, pattern, value
    for key, place, files, occurrence in _SCATTERED:
        old, new = _current(tree, *place), getattr(wanted, key)
        for path in source_files(tree) if old != new else ():
            name = path.relative_to(tree).as_posix()
            if fnmatchcase(name, files) and not any(fnmatchcase(name, each) for each in _KEPT):
                yield path, occurrence.format(re.escape(old)), new


def _current(tree: Path, name: str, pattern: str) -> str:
    found = re.search(pattern, _text(tree / name), re.MULTILINE)
    if found is None:
        raise ProblemError(f"{name} has no line that matches {pattern}. No file was changed.")
    return found[1]


def _text(path: Path) -> str:
    """Return the text of a file in a form that keeps its line endings and any binary data."""
    return path.read_bytes().decode(errors="surrogateescape")
