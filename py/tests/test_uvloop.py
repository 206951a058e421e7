"""Under uvloop everything is as under asyncio's own loop: the same tests again."""

# ruff: noqa: F401 - pytest runs the imported tests

import sys
from collections.abc import Iterator
from unittest.mock import patch

import pytest
import uvloop
from test_asyncio import (
    test_a_broadcast_event_has_the_returned_label,
    test_aclose_ends_a_reader_that_waits,
    test_batches,
    test_close_ends_all_readers,
    test_many_pings_at_once,
)
from test_callbacks import (
    test_asyncio_callbacks_can_make_any_call,
    test_asyncio_calls_on_the_thread_of_the_loop,
    test_asyncio_no_callback_starts_after_close,
    test_asyncio_no_callback_starts_after_removal,
)
from test_cancellation import (
    test_a_cancelled_start_leaves_nothing_behind,
    test_a_cancelled_wait_is_released,
    test_a_timeout_keeps_the_subscription,
    test_no_event_is_lost_by_cancelling_a_reader,
)
from test_loops import test_a_loop_in_each_thread


@pytest.fixture(autouse=True)
def loops_of_uvloop() -> Iterator[None]:
    with patch("support.new_loop", side_effect=uvloop.new_event_loop) as new_loop:
        yield
    assert new_loop.called, "the test ran without uvloop"
