"""Classes of a program's own that are clusters, and calls on one that does not run yet."""

from typing import Any, Unpack

import pytest
import seafoam
from seafoam import Options, blocking
from support import fails, in_loop, own


def test_subclasses_may_have_arguments_of_their_own() -> None:
    class Shop(blocking.Cluster):
        def __init__(self, label: str, *, shelf: int = 0, **config: Unpack[Options]) -> None:
            super().__init__(**config)
            self.label, self.shelf = label, shelf

    with Shop("books", shelf=3, name="n0", **own()) as shop:
        assert (shop.label, shop.shelf, shop.local_node().name) == ("books", 3, "n0")
    with Shop.start("music", name="n1", **own()) as shop:  # type: ignore[call-arg]
        assert (shop.label, shop.local_node().name) == ("music", "n1")


@in_loop
async def test_subclasses_for_asyncio() -> None:
    class Shop(seafoam.Cluster):
        def __init__(self, label: str, **config: Unpack[Options]) -> None:
            config["name"] = label
            super().__init__(**config)
            self.label = label

    async with Shop("books", **own()) as shop:
        assert (shop.label, shop.local_node().name) == ("books", "books")


@pytest.mark.parametrize("cls", [seafoam.Cluster, blocking.Cluster])
def test_a_subclass_that_forgets_super_gets_an_error(cls: type[Any]) -> None:
    class Forgets(cls):  # type: ignore[misc]
        def __init__(self, label: str) -> None:
            self.label = label

    with fails(match=r"super\(\).__init__"):
        Forgets("x")._start()


def test_a_subclass_written_for_the_first_version_works() -> None:
    # There the configuration was taken before `__init__`, whatever that one did.
    class Quiet(blocking.Cluster):
        def __init__(self, **config: Unpack[Options]) -> None:
            self.given = config

    class Calls(blocking.Cluster):
        def __init__(self, **config: Unpack[Options]) -> None:
            super().__init__()

    for cls in (Quiet, Calls):
        with cls(name="n0", **own()) as cluster:
            assert cluster.local_node().name == "n0"


@pytest.mark.parametrize("cls", [seafoam.Cluster, blocking.Cluster])
def test_a_positional_setting_is_rejected(cls: type[Any]) -> None:
    with pytest.raises(TypeError):
        cls("127.0.0.1")


def test_a_call_before_the_start_names_the_way_to_start() -> None:
    with fails(match=r"`async with`.*`await .*start\(\)`"):
        seafoam.Cluster().all_nodes()
    with fails(match=r"by `with`.*start\(\)"):
        blocking.Cluster().all_nodes()


def test_the_error_names_an_item_that_is_not_text() -> None:
    hosts: Any = [("127.0.0.1", 9999)]
    with pytest.raises(seafoam.SeafoamValueError, match=r'"127.0.0.1:9999".*not tuple') as caught:
        seafoam.Cluster(initial_hosts=hosts)
    assert "an item of initial_hosts" in str(caught.value)


@pytest.mark.parametrize("cls", [seafoam.Cluster, blocking.Cluster])
def test_start_has_a_docstring_and_a_signature(cls: type[Any]) -> None:
    assert "start it" in cls.start.__doc__
    assert "Start a node" in cls().start.__doc__
