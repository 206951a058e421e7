"""The tests of the frameworks pass with the integrations.

The source package of Channels itself contains no tests. Those of channels_redis cover the layer
specification.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import seafoam
from published import HERE, Suite, run

pytestmark = pytest.mark.slow

_CORE = "tests/test_core.py::"
_PUBSUB = "tests/test_pubsub.py::"
_PRIVATE = "uses attributes of the Redis layer that are not in the specification"

CHANNELS_REDIS = Suite(
    "channels_redis",
    ("tests/test_core.py", "tests/test_pubsub.py"),
    "adapt_channels_redis",
    left_out={
        f"{_CORE}test_random_reset__client_prefix": _PRIVATE,
        f"{_CORE}test_receive_buffer_respects_capacity": _PRIVATE,
        f"{_CORE}test_default_group_key_format": "checks the names of keys in Redis",
        f"{_CORE}test_custom_group_key_format": "checks the names of keys in Redis",
        f"{_CORE}test_message_expiry__group_send__one_channel_expires_message": (
            "expects a message after its expiry, and is marked as failing with Redis too"
        ),
        f"{_PUBSUB}test_loop_instance_channel_layer_reference": _PRIVATE,
        f"{_PUBSUB}test_multi_event_loop_garbage_collection": _PRIVATE,
        f"{_PUBSUB}test_serialize": _PRIVATE,
        f"{_PUBSUB}test_deserialize": _PRIVATE,
        f"{_PUBSUB}test_auto_reconnect": "closes connections to Redis",
        f"{_PUBSUB}test_receive_on_non_owned_general_channel": (
            "sends a string, but the specification only allows a dict"
        ),
    },
    # The tests of expiry sleep for several seconds each. One that fails with Redis must pass.
    arguments=("-n", "3", "--dist", "worksteal", "--runxfail"),
)

SOCKETIO = Suite(
    "python-socketio",
    ("tests/async/test_pubsub_manager.py", "tests/common/test_pubsub_manager.py"),
    "adapt_socketio",
)

DJANGO = Suite("Django", ("tests/cache/tests.py::SeafoamCacheTests",), "adapt_django")

LIMITS = Suite(
    "limits",
    (
        "tests/test_storage.py::TestConcreteStorages",
        "tests/aio/test_storage.py::TestConcreteStorages",
        "tests/test_strategy.py",
        "tests/aio/test_strategy.py",
        "tests/integration/test_concurrency.py",
    ),
    "adapt_limits",
    left_out={
        f"tests/{prefix}{test}": "fails if a busy machine delays it by 30 to 100 ms"
        for prefix in ("test_strategy.py::Test", "aio/test_strategy.py::TestAsync")
        for test in (
            "MovingWindow::test_moving_window_multiple_cost",
            "SlidingWindow::test_sliding_window_counter_previous_window",
        )
    },
    # Its fixtures start the servers of the other storages.
    arguments=("--noconftest", "--disable-warnings"),
)


@pytest.mark.parametrize(
    ("suite", "count"),
    [(CHANNELS_REDIS, 34), (SOCKETIO, 100), (DJANGO, 51), (LIMITS, 57)],
    ids=["channels_redis", "socketio", "django", "limits"],
)
def test_suite(suite: Suite, count: int) -> None:
    assert run(suite) >= count


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "packages", ["Django==5.2.0 limits==5.8.0", "Django limits"], ids=["oldest", "newest"]
)
def test_map_adapters_with_other_versions(tmp_path: Path, packages: str) -> None:
    (tmp_path / "seafoam").symlink_to(Path(seafoam.__file__).parent)
    prefix, suite = tmp_path / "python", "test_published.py::test_suite"
    for command in (
        f"{sys.executable} -m venv {prefix}",
        f"{prefix}/bin/pip install {packages} celery redis pytest-asyncio pytest-timeout",
        f"{prefix}/bin/pytest test_map_adapters.py {suite}[django] {suite}[limits]",
    ):
        variables = {**os.environ, "PYTHONPATH": str(tmp_path), "SLOW_TESTS": "1"}
        subprocess.run(command.split(), cwd=HERE, env=variables, check=True)
