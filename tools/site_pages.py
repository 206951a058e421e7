#!/usr/bin/env python3
"""Copy the pages that docs/site.toml lists into build/site, in the form that the generator reads.

The Markdown in the repository is written for code hosts. For the site, links to other files point
to the repository, headings keep the anchors that code hosts give them, and the sections between
`<!-- tabs -->` and `<!-- end of tabs -->` become tabs. Pages with diagrams load Mermaid from the
site itself, so that readers' browsers contact no other host.
"""

import posixpath
import re
import shutil
import subprocess
import sys
import tarfile
import textwrap
from collections import Counter
from collections.abc import Callable, Collection
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TREE / "tools"), str(TREE / "tools" / "packaging")]

from builder import names  # noqa: E402
from checks.docs import CODE, FENCED, anchor  # noqa: E402
from references import LANGUAGES  # noqa: E402

CONFIG = TREE / "docs" / "site.toml"
OUT = TREE / "build" / "site"
HOME = "README.md"
_MERMAID_VERSION = "11.6.0"
_MERMAID = "docs/mermaid.min.js"
_IMAGES = (".svg", ".png")
_TABS = re.compile(r"^<!-- tabs -->\n(.*?)^<!-- end of tabs -->$", re.MULTILINE | re.DOTALL)
_COMMENT = re.compile(r"<!--.*?-->", re.DOTALL)


def listed(config: str) -> list[str]:
    """Return the pages and assets of the configuration, by their paths in the repository."""
    found = re.findall(r'"([\w/.-]+\.(?:css|md|svg))"', config)
    return [HOME if path == "index.md" else path for path in dict.fromkeys(found)]


def place(path: str) -> str:
    """Return the path of a file of the repository within the site."""
    return "index.md" if path == HOME else path


def _outside(
    code: re.Pattern[str], pattern: str, change: Callable[[re.Match[str]], str], text: str
) -> str:
    """Replace the matches of `pattern` that are not inside of a match of `code`."""
    both = re.compile(f"(?P<code>{code.pattern})|{pattern}", code.flags)
    return both.sub(lambda found: found["code"] or change(found), text)


def with_links(
    text: str, page: str, pages: Collection[str], repository: str
) -> tuple[str, set[str]]:
    """Return a page whose links work on the site, and the paths of its images."""
    directory, images = posixpath.dirname(page), set()

    def link(found: re.Match[str]) -> str:
        name, mark, fragment = found["target"].partition("#")
        if not name or "://" in name:
            return found[0]
        path = posixpath.normpath(posixpath.join(directory, name))
        if path.endswith(_IMAGES):
            images.add(path)
        elif path in pages:
            name = posixpath.relpath(place(path), directory or ".")
        else:
            name = f"{repository}/blob/main/{path}"
        return f"]({name}{mark}{fragment})"

    return _outside(CODE, r"\]\((?P<target>[^)\s]+)\)", link, text), images


def with_anchors(text: str) -> str:
    """Return a page whose headings have the anchors that its links use."""
    seen: Counter[str] = Counter()

    def heading(found: re.Match[str]) -> str:
        name = anchor(found["title"])
        seen[name] += 1
        return (
            f"{found[0]} {{#{name}-{seen[name] - 1}}}"
            if seen[name] > 1
            else f"{found[0]} {{#{name}}}"
        )

    return _outside(FENCED, r"^##+ (?P<title>[^\n]+)$", heading, text)


def with_tabs(text: str) -> str:
    """Return a page in which each heading of a marked part begins a tab."""

    def tabs(found: re.Match[str]) -> str:
        sections = re.split(r"^### (.+)\n", found[1], flags=re.MULTILINE)[1:]
        return "".join(
            f'=== "{title}"\n{textwrap.indent(body, "    ")}'
            for title, body in zip(sections[::2], sections[1::2], strict=True)
        )

    return _TABS.sub(tabs, text)


def with_references(text: str) -> str:
    """Replace a marker in a page of the reference with links to what references.py renders."""
    links = (f'<a href="../../references/{it.lower()}/index.html">{it}</a>' for it in LANGUAGES)
    return text.replace("<!-- references -->", f"Rendered references: {', '.join(links)}.")


def without_comments(text: str) -> str:
    """Remove the markers of generated blocks. The generator would take one for a table's row."""
    return _outside(CODE, _COMMENT.pattern, lambda _: "", text)


def with_diagrams(text: str, page: str) -> str:
    """Return a page that loads Mermaid if it has a diagram. The theme then draws it."""
    if "```mermaid" not in text:
        return text
    script = posixpath.relpath(_MERMAID, posixpath.dirname(page) or ".")
    return f'{text}\n<script src="{script}"></script>\n'


def mermaid() -> bytes:
    """Return the script of Mermaid. The first call downloads its package."""
    package = TREE / ".tools" / f"mermaid-{_MERMAID_VERSION}.tgz"
    if not package.exists():
        package.parent.mkdir(exist_ok=True)
        words = ["npm", "pack", "--silent", f"mermaid@{_MERMAID_VERSION}"]
        subprocess.run(words, cwd=package.parent, stdout=subprocess.DEVNULL, check=True)
    with tarfile.open(package) as archive:
        script = archive.extractfile("package/dist/mermaid.min.js")
        assert script
        return script.read()


def main() -> None:
    """Write the pages, their assets and the configuration."""
    config = CONFIG.read_text(encoding="utf-8")
    files, repository = listed(config), names.read().repository
    pages = [path for path in files if path.endswith(".md")]
    assets = set(files) - set(pages)
    shutil.rmtree(OUT, ignore_errors=True)

    def target(path: str) -> Path:
        file = OUT / "pages" / place(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    for page in pages:
        text, shown = with_links((TREE / page).read_text(encoding="utf-8"), page, pages, repository)
        assets |= shown
        text = without_comments(with_references(with_tabs(text)))
        target(page).write_text(with_diagrams(with_anchors(text), page), encoding="utf-8")
    for asset in assets:
        shutil.copy(TREE / asset, target(asset))
    target(_MERMAID).write_bytes(mermaid())
    (OUT / "zensical.toml").write_text(config, encoding="utf-8")
    if "repository" in names.placeholders():
        print(f"{names.FILE} names no repository yet, so links to source files lead nowhere")


if __name__ == "__main__":
    main()
