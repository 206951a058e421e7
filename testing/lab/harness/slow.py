"""The hooks of pytest for the marker `slow`."""

import os

import pytest


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker of slow tests."""
    config.addinivalue_line("markers", "slow: runs only with SLOW_TESTS=1")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Skip the slow tests, unless SLOW_TESTS=1 or the option -m chooses."""
    if os.environ.get("SLOW_TESTS") != "1" and not config.option.markexpr:
        for item in items:
            if item.get_closest_marker("slow"):
                item.add_marker(pytest.mark.skip(reason="slow; runs with SLOW_TESTS=1"))
