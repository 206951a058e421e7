"""The conversion of the manual's pages for the site."""

import site_pages
from site_pages import CONFIG, TREE


def test_the_navigation_has_every_page_of_the_manual() -> None:
    listed = set(site_pages.listed(CONFIG.read_text(encoding="utf-8")))
    manual = {path.relative_to(TREE).as_posix() for path in (TREE / "docs").rglob("*.md")}
    assert manual - listed == set()
    assert [path for path in listed if not (TREE / path).is_file()] == []


def test_links_lead_to_the_site_or_to_the_repository() -> None:
    links = "[a](../README.md#x) [`b`](b.md) [c](../go/c.go#L1) ![d](d.png) [e](#e) `[f](f)`"
    text, images = site_pages.with_links(links, "guide/a.md", ["README.md", "guide/b.md"], "R")
    assert text == (
        "[a](../index.md#x) [`b`](b.md) [c](R/blob/main/go/c.go#L1) ![d](d.png) [e](#e) `[f](f)`"
    )
    assert images == {"guide/d.png"}


def test_headings_keep_their_anchors() -> None:
    text = site_pages.with_anchors("## C\n```sh\n## comment\n```\n## C++\n")
    assert text == "## C {#c}\n```sh\n## comment\n```\n## C++ {#c-1}\n"


def test_marked_sections_become_tabs() -> None:
    text = "<!-- tabs -->\n### Go\n\none\n\n### C\n\ntwo\n<!-- end of tabs -->\n### Rest\n"
    assert site_pages.with_tabs(text) == '=== "Go"\n\n    one\n\n=== "C"\n\n    two\n\n### Rest\n'


def test_the_reference_links_to_that_of_each_language() -> None:
    text = site_pages.with_references(
        (TREE / "docs/reference/calls.md").read_text(encoding="utf-8")
    )
    assert '<a href="../../references/rust/index.html">Rust</a>.' in text


def test_only_pages_with_a_diagram_load_mermaid() -> None:
    text = site_pages.with_diagrams(
        "```mermaid\nflowchart LR\n```\n", "docs/internals/architecture.md"
    )
    assert text.endswith('<script src="../mermaid.min.js"></script>\n')
    assert site_pages.with_diagrams("text\n", "README.md") == "text\n"
