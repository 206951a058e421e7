"""The Rust crates have the public names of all releases, and what they add can grow.

`CARGO_CHECK` can name a cargo command that has already checked the workspace.
"""

from __future__ import annotations

import dataclasses
import os
import shutil
from pathlib import Path

import pytest

from controls import assert_found, assert_none, plant
from interfaces import RECORDED, problems, promised
from names import model, rustdoc
from names.rust import CLOSED, DOCUMENTED_AS_OPEN, Interface
from names.rustdoc import Crate, Json
from releases import TREE

pytestmark = pytest.mark.quick

# Where the engine can gain names: its unstable part, and what applications use.
MAY_GROW = (
    *(f"seafoam_proto::{name}" for name in ("unstable", "api", "limits", "secure::Key")),
    *DOCUMENTED_AS_OPEN,
)

# Pairs of a declaration and a change that breaks an application. Each declares `It`.
BREAKS = [
    ("pub fn It() {}", "fn It() {}"),
    ("pub fn It(_: u8) {}", "pub fn It(_: u16) {}"),
    ("pub fn It() -> Vec<u8> { todo!() }", "pub fn It() -> Vec<i8> { todo!() }"),
    ("pub fn It<T>(_: T) {}", "pub fn It<T>(_: T) where T: Send {}"),
    ("pub const fn It() {}", "pub fn It() {}"),
    ("pub struct It { pub a: u8 }", "pub struct It { pub a: u8, pub b: u8 }"),
    ("pub struct It { pub a: u8 }", "pub struct It { pub a: u8, b: u8 }"),
    ("pub struct It(pub u8);", "#[non_exhaustive] pub struct It(pub u8);"),
    ("pub struct It { pub a: u8, b: u8 }", "pub struct It { pub a: u16, b: u8 }"),
    ("#[derive(Clone)] pub struct It(u8);", "pub struct It(u8);"),
    ("pub struct It(u8);", "pub struct It(std::rc::Rc<u8>);"),
    ("pub struct It; impl It { pub fn f() {} }", "pub struct It; impl It { fn f() {} }"),
    ("pub enum It { A }", "pub enum It { A, B }"),
    ("pub enum It { A { a: u8 } }", "pub enum It { A { a: u8, b: u8 } }"),
    ("#[non_exhaustive] pub enum It { A }", "#[non_exhaustive] pub enum It { B, A }"),
    ("pub trait It { fn f(&self); }", "pub trait It { fn f(&self); fn g(&self); }"),
    ("pub const It: [u8; 1] = [0];", "pub const It: [u8; 2] = [0, 0];"),
    ("mod a { pub struct It; } pub use a::*;", "mod a { pub struct It; }"),
]
# A crate before and after a change that breaks no application.
COMPATIBLE = [
    ("pub fn It(a: u8) {}", "#[deprecated] #[doc(hidden)] pub const fn It(b: u8) {}"),
    ("pub fn It<T: Send>(_: T) {}", "pub fn It<T>(_: T) where T: Send {}"),
    ("pub struct It;", "mod a { #[derive(Clone)] pub struct It; } pub use a::It;"),
    ("pub struct It { pub a: u8, b: u8 }", "pub struct It { pub a: u8, pub c: u8, b: u16 }"),
    ("#[non_exhaustive] pub enum It { A }", "#[non_exhaustive] pub enum It { A, B }"),
    ("pub trait It { fn f(&self); }", "pub trait It { fn f(&self); fn g(&self) {} }"),
    ("#[doc(hidden)] pub fn It() {}", ""),
]


@pytest.fixture(scope="module")
def documents() -> dict[Crate, Json]:
    crates = rustdoc.crates(TREE, os.environ.get("CARGO_CHECK"))
    return {crate: crate.document() for crate in crates}


def closed_new_types(interface: Interface) -> list[str]:
    """Describe the types that no release has, and that could not gain a field or variant."""
    released = {name for facts in promised("rust").values() for name, _ in facts}
    old = {id(it.item.json) for it in interface.exports if it.path in released}
    facts = interface.promised()
    return [
        f"{it.path}: a new type needs #[non_exhaustive] or a private field"
        for it in interface.exports
        if id(it.item.json) not in old
        if any(name == it.path and what.startswith(CLOSED) for name, what in facts)
    ]


def new_internals(interface: Interface) -> list[str]:
    """Describe the names that the engine has gained outside of `MAY_GROW`, even hidden ones."""
    facts = model.load(RECORDED / "rust-engine.txt").union(*promised("rust").values())
    new = interface.names("seafoam_proto", except_under=MAY_GROW) - {name for name, _ in facts}
    return [f"{name}: export new internals only from `unstable`" for name in sorted(new)]


def test_the_crates_have_all_released_names(documents: dict[Crate, Json]) -> None:
    assert_none(problems("rust", Interface(documents).offered()))


def test_new_types_can_grow(documents: dict[Crate, Json]) -> None:
    assert_none(closed_new_types(Interface(documents)))


def test_new_internals_of_the_engine_are_unstable(documents: dict[Crate, Json]) -> None:
    assert_none(new_internals(Interface(documents)))


def test_planted_breaks_are_found(documents: dict[Crate, Json], tmp_path: Path) -> None:
    (engine,) = (crate for crate in documents if crate.name == "seafoam_proto")
    source = shutil.copytree(engine.root.parent, tmp_path / "src")
    plant(source / "api" / "config.rs", "#[later] wait_for_name", "wait_for_name")
    plant(source / "api" / "config.rs", "pub fn without_env(", "pub fn no_env(")
    plant(
        source / "api" / "stats.rs",
        "\nmacro_rules!",
        "\npub struct Planted { pub a: u8 }\nmacro_rules!",
    )
    added = "impl Engine { #[doc(hidden)] pub fn planted(&self) {} }\npub mod limits;"
    plant(source / "lib.rs", "pub mod limits;", added)
    planted = dataclasses.replace(engine, root=source / "lib.rs").document()

    interface = Interface({**documents, engine: planted})
    found = problems("rust", interface.offered())
    assert_found("seafoam::Settings", found)
    assert_found("seafoam::Config::without_env", found)
    assert_found("::Planted", closed_new_types(interface))
    assert_found("seafoam_proto::Engine::planted", new_internals(interface))


def test_each_kind_of_break_is_found_and_nothing_else(tmp_path: Path) -> None:
    cases = [*BREAKS, *COMPATIBLE]

    def interface(side: int) -> Interface:
        modules = (f"pub mod m{number} {{ {case[side]} }}" for number, case in enumerate(cases))
        crate = Crate("sample", tmp_path / "lib.rs")
        crate.root.write_text("\n".join(modules))
        return Interface({crate: crate.document()})

    missing = interface(0).promised() - interface(1).offered()
    broken = {int(name.split("::")[1][1:]) for name, _ in missing}
    assert [cases[number] for number in sorted(broken)] == BREAKS
