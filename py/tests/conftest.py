"""Every test begins without configuration from the machine's environment."""

import os
import sys

import pytest

# These modules need fork, or a loop or a layout of interpreters that Windows does not have.
collect_ignore: list[str] = []
if sys.platform == "win32":
    collect_ignore += ["test_process.py", "test_pythons.py", "test_uvloop.py"]


def pytest_configure(config: pytest.Config) -> None:
    """Deselect the slow tests, unless SLOW_TESTS=1 or the option -m chooses."""
    config.addinivalue_line("markers", "slow: runs only with SLOW_TESTS=1")
    if os.environ.get("SLOW_TESTS") != "1":
        config.option.markexpr = config.option.markexpr or "not slow"


@pytest.fixture(autouse=True)
def no_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("SEAFOAM_")]:
        monkeypatch.delenv(name)
