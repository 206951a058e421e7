"""Reads distribution.ini: the address of the project and its names in the registries."""

import codecs
import configparser
import re
from dataclasses import asdict, dataclass
from pathlib import Path

from builder.problem import ProblemError
from builder.tree import TREE

FILE = "distribution.ini"


@dataclass(frozen=True)
class Names:
    """The values of the file. The defaults are the placeholders.

    The placeholders are also the names that the manual uses for files and git URLs.
    """

    # The top-level domains .invalid and .internal are reserved, so nobody can register these.
    repository: str = "https://repository.invalid/seafoam"
    developer: str = "The seafoam project"
    python: str = "seafoam"
    npm: str = "seafoam"
    npm_scope: str = "@seafoam"
    crate: str = "seafoam"
    maven_group: str = "seafoam"
    go: str = "seafoam.internal/seafoam"


PLACEHOLDERS = Names()
_HOST = r"[a-z0-9-]+(\.[a-z0-9-]+)+"
_PATH = r"(/[\w~-]([\w.~-]*[\w~-])?)"
_NPM = r"[a-z0-9][a-z0-9._-]{0,99}"
# For each key: a pattern, and its description for error messages.
_ACCEPTED = {
    "repository": (
        rf"https://{_HOST}(:\d+)?{_PATH}+(?<!\.git)",
        "a URL such as https://example.org/team/seafoam, without a final / or .git",
    ),
    "developer": (r"[^\x00-\x1f]+", "the name of a person or organization, on one line"),
    "python": (
        r"(?!(?i:seafoam)$)[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?",
        "letters, digits, and - _ . between them, but not seafoam, which is taken on PyPI",
    ),
    "npm": (rf"(@{_NPM}/)?{_NPM}", "a lowercase name such as seafoam or @example/seafoam"),
    "npm_scope": (rf"@{_NPM}", "a lowercase scope such as @example"),
    "crate": (r"[A-Za-z][\w-]{0,57}", "up to 58 letters, digits, - and _, beginning with a letter"),
    "maven_group": (r"[a-z][a-z0-9]*(\.[\w-]+)+", "a reversed domain name such as org.example"),
    "go": (rf"{_HOST}{_PATH}*", "a module path such as example.org/team/seafoam-go"),
}


def read(tree: Path = TREE) -> Names:
    """Return the chosen names, with placeholders for the rest."""
    return Names(**_chosen(tree))


def placeholders(tree: Path = TREE) -> dict[str, str]:
    """Return the placeholder of each key that has no value yet."""
    chosen = _chosen(tree)
    return {key: value for key, value in asdict(PLACEHOLDERS).items() if key not in chosen}


def warning(tree: Path = TREE) -> str:
    """Return a message that lists the placeholders, or an empty string if there are none."""
    listed = ", ".join(f"{key} (`{value}`)" for key, value in placeholders(tree).items())
    return listed and f"Do not publish these packages. {FILE} has only placeholders for: {listed}."


def _chosen(tree: Path) -> dict[str, str]:
    """Return the values that are not empty. Raise ProblemError if the file is invalid."""
    parser = configparser.ConfigParser(interpolation=None, inline_comment_prefixes=("#", ";"))
    try:
        content = (tree / FILE).read_bytes()
        # Windows PowerShell writes UTF-16.
        is_wide = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        parser.read_string(content.decode("utf-16" if is_wide else "utf-8-sig"), FILE)
    except (OSError, UnicodeDecodeError, configparser.Error) as error:
        raise ProblemError(f"Cannot read {FILE}: {error}") from None
    if parser.sections() != ["names"]:
        raise ProblemError(f"{FILE} has the sections {parser.sections()}. Accepted is: [names].")
    chosen = {}
    for key, written in parser["names"].items():
        if key not in _ACCEPTED:
            raise ProblemError(f"{FILE} has no key {key}. Accepted are: {', '.join(_ACCEPTED)}.")
        pattern, description = _ACCEPTED[key]
        if value := re.sub(r"""^(["'])(.*)\1$""", r"\2", written):
            if not re.fullmatch(pattern, value, re.ASCII):
                raise ProblemError(f"{FILE}: {key} is {value!r}. Accepted is {description}.")
            chosen[key] = value
    return chosen
