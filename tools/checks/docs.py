#!/usr/bin/env python3
"""Check the generated blocks and the links of the documentation; --fix rewrites the blocks.

Tables stand between `<!-- table: NAME -->` and `<!-- end -->` and come from the manifest. Programs
stand between `<!-- program: FILE -->` and `<!-- end -->`. The page shows the whole file, or its
part from a comment `snippet` to a comment `end`; a part that is no program says so in its first
line. `programs.py` runs the others. Links, and pages that any file names, must exist, and so must
their anchors.

`FILE#NAME` selects the part that begins with the comment `snippet NAME`.
"""

import json
import re
import sys
import textwrap
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from sources import Tree  # the path above makes it importable

TREE = Path(__file__).resolve().parents[2]
MANIFEST = Path("include/seafoam-api.json")
BLOCK = re.compile(
    r"^<!-- (?P<kind>table|program): (?P<name>\S+) -->\n(?P<body>.*?)^<!-- end -->$",
    re.MULTILINE | re.DOTALL,
)
LINK = re.compile(r"\[[^\]]*\]\((?P<target>[^)\s]+)\)")
# A page in a comment or an error text, with an optional anchor or heading in quotes.
MENTION = re.compile(r'(?<![\w/-])(?:\.\./)*(?P<page>docs/[\w/-]+\.md)(?:#([\w-]+)|, "([^"\n]+)")?')
FENCED = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)
CODE = re.compile(rf"{FENCED.pattern}|`[^`\n]*`", FENCED.flags)
HEADING = re.compile(r"^#+ (.+)$", re.MULTILINE)
SNIPPET = re.compile(
    r"^[ \t]*(?://|#|/\*) snippet\b(?: (?P<label>\w+))?[^\n]*\n"
    r"(?P<code>.*?)^[ \t]*(?://|#|/\*) end\b",
    re.M | re.S,
)
FENCES = {
    **{".rs": "rust", ".c": "c", ".cpp": "cpp", ".py": "python", ".mjs": "js", ".go": "go"},
    **{".java": "java", ".yaml": "yaml", "": "dockerfile", ".service": "ini", ".sh": "sh"},
    **{".js": "js", ".ts": "ts"},
}
# A block of code that matches the pattern of its language claims to be a whole program.
IMPORTS = {
    "python": r"^(import|from) seafoam\b",
    "js": r"""^(import|const|\}).*(from |require\()['"]seafoam['"/]""",
    "go": r"^package main$",
    "c": r"^#include <seafoam",
    "cpp": r"^#include <seafoam",
    "rust": r"^use seafoam\b",
    "java": r"^import .*\bseafoam\b",
}
EXCERPT = "Excerpt from"
# The configuration keys that most programs set, in the order of the manual.
FIRST_KEYS = (
    *("cluster_name", "arbiter", "keys", "keys_file", "name", "listen_ip", "listen_port"),
    *("initial_hosts", "lighthouses", "state_dir", "tags", "admin_address"),
)

Row = dict[str, Any]
Table = Callable[[Row], Iterator[tuple[str, ...]]]


class UnknownBlockError(Exception):
    """A block whose source is not there."""


def _code(text: object) -> str:
    return f"`{text}`" if text not in ("", None) else ""


def _keys(keys: Iterable[Row]) -> Iterator[tuple[str, ...]]:
    yield "setting", "default", "meaning"
    for key in keys:
        # A default that depends on other keys is the end of the key's text.
        doc, _, default = key["doc"].partition(" Default: ")
        name = _code(key["name"]) + ("†" if key["live"] else "")
        yield name, default.removesuffix(".") or _code(key["default"]), doc


def _first_keys(api: Row) -> Iterator[tuple[str, ...]]:
    named = {key["name"]: key for key in api["config_keys"]}
    return _keys(named[name] for name in FIRST_KEYS)


def _other_keys(api: Row) -> Iterator[tuple[str, ...]]:
    return _keys(key for key in api["config_keys"] if key["name"] not in FIRST_KEYS)


def _names(rows: Iterable[Row]) -> str:
    return ", ".join(_code(row["name"]) for row in rows)


def _events(api: Row) -> Iterator[tuple[str, ...]]:
    yield "kind", "fields", "meaning"
    for row in api["event_kinds"]:
        yield _code(row["name"]), _names(row["fields"]), row["doc"]


def _node(api: Row) -> Iterator[tuple[str, ...]]:
    yield ("fields",)
    yield (_names(api["node_fields"]),)


def _words(key: str) -> Table:
    def table(api: Row) -> Iterator[tuple[str, ...]]:
        yield "word", "number", "meaning"
        for row in api[key]:
            yield _code(row["name"]), str(row["number"]), row["doc"]

    return table


TABLES: dict[str, Table] = {
    "first-keys": _first_keys,
    "other-keys": _other_keys,
    "events": _events,
    "node": _node,
    "statuses": _words("node_statuses"),
    "join-reasons": _words("join_reasons"),
}


