"""Event loops that cannot watch descriptors, such as asyncio's default loop on Windows."""

# ruff: noqa: F401 - pytest runs the imported tests

import sys
from collections.abc import Iterator
from unittest.mock import patch

import pytest
from test_asyncio import (
    test_a_broadcast_event_has_the_returned_label,
    test_aclose_ends_a_reader_that_waits,
    test_batches,
    test_many_pings_at_once,
)
from test_callbacks import test_asyncio_calls_on_the_thread_of_the_loop
from test_cancellation import (
    test_a_cancelled_wait_is_released,
    test_no_event_is_lost_by_cancelling_a_reader,
)
from test_loops import PlainLoop, test_a_loop_in_each_thread


@pytest.fixture(autouse=True)
def plain_loops() -> Iterator[None]:
    with patch("support.new_loop", side_effect=PlainLoop) as new_loop:
        yield
    assert new_loop.called, "the test ran with another loop"
