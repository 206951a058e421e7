"""The generators, on the project's own sources with changes that stay in memory."""

import re

import pytest
from codegen import documentation, java, layout, records, reference
from codegen.calls import TABLE, parse
from codegen.tree import HEADER, JAVA_CLASSES, MANIFEST, SourceError, Sources
from generate import TREE, generate

PROMISE = "The removed node returns to the table"
CLUSTER_CALLS = f"{JAVA_CLASSES}/ClusterCalls.java"
DOCUMENTED = {
    "core/src/cluster/mod.rs",
    "ffi-c/src/members.rs",
    "go/calls_gen.go",
    "include/seafoam/cluster.hpp",
    "node/types/cluster.d.ts",
    "py/python/seafoam/_native.pyi",
    "py/src/cluster.rs",
}


def edited(path: str, old: str, new: str) -> Sources:
    sources = Sources(TREE)
    assert old in sources.read(path)
    sources.write(path, sources.read(path).replace(old, new, 1))
    return sources


def test_a_changed_promise_reaches_every_language_in_its_spelling() -> None:
    sources = edited(TABLE, PROMISE, "See {set_tags()} and {error.not_valid}.\n\nStill,")
    assert generate(sources) == [HEADER]
    assert set(sources.changed()) == {TABLE, reference.PAGE, *DOCUMENTED}
    assert "See [`set_tags`](#clusterset_tags) and [`not_valid`]" in sources.read(reference.PAGE)
    said = {
        re.findall(r"See (\S.* and .*(?i:valid)\W?)\.\n", sources.read(it))[0]
        for it in (*DOCUMENTED, CLUSTER_CALLS)
    }
    assert said == {
        "[`set_tags`](Self::set_tags) and `not_valid`",
        "`seafoam_cluster_set_tags` and `SEAFOAM_NOT_VALID`",
        "[Cluster.SetTags] and ErrNotValid",
        "`set_tags` and `not_valid`",
        "{@link Cluster#setTags} and {@code NOT_VALID}",
        "`setTags` and `not_valid`",
    }


def test_a_changed_summary_needs_a_new_manifest() -> None:
    assert MANIFEST in generate(edited(TABLE, "Returns this node.", "Returns the local node."))


def test_edits_of_generated_text_are_undone() -> None:
    sources = Sources(TREE)
    for path, line in {
        "go/members.go": "// LocalNode returns this node.",
        "go/functions_gen.go": "package seafoam",
        "go/layout_gen.go": "type flatNode struct {",
        "node/lib/cluster.js": "  allNodes() {",
        "node/lib/layout.js": "'use strict'",
        "node/types/cluster.d.ts": "   * Gives up the lead.",
        "py/python/seafoam/blocking.py": "        Raises `not_leader`;",
    }.items():
        sources.write(path, sources.read(path).replace(line, f"{line} Edited."))
        assert path in sources.changed()
    generate(sources)
    assert sources.changed() == []


def test_a_note_is_kept() -> None:
    old = "        Raises `invalid_address` if an item"
    path = "py/python/seafoam/_cluster.py"
    sources = edited(path, old, f"        Note: One.\n\n            two()\n\n{old}")
    written = sources.read(path)
    generate(sources)
    assert sources.read(path) == written


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("\nReturns this node.\n", "", "Cluster.local_node has no text"),
        (PROMISE, "{error.lost}", "refers to {error.lost}, which does not exist"),
        (PROMISE, "{lost()}", "refers to {lost()}, which does not exist"),
        (PROMISE, "{lost}", "refers to {lost}, which does not exist"),
        ("### local_node()", "### own_node()", "Rust has no function own_node"),
        ("### local_node() -> Node", "### local_node() -> Node; quick", "does not have the form"),
        ("-> Why", "-> Reason", "the type Reason has no description"),
        ("lease(job?: text)", "lease(job?)", "an argument of Cluster.lease has no shape"),
        ("-> Why", "-> Why; generated", "Cluster.why cannot be generated"),
    ],
)
def test_a_mistake_in_the_table_is_named(old: str, new: str, message: str) -> None:
    with pytest.raises(SourceError, match=re.escape(message)):
        generate(edited(TABLE, old, new))


def test_a_new_field_of_a_batch_moves_the_later_ones() -> None:
    sources = edited(HEADER, "  uint16_t port;", "  int16_t new_ports[4];\n  uint16_t port;")
    layout.write(sources)
    assert re.search(r"newPorts +\[4]int16\n\tport ", sources.read("go/layout_gen.go"))
    for path in (f"{JAVA_CLASSES}/Layout.java", "node/lib/layout.js"):
        assert "NODE_PORT = 84" in sources.read(path)