def table(api: Row, name: str) -> str:
    """Draw one table of the manifest."""
    if name not in TABLES:
        raise UnknownBlockError(f"no table {name}; there are {', '.join(sorted(TABLES))}")
    header, *rows = TABLES[name](api)
    lines = [header, ("---",) * len(header), *rows]
    cells = ([cell.replace("|", "\\|") for cell in line] for line in lines)
    return "".join(f"| {' | '.join(line)} |\n" for line in cells)


def is_program(language: str, code: str) -> bool:
    """Return whether readers take a block of code for a whole program."""
    if language not in IMPORTS or EXCERPT in code.partition("\n")[0]:
        return False
    return re.search(IMPORTS[language], code, re.MULTILINE) is not None


def program(top: Path, name: str) -> str:
    """Return the block that shows a file, or the marked part of it."""
    name, _, label = name.partition("#")
    path = top / name
    if not path.is_file() or path.suffix not in FENCES:
        raise UnknownBlockError(f"{name} is not a file that ends in {', '.join(FENCES)}")
    language, text = FENCES[path.suffix], path.read_text(encoding="utf-8")
    found = next((each for each in SNIPPET.finditer(text) if label in ("", each["label"])), None)
    if found is None and label:
        raise UnknownBlockError(f"{name} has no comment `snippet {label}`")
    if found is None:
        code = text if language == "sh" else re.sub(r"\A#!/.*\n", "", text)
        return f"```{language}\n{code.rstrip()}\n```\n"
    code = textwrap.dedent(found["code"]).rstrip()
    goes_on = text[found.end() :].partition("\n")[2].strip()
    if language in IMPORTS and (goes_on or not is_program(language, code)):
        code = f"{'#' if language == 'python' else '//'} {EXCERPT} {name}\n{code}"
    return f"```{language}\n{code}\n```\n"


def renewed(text: str, top: Path, api: Row) -> str:
    """Return a page with all of its blocks as they should be."""

    def block(found: re.Match[str]) -> str:
        kind, name = found["kind"], found["name"]
        body = table(api, name) if kind == "table" else program(top, name)
        return f"<!-- {kind}: {name} -->\n{body}<!-- end -->"

    return BLOCK.sub(block, text)


def anchor(heading: str) -> str:
    """Return the anchor that GitHub gives to a heading."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def exists(path: Path, fragment: str) -> bool:
    """Return whether a file exists and, if it is a page, has this anchor."""
    if not (fragment and path.suffix == ".md" and path.is_file()):
        return path.exists()
    headings = HEADING.findall(FENCED.sub("", path.read_text(encoding="utf-8")))
    return any(
        fragment == (f"{name}-{repeat}" if repeat else name)
        for name, count in Counter(map(anchor, headings)).items()
        for repeat in range(count)
    )


def dead_links(text: str, page: Path, top: Path) -> Iterator[str]:
    """Find the links of a page that lead to no file or no heading."""
    for found in LINK.finditer(CODE.sub("", text)):
        name, _, fragment = found["target"].partition("#")
        if "://" not in name and not exists(top / page.parent / (name or page.name), fragment):
            yield found["target"]


def dead_mentions(tree: Tree) -> Iterator[str]:
    """Find comments, error texts and programs that name a missing page or heading."""
    for path in tree.files:
        for found in MENTION.finditer(tree.text(path) or ""):
            page, fragment, heading = found.groups("")
            if not exists(tree.top / page, fragment or anchor(heading)):
                yield f"{path}: {found[0]} does not exist"


def complaints(page: Path, top: Path, api: Row, fix: bool) -> Iterator[str]:
    """Say what is wrong with one page, and mend what can be mended."""
    text = (top / page).read_text(encoding="utf-8")
    try:
        right = renewed(text, top, api)
    except UnknownBlockError as error:
        yield str(error)
        return
    if right != text and fix:
        (top / page).write_text(right, encoding="utf-8")
    elif right != text:
        yield "not what its sources say now; `make bless` rewrites it"
    for link in dead_links(text, page, top):
        yield f"the link to {link} leads nowhere"


def main(argv: list[str]) -> int:
    """Check or fix each page, and print the counts."""
    tree = Tree(TREE)
    pages = [path for path in tree.files if path.suffix == ".md"]
    api: Row = json.loads((TREE / MANIFEST).read_text(encoding="utf-8"))
    blocks = failed = 0
    for page in pages:
        wrong = list(complaints(page, TREE, api, fix=argv == ["--fix"]))
        for line in wrong:
            print(f"{page}: {line}")
        failed += bool(wrong)
        blocks += len(BLOCK.findall((TREE / page).read_text(encoding="utf-8")))
    others = list(dead_mentions(tree))
    if blocks == 0:
        others.append("no page has a generated block: nothing was compared")
    for line in others:
        print(line)
    print(f"{len(pages) - failed} passed, {failed + len(others)} failed")
    return 1 if failed or others else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
