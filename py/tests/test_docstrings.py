"""Everything public says what it does: shapes, units, errors."""

import enum
import inspect
import pydoc
from collections.abc import Iterator
from types import ModuleType
from typing import get_type_hints
from unittest import mock

import pytest
import seafoam
from seafoam import blocking, sim

SHORTEST = 12


def members(name: str, owner: object) -> Iterator[tuple[str, object]]:
    """Yield what a public class has of its own and of its hidden bases."""
    if not inspect.isclass(owner):
        return
    for base in owner.__mro__:
        if not base.__module__.startswith("seafoam"):
            continue
        for key, value in vars(base).items():
            if key.startswith("_"):
                continue
            if isinstance(value, enum.Enum) or not (callable(value) or hasattr(value, "__get__")):
                continue
            yield f"{name}.{key}", value


def public(module: ModuleType) -> dict[str, object]:
    """Return every public item of a module by name, with those of its classes."""
    names = getattr(module, "__all__", None) or [
        key
        for key, value in vars(module).items()
        if getattr(value, "__module__", "") == module.__name__
    ]
    found: dict[str, object] = {}
    for name in names:
        value = getattr(module, name)
        if name.startswith("_") or not (callable(value) or isinstance(value, ModuleType)):
            continue
        found[f"{module.__name__}.{name}"] = value
        found.update(members(f"{module.__name__}.{name}", value))
    return found


ITEMS = {**public(seafoam), **public(blocking), **public(sim)}


def text_of(item: object) -> str:
    """Return the docstring that was written for the item itself."""
    return (item.__doc__ or "") if hasattr(item, "__doc__") else ""


@pytest.mark.parametrize("name", sorted(ITEMS))
def test_each_item_has_a_docstring(name: str) -> None:
    text = text_of(ITEMS[name])
    assert len(text) >= SHORTEST, f"{name} has no docstring: {text!r}"


@pytest.mark.parametrize("module", [seafoam, blocking, sim])
def test_tools_can_evaluate_each_annotation(module: ModuleType) -> None:
    for name, item in public(module).items():
        if inspect.isfunction(item):
            assert set(get_type_hints(item)) <= {*inspect.signature(item).parameters, "return"}, (
                name
            )
        elif inspect.isclass(item):
            get_type_hints(item)
    assert isinstance(mock.create_autospec(module.Cluster, instance=True), module.Cluster)
    assert "class Cluster" in pydoc.plain(pydoc.render_doc(module))


def test_the_check_finds_items() -> None:
    assert len(ITEMS) > 200
    for name in (
        "seafoam.Cluster.broadcast",
        "seafoam.blocking.Cluster.ready",
        "seafoam.Node.port",
    ):
        assert name in ITEMS


class _Bare:
    def call(self) -> None:
        pass


def test_the_check_can_fail() -> None:
    assert not text_of(_Bare.call)
