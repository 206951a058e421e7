"""A pytest plugin that replaces the storages in the tests of `limits` by seafoam's."""

import sys
import time
from unittest.mock import Mock

import pytest
from seafoam.limits import AsyncStorage, Storage

sys.modules["pytest_lazy_fixtures"] = Mock()  # only the replaced parameters use it


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Replace each list of storages, before pytest reads it."""
    for node in metafunc.definition.listchain():
        for index, mark in enumerate(node.own_markers):
            if mark.name == "parametrize" and mark.args[0].startswith("uri, args"):
                kind = (
                    AsyncStorage
                    if "async" in node.nodeid.lower() or "aio" in node.nodeid
                    else Storage
                )
                values: dict[str, object] = {
                    "uri": f"{kind.STORAGE_SCHEME[0]}://",
                    "args": {},
                    "expected_instance": kind,
                }
                row = [values.get(name) for name in mark.args[0].split(", ")]
                node.own_markers[index] = pytest.mark.parametrize(mark.args[0], [row]).mark


@pytest.fixture(autouse=True)
def empty_map() -> None:
    """Begin each test without the counts of earlier ones."""
    Storage().reset()


@pytest.fixture(autouse=True)
def within_one_minute(request: pytest.FixtureRequest) -> None:
    """Wait for the next minute if it is near. Across it, these tests fail with `memory://` too."""
    remaining_s = 60 - time.time() % 60
    if "sliding_window" in request.node.name and remaining_s < 8:
        time.sleep(remaining_s)
