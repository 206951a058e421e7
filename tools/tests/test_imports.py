"""The check of import cycles reads Rust's paths as the compiler does."""

import pytest
from checks.imports import Crate, flattened


def test_nested_use_trees_are_flattened() -> None:
    paths = flattened("a::{\n    b as c,\n    d::{self, E},\n}")
    assert paths == [("a", "b"), ("a", "d", "self"), ("a", "d", "E")]


@pytest.mark.parametrize(
    ("text", "is_import"),
    [
        ("use crate::runtime::task::spawn;", True),
        ("use super::runtime::{other, spawn};", True),
        ("fn f() { crate::runtime::spawn(); }", True),
        ("use crate::runtime::other;", False),
        ("use tokio::runtime::spawn;", False),
        ("/// See [`crate::runtime::spawn`].", False),
        ('const TEXT: &str = "crate::runtime::spawn";', False),
        ("#[cfg(test)]\nmod tests {\n    use crate::runtime::spawn;\n}", False),
    ],
)
def test_only_code_closes_a_cycle_also_through_a_re_export(text: str, is_import: bool) -> None:
    crate = Crate(
        {
            ("shared",): text,
            ("runtime",): "pub(crate) use other::other;\npub(crate) use task::spawn;",
            ("runtime", "other"): "",
            ("runtime", "task"): "use crate::shared::Shared;",
        }
    )
    assert list(crate.cycles()) == ([[("runtime", "task"), ("shared",)]] if is_import else [])
