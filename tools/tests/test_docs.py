"""The check of the documentation sees what it should, and mends it."""

import json
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from checks import docs

Repository = Callable[[dict[str, str]], Path]

API = json.dumps({"node_statuses": [{"name": "busy", "number": 3, "doc": "Full | later."}]})
TABLE = "| word | number | meaning |\n| --- | --- | --- |\n| `busy` | 3 | Full \\| later. |\n"
PROGRAM = (
    "fn main() {\n    // snippet\n    go();\n    if on {\n        stop();\n    }\n    // end\n}\n"
)
SHOWN = "```rust\n// Excerpt from a.rs\ngo();\nif on {\n    stop();\n}\n```\n"


@pytest.fixture
def check(
    repository: Repository, monkeypatch: pytest.MonkeyPatch
) -> Callable[[str], tuple[Path, int]]:
    def run(page: str) -> tuple[Path, int]:
        files = {"include/seafoam-api.json": API, "a.rs": PROGRAM, "page.md": page}
        files["whole.py"] = "#!/usr/bin/env python3\nimport seafoam\n"
        monkeypatch.setattr(docs, "TREE", repository(files))
        return docs.TREE / "page.md", docs.main([])

    return run


Check = Callable[[str], tuple[Path, int]]


def block(kind: str, name: str, body: str) -> str:
    return f"# Page\n\n<!-- {kind}: {name} -->\n{body}<!-- end -->\n"


@pytest.mark.parametrize(
    ("kind", "name", "right"),
    [
        ("table", "statuses", TABLE),
        ("program", "a.rs", SHOWN),
        ("program", "whole.py", "```python\nimport seafoam\n```\n"),
    ],
)
def test_a_stale_block_is_seen_and_mended(check: Check, kind: str, name: str, right: str) -> None:
    assert check(block(kind, name, right))[1] == 0
    page, status = check(block(kind, name, "old\n"))
    assert status == 1
    assert docs.main(["--fix"]) == 0
    assert page.read_text() == block(kind, name, right)
    assert docs.main([]) == 0


@pytest.mark.parametrize(
    "page",
    [
        block("table", "nonsense", ""),
        block("program", "absent.rs", ""),
        block("table", "statuses", TABLE) + "[gone](gone.md)\n",
        block("table", "statuses", TABLE) + "[on two\nlines](page.md#gone)\n",
        block("table", "statuses", TABLE) + "```sh\n# comment\n```\n[no heading](#comment)\n",
        "# No block at all\n",
    ],
)
def test_what_leads_nowhere_is_seen(check: Check, page: str) -> None:
    assert check(page)[1] == 1


def test_links_elsewhere_and_in_code_are_left_alone(check: Check) -> None:
    links = "[a](https://example.org) [b](page.md#page) [c](#c-1) `[d](gone.md)`\n## C\n## C++\n"
    assert check(block("table", "statuses", TABLE) + links)[1] == 0


@pytest.mark.parametrize(
    ("mention", "status"),
    [
        ("here.md", 0),
        ("here.md#two-words", 0),
        ('here.md, "Two words"', 0),
        ("gone.md", 1),
        ("here.md#gone", 1),
        ('here.md, "Gone"', 1),
    ],
)
def test_a_page_that_a_source_file_names_must_exist(
    check: Check, mention: str, status: int
) -> None:
    page, _ = check(block("table", "statuses", TABLE))
    folder = page.with_name("docs")
    folder.mkdir()
    (folder / "here.md").write_text("# Two `words`\n")
    page.with_name("error.rs").write_text(f"// See docs/{mention}.\n")
    assert docs.main([]) == status


def test_the_architecture_names_tests_that_exist() -> None:
    tree = Path(__file__).resolve().parents[2]
    rows = (tree / "docs/internals/architecture.md").read_text().splitlines()
    named = re.findall(r"`((engine|world)/\w+)`", "\n".join(r for r in rows if r.startswith("|")))
    crates = {"engine": "proto", "world": "sim"}
    assert named
    for name, kind in named:
        module = tree / crates[kind] / "tests" / name
        assert module.with_suffix(".rs").is_file() or (module / "mod.rs").is_file(), name


def test_a_name_selects_one_of_several_parts(tmp_path: Path) -> None:
    other = "// snippet gone\nother();\n// end\n"
    (tmp_path / "a.rs").write_text(other + PROGRAM.replace("snippet", "snippet go"))
    assert docs.program(tmp_path, "a.rs#go") == SHOWN
    with pytest.raises(docs.UnknownBlockError, match="no comment `snippet stop`"):
        docs.program(tmp_path, "a.rs#stop")


def test_the_table_of_errors_has_each_code_with_its_number() -> None:
    codes = json.loads((docs.TREE / docs.MANIFEST).read_text())["error_codes"]
    page = (docs.TREE / "docs/guide/errors.md").read_text()
    rows = re.findall(r"(?m)^\| `(\w+)` \| (\d+) \|", page)
    assert sorted(rows) == sorted((code["name"], str(code["number"])) for code in codes)


def test_the_guide_can_be_read_in_an_hour() -> None:
    pages = (docs.TREE / "docs" / "guide").glob("*.md")
    words = [word for page in pages for word in docs.FENCED.sub("", page.read_text()).split()]
    assert 0 < len(words) <= 12_000