@pytest.mark.parametrize(
    ("new", "message"),
    [("size_t", "has `size_t port`"), ("uint64_t", "before port"), ("uint32_t", "at its end")],
)
def test_a_layout_that_depends_on_the_platform_is_rejected(new: str, message: str) -> None:
    with pytest.raises(SourceError, match=f"seafoam_flat_node .*{message}"):
        layout.write(edited(HEADER, "  uint16_t port;", f"  {new} port;"))


@pytest.mark.parametrize(
    ("new", "message"),
    [
        ("uint64_t seafoam_now_millis(double scale);", "the double of seafoam_now_millis"),
        ("double seafoam_now_millis(void);", "the double of seafoam_now_millis"),
        (f"void seafoam_now_millis({', '.join(f'int a{n}' for n in range(10))});", "more than 9"),
    ],
)
def test_a_function_that_java_cannot_call_is_rejected(new: str, message: str) -> None:
    sources = edited(HEADER, "uint64_t seafoam_now_millis(void);", new)
    with pytest.raises(SourceError, match=message):
        java.write(sources, parse(sources.read(TABLE)))


def test_a_call_that_one_language_lacks_is_named() -> None:
    with pytest.raises(SourceError, match="Go has no function LocalNode"):
        generate(edited("go/members.go", ") LocalNode(", ") Local("))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (" post_to(", " post_some(", "Cpp has no function post_to"),
        (" ready(Millis", " settled(Millis", "remove Group.settled from `instead`"),
    ],
)
def test_replacements_of_calls_match_the_sources(old: str, new: str, message: str) -> None:
    sources = edited("include/seafoam/group.hpp", old, new)
    with pytest.raises(SourceError, match=message):
        documentation.write(sources, parse(sources.read(TABLE)), documentation.CPP)


def test_the_reference_names_every_language_for_each_call() -> None:
    sources = Sources(TREE)
    lines = re.findall(r"^\*Named .*", sources.read(reference.PAGE), re.MULTILINE)
    assert len(lines) == len(parse(sources.read(TABLE)))
    for line in lines:
        assert {"Python", "Node", "Go", "Java", "C", "C++", "Rust"} <= set(
            re.split("[ ,;:.]", line)
        )


def test_fields_are_described_by_their_comments_in_rust() -> None:
    path, field = "proto/src/api/receipt.rs", "    pub confirmed:"
    sources = edited(path, field, f"{field} u8,\n    /// A | b.\n    pub more:")
    row = "| `more` | list of [Node](api.md#nodes) | A \\| b. |"
    assert row in "".join(records.sections(sources))
    with pytest.raises(SourceError, match="Receipt with a comment on each field"):
        list(records.sections(edited(path, field, f"{field} u8,\n    pub more:")))


def test_a_new_call_that_waits_takes_three_files() -> None:
    heading = "### drain(node: node argument) -> nothing; waits; generated"
    sources = edited(TABLE, "### validity()", f"{heading}\n\nDrains a node.\n\n### validity()")
    core, library = "core/src/coordination/claims.rs", "ffi-c/src/leadership.rs"
    method = "impl Cluster {\n    pub fn drain(&self, node: &str) -> Pending<()> {}\n}\n"
    sources.write(core, sources.read(core) + method)
    (model,) = re.findall(r"pub[^\n]*_transfer_leadership\(.*?\n}\n", sources.read(library), re.S)
    sources.write(library, sources.read(library) + model.replace("transfer_leadership", "drain"))
    # `make bless` lets cargo declare the function and its asynchronous form.
    header = sources.read(HEADER)
    declared = "".join(re.findall(r"seafoam_code \w+_transfer_leadership\w*\([^)]*\);\n", header))
    sources.write(HEADER, header + declared.replace("transfer_leadership", "drain"))
    generate(sources)
    for path, text in {
        "go/calls_gen.go": "Drain(ctx context.Context, node string) error",
        "include/seafoam/cluster.hpp": "void drain(",
        CLUSTER_CALLS: "<Void> drainAsync(String node)",
        "node/lib/cluster.js": "async drain(node, options)",
        "py/python/seafoam/_cluster.py": "async def drain(",
        "py/python/seafoam/_native.pyi": "def _drain(self, node: Node | str) -> Pending:",
        "py/python/seafoam/blocking.py": "self._drain(node).wait()",
    }.items():
        assert text in sources.read(path), path
